// Kubelets: where the HTTPS server of a node is, and how a request gets there: exec, attach and port-forward, nodes/proxy, and the logs and usage
// of a foreign node, whose kubelet is no actor of this process.
//
// Guarantee: a Node's address is the node's own claim, and the server's certificate opens every kubelet. So a request is sent only to who proves
// to be that node: by a certificate of the cluster's authority for that address and for the node's user (KEP-4872).
// Bytes do not pass through the actor: once the request has its way, the port pipes.

import { type HttpRelay, type HttpRelayed, httpPort } from '../../../io/http/index.js'
import { endToEnd, type SentHeaders, type Trust } from '../../../io/sockets/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { joinHostPort, parseIp, scopeOf } from '../../../runtime/std/index.js'
import type { Node } from '../../kinds/index.js'
import { isOwnNodeName, memberOf } from '../../names/index.js'
import { errors } from '../../object/index.js'
import { type Egress, type KubeletAccess, kubeletName } from '../remote/call.js'
import { coreObject } from '../remote/service-place.js'
import type { Incoming } from '../request/incoming.js'

/** Where a request goes, and with which path. */
export type Way = Pick<HttpRelay, 'scheme' | 'address' | 'port' | 'allowsHost' | 'path' | 'trust' | 'translates' | 'bodyUnder'>

/** For the other server to begin its answer. */
const answerTimeoutMs = 30_000

/** Whether that node's kubelet is reached only by HTTPS. A simulated world has no certificates, and no such nodes. */
export const isForeign = ({ ctx, kubeletClient }: Pick<Egress, 'ctx' | 'kubeletClient'>, name: string): boolean =>
  kubeletClient !== undefined && !(isOwnNodeName(name) && memberOf(name) === memberOf(ctx.self))

/** Throws what is to be told to whoever asks for a node that has no server, or claims an address that is not dialled. */
export function kubeletOf(egress: Egress, name: string): Omit<Way, 'path'> {
  const node = coreObject<Node>(egress, 'nodes', '', name)
  if (node === undefined) throw errors.notFound({ group: '', resource: 'nodes' }, name)
  const { addresses = [], daemonEndpoints } = node.status ?? {}
  const { address = '' } = addresses.find(({ type }) => type === 'InternalIP') ?? addresses.find(({ type }) => type === 'ExternalIP') ?? {}
  const port = daemonEndpoints?.kubeletEndpoint?.Port ?? 0
  if (port === 0)
    throw errors.serviceUnavailable(
      `the containers of node ${name} are simulated: they cannot run commands, and their kubelet serves no requests`
    )
  const { kubeletClient } = egress
  const fault = addressFault(address, kubeletClient?.isAdvertised !== true)
  if (fault !== undefined) throw errors.serviceUnavailable(`node ${name} ${fault}: start its kubelet with --node-ip`)
  // It may be an address of this machine: a kubelet may run here, too.
  const place = { scheme: 'https', address, port, allowsHost: true } as const
  return kubeletClient === undefined ? place : { ...place, trust: trustOf(kubeletClient, name, address) }
}

/** A name is not looked up: it could lead anywhere. */
function addressFault(address: string, allowsLoopback: boolean): string | undefined {
  const ip = parseIp(address)
  if (ip === undefined) return 'has no IP address'
  const scope = scopeOf(ip)
  if (scope === undefined || (scope === 'loopback' && allowsLoopback)) return undefined
  return `has the address ${address}, which the API server does not dial`
}

/** Only a kabuki has the certificate of its kubelets. Without other machines, a user's kubelet on 127.0.0.1 may show it, too. */
function trustOf({ caPem, certPem, keyPem, isAdvertised }: KubeletAccess, name: string, address: string): Trust {
  const client = { certPem, keyPem }
  if (isOwnNodeName(name)) return { serverName: kubeletName, commonNames: [kubeletName], caPem, client }
  return { serverName: address, commonNames: [`system:node:${name}`, ...(isAdvertised === true ? [] : [kubeletName])], caPem, client }
}

/** Who asks was decided here: the other server is not told of it. */
export const onwardHeaders = (incoming: Incoming, { address, port }: Pick<Way, 'address' | 'port'>): SentHeaders => ({
  ...endToEnd(incoming, name => name === 'authorization' || name.startsWith('impersonate-')),
  host: joinHostPort(address, port)
})

/** Sends the request on its way. Throws a StatusError as long as nobody has answered it. */
export function* relay(egress: Egress, incoming: Incoming, id: number, way: Way): Flow<void> {
  const { method, body } = incoming
  const { status, withheld } = yield* send(egress, { ...way, id, method, body, headers: onwardHeaders(incoming, way) })
  if (withheld !== undefined) throw errors.internalError(`invalid upgrade response: status code ${status}`)
}

/** Throws a StatusError if nobody answers there. `advice` is added if who answers cannot prove to be the one. */
export function* send({ ctx }: Egress, request: Omit<HttpRelay, 'timeoutMs'>, advice = ''): Flow<HttpRelayed> {
  const relayed = yield* ask(ctx.port(httpPort), answerTimeoutMs + 1000, 'relay', { ...request, timeoutMs: answerTimeoutMs })
  if (relayed.ok) return relayed.value
  const { code, detail } = relayed.error
  const known: Readonly<Record<string, string>> = {
    ECONNREFUSED: 'connect: connection refused',
    EHOSTUNREACH: 'connect: no route to host',
    untrusted: `tls: failed to verify certificate: x509: ${detail}${advice}`
  }
  throw errors.internalError(
    `error dialing backend: dial tcp ${joinHostPort(request.address, request.port)}: ${known[code] ?? (detail || code)}`
  )
}
