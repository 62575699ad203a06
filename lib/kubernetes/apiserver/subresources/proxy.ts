// Serves pods/proxy and services/proxy, which forward one HTTP request to a pod and return its response. Port
// selection, errors and the rewriting of HTML links follow upstream (registry/core/{pod,service}, apimachinery's
// util/proxy).
//
// Responses are buffered in full so that their links can be rewritten. An upgraded connection is relayed directly
// instead.

import {
  cidrContains,
  clusterPodRange,
  endToEndHeaders,
  type FetchResponse,
  socketsPort
} from '../../../io/sockets/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { decodeUtf8, joinHostPort, parseIp } from '../../../runtime/std/index.js'
import { type Node, nodeKind, type Pod } from '../../kinds/index.js'
import { prefixOf } from '../../network/index.js'
import { errors, type StatusError } from '../../object/index.js'
import { getCachedCoreObject, parsePortNumber, pickServiceEndpoint } from '../remote/service-endpoints.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import type { HttpReply, ResourceCall } from '../request/resource-request-and-response.js'
import { entriesOf, memoizePerEntry } from '../storage/cache-lookup.js'
import type { Registry } from '../verbs/handler-dependencies.js'
import { awaitAllKinds } from '../verbs/wait-for-resource-version.js'
import { type RelayRoute, relayHeaders } from './kubelet-connection.js'

const responseBytesMax = 16 << 20
const proxyUrlPattern = /^(\/api\/v1\/namespaces\/[^/]+\/(?:pods|services)\/[^/]+\/proxy)([^?]*)(\?.*)?$/s

interface ProxyDestination {
  readonly scheme: 'http' | 'https'
  readonly address: string
  readonly port: number
}

export function* proxy(registry: Registry, call: ResourceCall, incoming: IncomingRequest): Flow<HttpReply> {
  const { method, url, body } = incoming
  const [, prefix = '', path = '', query = ''] = proxyUrlPattern.exec(url) ?? []
  yield* awaitAllKinds(registry, call)
  const destination =
    call.resource.kind.plural === 'pods' ? podDestination(registry, call) : serviceDestination(registry, call)
  // Redirect to add the trailing slash, without which the page's relative links would resolve incorrectly.
  if (path === '' && (method === 'GET' || method === 'HEAD')) return redirectReply(`${prefix}/${query}`)
  const timeoutMs = Math.max(1, call.deadlineMs - registry.ctx.nowMs)
  const request = {
    ...destination,
    method,
    path: `${path || '/'}${query}`,
    headers: relayHeaders(incoming, destination),
    ...(body.length > 0 && { body }),
    timeoutMs,
    bodyBytesMax: responseBytesMax
  }
  const fetched = yield* ask(registry.ctx.port(socketsPort), timeoutMs + 1000, 'fetch', request)
  if (!fetched.ok) {
    const { code, detail } = fetched.error
    const reason = code === 'ECONNREFUSED' ? 'connect: connection refused' : detail || code
    throw errors.serviceUnavailable(
      `error trying to reach service: dial tcp ${joinHostPort(destination.address, destination.port)}: ${reason}`
    )
  }
  if (fetched.value.body.length >= responseBytesMax)
    throw errors.serviceUnavailable(
      `error trying to reach service: its answer is longer than ${responseBytesMax} bytes`
    )
  return rewriteResponse(fetched.value, prefix)
}

/** Returns the route for a request that upgrades to another protocol. */
export function* connectProxy(registry: Registry, call: ResourceCall, { url }: IncomingRequest): Flow<RelayRoute> {
  const [, , path = '', query = ''] = proxyUrlPattern.exec(url) ?? []
  yield* awaitAllKinds(registry, call)
  const destination =
    call.resource.kind.plural === 'pods' ? podDestination(registry, call) : serviceDestination(registry, call)
  return { ...destination, path: `${path || '/'}${query}` }
}

// Resolving the destination ----------------------------------------

/** Parses the name in the URL, which has the form `[scheme:]name[:port]`. */
function parseProxyName({ target, resource }: ResourceCall): {
  readonly scheme: ProxyDestination['scheme']
  readonly name: string
  readonly port: string
} {
  const parts = target.name.split(':')
  const [scheme = '', name = '', port = ''] = parts.length === 3 ? parts : ['', ...parts]
  if (parts.length > 3 || name === '' || !['', 'http', 'https'].includes(scheme))
    throw errors.badRequest(`invalid ${resource.kind.plural.slice(0, -1)} request ${JSON.stringify(target.name)}`)
  return { scheme: scheme === 'https' ? 'https' : 'http', name, port }
}

function podDestination(registry: Registry, call: ResourceCall): ProxyDestination {
  const { scheme, name, port } = parseProxyName(call)
  const pod = getCachedCoreObject<Pod>(registry, 'pods', call.target.namespace, name)
  if (pod === undefined) throw errors.notFound(call.resource.groupResource, name)
  const defaultPort = pod.spec.containers.find(({ ports = [] }) => ports.length > 0)?.ports?.[0]?.containerPort
  const address = pod.status?.podIP
  if (address === undefined) throw notAllowed() // Upstream returns the same error for a pod without an IP.
  checkAddressInCluster(registry, address)
  return { scheme, address, port: parsePortNumber(port) ?? defaultPort ?? (scheme === 'https' ? 443 : 80) }
}

function serviceDestination(registry: Registry, call: ResourceCall): ProxyDestination {
  const { scheme, name, port } = parseProxyName(call)
  const destination = pickServiceEndpoint(registry, { namespace: call.target.namespace, name, port }, call.target.name)
  checkAddressInCluster(registry, destination.address)
  return { scheme, ...destination }
}

const notAllowed = (): StatusError => errors.badRequest('address not allowed')

/**
 * Throws unless the address can belong to a pod. Anyone who can write a pod's status or a Service's endpoints could
 * otherwise direct this server to any address.
 *
 * A kabuki node owns all addresses that share its prefix. The addresses next to a real node belong to other machines,
 * so only its own address and the pod range of its CNI are allowed.
 */
function checkAddressInCluster(registry: Registry, address: string): void {
  const candidateNetworks = [
    prefixOf(address),
    address,
    ...(cidrContains(clusterPodRange, address) ? [clusterPodRange] : [])
  ]
  if (
    !entriesOf(registry, nodeKind).some(node => networksOf(node).some(network => candidateNetworks.includes(network)))
  )
    throw notAllowed()
}

const networksOf = memoizePerEntry(entry => {
  const { spec, status } = entry.object() as Node
  const [first = ''] = (spec?.podCIDR ?? '').split('/')
  return (status?.addresses ?? []).flatMap(({ type, address }) => {
    if (type !== 'InternalIP' || parseIp(address) === undefined) return []
    const isReal =
      cidrContains(clusterPodRange, first) &&
      !cidrContains(clusterPodRange, address) &&
      !cidrContains('127.0.0.0/8', address)
    return isReal ? [address, clusterPodRange] : [prefixOf(address)]
  })
})

// Building the response ----------------------------------------

function redirectReply(location: string): HttpReply {
  const body = new TextEncoder().encode(`<a href="${location}">Moved Permanently</a>.\n\n`)
  return { status: 301, contentType: 'text/html; charset=utf-8', headers: { location }, body }
}

const linkPattern = /(<[^>]*?\s(?:action|background|cite|data|href|longdesc|src)\s*=\s*["']?)(\/(?!\/)[^"'\s>]*)/gi

/** Prepends the proxy prefix to absolute paths in HTML links and in the Location header. */
function rewriteResponse(response: FetchResponse, prefix: string): HttpReply {
  const { status, headers, body } = response
  const { 'content-type': contentType = '', location } = headers
  const rest = endToEndHeaders(response, name => name === 'content-length' || name === 'content-type')
  const isHtml = contentType.startsWith('text/html') && headers['content-encoding'] === undefined
  const text = isHtml ? decodeUtf8(body).replace(linkPattern, `$1${prefix.replaceAll('$', '$$$$')}$2`) : undefined
  return {
    status,
    contentType,
    headers: {
      ...rest,
      ...(location !== undefined && { location: /^\/(?!\/)/.test(location) ? prefix + location : location })
    },
    body: text === undefined ? body : new TextEncoder().encode(text)
  }
}
