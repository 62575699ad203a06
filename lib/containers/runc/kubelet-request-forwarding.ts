// Forwards the kubelet's requests to the runc port, and passes the port's replies and failures back unchanged.

import type { ImagePull, ImageStatus, PullProgress } from '../../kubernetes/kubelet/index.js'
import {
  type AskName,
  ask,
  type Context,
  type Flow,
  type MessageBody,
  type Outcome,
  open,
  propagateFailure,
  type Rejection,
  type Reply,
  type Sink,
  type Source,
  waitForCredit
} from '../../runtime/actor/index.js'
import { type RuncProtocol, runcPort } from './protocol.js'

const portTimeoutMs = 120_000

export function* askRuncPort<K extends AskName<RuncProtocol>>(
  ctx: Context<unknown>,
  type: K,
  ...body: MessageBody<RuncProtocol, K>
): Flow<Reply<RuncProtocol, K> | Rejection> {
  const outcome = yield* ask(ctx.port(runcPort), portTimeoutMs, type, ...body)
  return outcome.ok ? outcome.value : propagateFailure(outcome.error)
}

/** Pulls an image, and relays the progress and the final status to the caller's stream. */
export function* relayImagePull(
  ctx: Context<unknown>,
  pull: ImagePull,
  openSink: () => Sink<PullProgress | ImageStatus>
): Flow<Rejection | undefined> {
  const sink = openSink()
  const opened: Outcome<Source<PullProgress | ImageStatus>> = yield* open(
    ctx.port(runcPort),
    portTimeoutMs,
    'pullImage',
    pull
  )
  if (!opened.ok) return propagateFailure(opened.error)
  try {
    for (;;) {
      const batch = yield* opened.value.next()
      if (batch.kind !== 'items') return batch.kind === 'failed' ? propagateFailure(batch.error) : undefined
      for (const item of batch.items) if (yield* waitForCredit(sink)) sink.push(item)
    }
  } finally {
    opened.value.close()
  }
}
