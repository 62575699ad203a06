// Kubelets: where the HTTPS server of a node is, and how a request gets there: exec, attach and port-forward, and nodes/proxy.
//
// Bytes do not pass through the actor: once the request has its way, the port pipes.

import { type HttpRelay, httpPort } from '../../../io/http/index.js'
import { endToEnd, type SentHeaders } from '../../../io/sockets/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import type { Node } from '../../kinds/index.js'
import { errors } from '../../object/index.js'
import { type Egress, kubeletName } from '../remote/call.js'
import { coreObject } from '../remote/service-place.js'
import type { Incoming } from '../request/incoming.js'

/** Where a request goes, and with which path. */
export type Way = Pick<HttpRelay, 'scheme' | 'address' | 'port' | 'allowsHost' | 'path' | 'trust'>

/** For the other server to begin its answer. */
const answerTimeoutMs = 30_000

/** Throws what is to be told to whoever asks for a node that has no server. */
export function kubeletOf(egress: Egress, name: string): Omit<Way, 'path'> {
  const node = coreObject<Node>(egress, 'nodes', '', name)
  if (node === undefined) throw errors.notFound({ group: '', resource: 'nodes' }, name)
  const address = node.status?.addresses?.find(({ type }) => type === 'InternalIP')?.address
  const port = node.status?.daemonEndpoints?.kubeletEndpoint?.Port ?? 0
  if (address === undefined || port === 0)
    throw errors.serviceUnavailable(`the containers of node ${name} are simulated: nothing can be run in them, or asked of their kubelet`)
  const place = { scheme: 'https', address, port, allowsHost: true } as const // A kubelet of one's own may run on this machine.
  if (egress.kubeletClient === undefined) return place
  const { caPem, ...client } = egress.kubeletClient
  return { ...place, trust: { serverName: kubeletName, caPem, client } }
}

/** Who asks was decided here: the other server is not told of it. */
export const onwardHeaders = (incoming: Incoming, { address, port }: Pick<Way, 'address' | 'port'>): SentHeaders => ({
  ...endToEnd(incoming, name => name === 'authorization' || name.startsWith('impersonate-')),
  host: joinHostPort(address, port)
})

/** Sends the request on its way. Throws a StatusError as long as nobody has answered it. */
export function* relay(egress: Egress, incoming: Incoming, id: number, way: Way): Flow<void> {
  const { method, body } = incoming
  const request = {
    ...way,
    id,
    method,
    body,
    headers: onwardHeaders(incoming, way),
    timeoutMs: answerTimeoutMs
  }
  const relayed = yield* ask(egress.ctx.port(httpPort), answerTimeoutMs + 1000, 'relay', request)
  if (relayed.ok) return
  const { code, detail } = relayed.error
  const why = code === 'ECONNREFUSED' ? 'connect: connection refused' : detail || code
  throw errors.internalError(`error dialing backend: dial tcp ${joinHostPort(way.address, way.port)}: ${why}`)
}
