// Finds a node's kubelet server and relays requests to it. This is used for exec, attach, port-forward and nodes/proxy.
// It is also used for the logs and resource usage of an external node, whose kubelet is not an actor in this process.
//
// A node reports its own address, and the apiserver's client certificate gives access to every kubelet. An external
// kubelet must therefore prove that it is that node, with a certificate from the cluster CA for both the address and
// the node's user (KEP-4872). `trustOf` describes the exceptions.
//
// The data does not pass through the apiserver actor. Once the route is known, the HTTP port pipes the bytes.

import { type HttpRelayRequest, type HttpRelayResult, httpPort } from '../../../io/http/index.js'
import { endToEndHeaders, type OutgoingHeaders, type TlsTrust } from '../../../io/sockets/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { ipScopeOf, joinHostPort, parseIp } from '../../../runtime/std/index.js'
import type { Node } from '../../kinds/index.js'
import { hasBuiltInKubelet, isKabukiNodeName, memberOf } from '../../names/index.js'
import { errors } from '../../object/index.js'
import { type EgressContext, type KubeletAccess, kubeletServerName } from '../remote/https-client.js'
import { getCachedCoreObject } from '../remote/service-endpoints.js'
import type { IncomingRequest } from '../request/incoming-request.js'

/** The destination and path of a relayed request. */
export type RelayRoute = Pick<
  HttpRelayRequest,
  'scheme' | 'address' | 'port' | 'allowsHost' | 'path' | 'trust' | 'translates' | 'bodyUnder'
>

/** How long the other server may take to start its response. */
const responseTimeoutMs = 30_000

/**
 * Returns whether the node's kubelet can be reached only over HTTPS. A simulated world has no certificates, and
 * therefore no such nodes.
 */
export const isExternalNode = (egress: EgressContext, name: string): boolean =>
  egress.kubeletClient !== undefined && !(isBuiltInNode(egress, name) && memberOf(name) === memberOf(egress.ctx.self))

/** Returns whether a kabuki process runs the node. If other machines can join, only its name is trusted. */
export function isBuiltInNode(egress: EgressContext, name: string): boolean {
  if (isKabukiNodeName(name)) return true
  if (egress.kubeletClient?.isAdvertised === true) return false
  const node = getCachedCoreObject<Node>(egress, 'nodes', '', name)
  return node !== undefined && hasBuiltInKubelet(node)
}

/**
 * Returns the route to a node's kubelet. Throws an API error if the node has no kubelet server or reports a disallowed
 * address.
 */
export function kubeletRouteOf(egress: EgressContext, name: string): Omit<RelayRoute, 'path'> {
  const node = getCachedCoreObject<Node>(egress, 'nodes', '', name)
  if (node === undefined) throw errors.notFound({ group: '', resource: 'nodes' }, name)
  const { addresses = [], daemonEndpoints } = node.status ?? {}
  const { address = '' } =
    addresses.find(({ type }) => type === 'InternalIP') ?? addresses.find(({ type }) => type === 'ExternalIP') ?? {}
  const port = daemonEndpoints?.kubeletEndpoint?.Port ?? 0
  if (port === 0)
    throw errors.serviceUnavailable(
      `the containers of node ${name} are simulated: they cannot run commands, and their kubelet serves no requests`
    )
  const { kubeletClient } = egress
  const problem = validateNodeAddress(address, kubeletClient?.isAdvertised !== true)
  if (problem !== undefined)
    throw errors.serviceUnavailable(`node ${name} ${problem}: start its kubelet with --node-ip`)
  // Addresses of the host machine are allowed, because a kubelet may run on it too.
  const destination = { scheme: 'https', address, port, allowsHost: true } as const
  return kubeletClient === undefined
    ? destination
    : { ...destination, trust: trustOf(kubeletClient, name, address, isBuiltInNode(egress, name)) }
}

/**
 * Returns an error message if the address must not be dialled. Host names are rejected, because they could resolve to
 * any address.
 */
function validateNodeAddress(address: string, allowsLoopback: boolean): string | undefined {
  const ip = parseIp(address)
  if (ip === undefined) return 'has no IP address'
  const scope = ipScopeOf(ip)
  if (scope === undefined || (scope === 'loopback' && allowsLoopback)) return undefined
  return `has the address ${address}, which the API server does not dial`
}

/**
 * kabuki's own nodes present one shared certificate. If no other machine can join, a user's kubelet on 127.0.0.1 may
 * present it too.
 */
function trustOf(
  { caPem, certPem, keyPem, isAdvertised }: KubeletAccess,
  name: string,
  address: string,
  isBuiltIn: boolean
): TlsTrust {
  const client = { certPem, keyPem }
  if (isBuiltIn) return { serverName: kubeletServerName, commonNames: [kubeletServerName], caPem, client }
  return {
    serverName: address,
    commonNames: [`system:node:${name}`, ...(isAdvertised === true ? [] : [kubeletServerName])],
    caPem,
    client
  }
}

/**
 * Returns the headers to relay. Credentials and impersonation headers are removed, because this server has already
 * authenticated the user.
 */
export const relayHeaders = (
  incoming: IncomingRequest,
  { address, port }: Pick<RelayRoute, 'address' | 'port'>
): OutgoingHeaders => ({
  ...endToEndHeaders(incoming, name => name === 'authorization' || name.startsWith('impersonate-')),
  host: joinHostPort(address, port)
})

/** Relays the request along the route. Throws a `StatusError` only if no response has been sent to the client yet. */
export function* relay(egress: EgressContext, incoming: IncomingRequest, id: number, route: RelayRoute): Flow<void> {
  const { method, body } = incoming
  const { status, withheld } = yield* sendRelay(egress, {
    ...route,
    id,
    method,
    body,
    headers: relayHeaders(incoming, route)
  })
  if (withheld !== undefined) throw errors.internalError(`invalid upgrade response: status code ${status}`)
}

/**
 * Throws a `StatusError` if the server cannot be reached. `advice` is appended to the message if its certificate fails
 * verification.
 */
export function* sendRelay(
  { ctx }: EgressContext,
  request: Omit<HttpRelayRequest, 'timeoutMs'>,
  advice = ''
): Flow<HttpRelayResult> {
  const relayed = yield* ask(ctx.port(httpPort), responseTimeoutMs + 1000, 'relay', {
    ...request,
    timeoutMs: responseTimeoutMs
  })
  if (relayed.ok) return relayed.value
  const { code, detail } = relayed.error
  const messagesByCode: Readonly<Record<string, string>> = {
    ECONNREFUSED: 'connect: connection refused',
    EHOSTUNREACH: 'connect: no route to host',
    untrusted: `tls: failed to verify certificate: x509: ${detail}${advice}`
  }
  throw errors.internalError(
    `error dialing backend: dial tcp ${joinHostPort(request.address, request.port)}: ${messagesByCode[code] ?? (detail || code)}`
  )
}
