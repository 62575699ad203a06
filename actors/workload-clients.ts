// The workload-clients actor drives the client processes of an experiment's workload. It runs only while they are in
// use.
//
// It holds the other end of each process's streams, as a kubelet's HTTP port does for `kubectl exec`. It needs neither
// the API nor the network, so it also reaches a partitioned node. The logic is in lib/tools/chaos/clients.

import { containerAddress } from '../lib/containers/runtime/index.js'
import type { HttpStreamsProtocol, SessionRef } from '../lib/io/http/index.js'
import type { SessionResult } from '../lib/kubernetes/kubelet/index.js'
import { type Actor, ask, type Flow, type Outcome, open, type Ref, type Source } from '../lib/runtime/actor/index.js'
import {
  type ClientBatch,
  type ClientBatchResult,
  ClientProcess,
  type SessionOpener
} from '../lib/tools/chaos/clients/index.js'
import type { KubeletProtocol } from './kubelet.js'

export interface WorkloadClientsProtocol extends Pick<HttpStreamsProtocol, 'hear' | 'say'> {
  perform(batch: ClientBatch): ClientBatchResult
}

interface ClientsState {
  readonly clients: Map<string, ClientProcess>
  readonly openSession: SessionOpener
}

export const workloadClients: Actor<WorkloadClientsProtocol, Record<never, never>, ClientsState> = {
  name: 'workload-clients',
  keepsRealTime: true,
  init(ctx) {
    // A process of an earlier incarnation may still print.
    let id = Math.floor(ctx.random() * 2 ** 40)
    const port = ctx.self as string as SessionRef['port']
    return {
      clients: new Map(),
      openSession: (batch, argv) => ({ id: ++id, flow: runSession(batch, argv, { port, id }) })
    }
  },
  on: {
    perform(ctx, { clients, openSession }, batch) {
      for (const [name, { isIdle }] of clients) if (isIdle) clients.delete(name)
      const client = clients.getOrInsertComputed(batch.client, () => new ClientProcess(ctx, openSession))
      const reply = ctx.defer()
      client.perform(batch, responses => ctx.reply(reply, { responses, clock: ctx.incarnation }))
      return reply
    },
    hear(ctx, state, { id }) {
      const client = clientOf(state, id)
      if (client === undefined) return { kind: 'gone' }
      const listener = ctx.defer()
      client.awaitInput(listener)
      return listener
    },
    say: (_ctx, state, { id, stream, bytes }) => clientOf(state, id)?.handleOutput(stream, bytes)
  }
}

const clientOf = ({ clients }: ClientsState, id: number): ClientProcess | undefined =>
  clients.values().find(({ sessionId }) => sessionId === id)

/** The session is with the container itself, so that it survives a restart of the kubelet. */
function* runSession(batch: ClientBatch, argv: readonly string[], session: SessionRef): Flow<number | string> {
  const { node, namespace, pod, container, timeoutMs } = batch
  const found = yield* ask(`${node}/kubelet` as Ref<KubeletProtocol>, timeoutMs, 'findContainer', {
    namespace,
    pod,
    container
  })
  if (!found.ok)
    return found.error.code === 'unreachable' ? 'its kubelet is down' : found.error.detail || found.error.code
  const options = { argv, tty: false, stdin: true, stdout: true, stderr: true, with: session }
  const opened: Outcome<Source<SessionResult>> = yield* open(
    containerAddress(node, found.value),
    timeoutMs,
    'converse',
    options
  )
  if (!opened.ok)
    return opened.error.code === 'unreachable' ? 'its container does not run' : opened.error.detail || opened.error.code
  try {
    const end = yield* opened.value.next()
    if (end.kind === 'items') return (end.items[0] as SessionResult).code
    return (end.kind === 'failed' && end.error.detail) || 'its container ended'
  } finally {
    opened.value.close()
  }
}
