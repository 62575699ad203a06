// Implements attach for a program that is not a shell. The client receives all new log output until the program exits.

import type { ContainerSession } from '../../kubernetes/kubelet/index.js'
import { ask, type Flow, type Outcome, open, type Ref, type Source } from '../../runtime/actor/index.js'
import type { ContainerProtocol } from './protocol.js'

const openTimeoutMs = 10_000
const sendTimeoutMs = 3_600_000 // A client that does not read for an hour is considered disconnected.
const windowItems = 16

export function* attachToLog(
  container: Ref<ContainerProtocol>,
  { with: { port, id }, stdout }: ContainerSession
): Flow<void> {
  const opened: Outcome<Source<Uint8Array>> = yield* open(
    container,
    openTimeoutMs,
    'logs',
    { follow: true, tailLines: 0 },
    windowItems
  )
  if (!opened.ok) return
  try {
    for (;;) {
      const batch = yield* opened.value.next()
      if (batch.kind === 'end' || batch.kind === 'failed') return
      if (batch.kind !== 'items' || !stdout) continue
      for (const bytes of batch.items)
        if (!(yield* ask(port, sendTimeoutMs, 'say', { id, stream: 'stdout', bytes })).ok) return
    }
  } finally {
    opened.value.close()
  }
}
