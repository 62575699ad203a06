// Serves pods/proxy and services/proxy, which forward one HTTP request to a pod and return its response. Port
// selection, errors and the rewriting of HTML links follow upstream (registry/core/{pod,service}, apimachinery's
// util/proxy).
//
// Responses are buffered in full so that their links can be rewritten. An upgraded connection is relayed directly
// instead.

import { clusterPodRange, contains, endToEnd, type FetchResponse, socketsPort } from '../../../io/sockets/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { joinHostPort, parseIp, utf8Text } from '../../../runtime/std/index.js'
import { type Node, nodeKind, type Pod } from '../../kinds/index.js'
import { prefixOf } from '../../network/index.js'
import { errors, type StatusError } from '../../object/index.js'
import { coreObject, placeOfService, portNumber } from '../remote/service-place.js'
import type { Call, Reply } from '../request/call.js'
import type { Incoming } from '../request/incoming.js'
import { entriesOf, oncePerEntry } from '../storage/lookup.js'
import type { Registry } from '../verbs/registry.js'
import { awaitRevision } from '../verbs/revision.js'
import { onwardHeaders, type Way } from './kubelets.js'

const answerBytesMax = 16 << 20
const addressed = /^(\/api\/v1\/namespaces\/[^/]+\/(?:pods|services)\/[^/]+\/proxy)([^?]*)(\?.*)?$/s

interface Place {
  readonly scheme: 'http' | 'https'
  readonly address: string
  readonly port: number
}

export function* proxy(registry: Registry, call: Call, incoming: Incoming): Flow<Reply> {
  const { method, url, body } = incoming
  const [, prefix = '', path = '', query = ''] = addressed.exec(url) ?? []
  yield* awaitRevision(registry, '', call.deadlineMs)
  const place = call.resource.kind.plural === 'pods' ? podPlace(registry, call) : servicePlace(registry, call)
  // Redirect to add the trailing slash, without which the page's relative links would resolve incorrectly.
  if (path === '' && (method === 'GET' || method === 'HEAD')) return movedTo(`${prefix}/${query}`)
  const timeoutMs = Math.max(1, call.deadlineMs - registry.ctx.nowMs)
  const request = {
    ...place,
    method,
    path: `${path || '/'}${query}`,
    headers: onwardHeaders(incoming, place),
    ...(body.length > 0 && { body }),
    timeoutMs,
    bodyBytesMax: answerBytesMax
  }
  const fetched = yield* ask(registry.ctx.port(socketsPort), timeoutMs + 1000, 'fetch', request)
  if (!fetched.ok) {
    const { code, detail } = fetched.error
    const why = code === 'ECONNREFUSED' ? 'connect: connection refused' : detail || code
    throw errors.serviceUnavailable(`error trying to reach service: dial tcp ${joinHostPort(place.address, place.port)}: ${why}`)
  }
  if (fetched.value.body.length >= answerBytesMax)
    throw errors.serviceUnavailable(`error trying to reach service: its answer is longer than ${answerBytesMax} bytes`)
  return replyOf(fetched.value, prefix)
}

/** Returns the route for a request that upgrades to another protocol. */
export function* connectProxy(registry: Registry, call: Call, { url }: Incoming): Flow<Way> {
  const [, , path = '', query = ''] = addressed.exec(url) ?? []
  yield* awaitRevision(registry, '', call.deadlineMs)
  const place = call.resource.kind.plural === 'pods' ? podPlace(registry, call) : servicePlace(registry, call)
  return { ...place, path: `${path || '/'}${query}` }
}

// Resolving the destination ----------------------------------------

/** Parses the name in the URL, which has the form `[scheme:]name[:port]`. */
function addressOf({ target, resource }: Call): { readonly scheme: Place['scheme']; readonly name: string; readonly port: string } {
  const parts = target.name.split(':')
  const [scheme = '', name = '', port = ''] = parts.length === 3 ? parts : ['', ...parts]
  if (parts.length > 3 || name === '' || !['', 'http', 'https'].includes(scheme))
    throw errors.badRequest(`invalid ${resource.kind.plural.slice(0, -1)} request ${JSON.stringify(target.name)}`)
  return { scheme: scheme === 'https' ? 'https' : 'http', name, port }
}

function podPlace(registry: Registry, call: Call): Place {
  const { scheme, name, port } = addressOf(call)
  const pod = coreObject<Pod>(registry, 'pods', call.target.namespace, name)
  if (pod === undefined) throw errors.notFound(call.resource.groupResource, name)
  const own = pod.spec.containers.find(({ ports = [] }) => ports.length > 0)?.ports?.[0]?.containerPort
  const address = pod.status?.podIP
  if (address === undefined) throw notAllowed() // Upstream returns the same error for a pod without an IP.
  checkInside(registry, address)
  return { scheme, address, port: portNumber(port) ?? own ?? (scheme === 'https' ? 443 : 80) }
}

function servicePlace(registry: Registry, call: Call): Place {
  const { scheme, name, port } = addressOf(call)
  const place = placeOfService(registry, { namespace: call.target.namespace, name, port }, call.target.name)
  checkInside(registry, place.address)
  return { scheme, ...place }
}

const notAllowed = (): StatusError => errors.badRequest('address not allowed')

/**
 * Throws unless the address can belong to a pod. Anyone who can write a pod's status or a Service's endpoints could
 * otherwise direct this server to any address.
 *
 * A kabuki node owns all addresses that share its prefix. The addresses next to a real node belong to other machines,
 * so only its own address and the pod range of its CNI are allowed.
 */
function checkInside(registry: Registry, address: string): void {
  const wanted = [prefixOf(address), address, ...(contains(clusterPodRange, address) ? [clusterPodRange] : [])]
  if (!entriesOf(registry, nodeKind).some(node => networksOf(node).some(network => wanted.includes(network)))) throw notAllowed()
}

const networksOf = oncePerEntry(entry => {
  const { spec, status } = entry.object() as Node
  const [first = ''] = (spec?.podCIDR ?? '').split('/')
  return (status?.addresses ?? []).flatMap(({ type, address }) => {
    if (type !== 'InternalIP' || parseIp(address) === undefined) return []
    const isReal = contains(clusterPodRange, first) && !contains(clusterPodRange, address) && !contains('127.0.0.0/8', address)
    return isReal ? [address, clusterPodRange] : [prefixOf(address)]
  })
})

// Building the response ----------------------------------------

function movedTo(location: string): Reply {
  const body = new TextEncoder().encode(`<a href="${location}">Moved Permanently</a>.\n\n`)
  return { status: 301, contentType: 'text/html; charset=utf-8', headers: { location }, body }
}

const links = /(<[^>]*?\s(?:action|background|cite|data|href|longdesc|src)\s*=\s*["']?)(\/(?!\/)[^"'\s>]*)/gi

/** Prepends the proxy prefix to absolute paths in HTML links and in the Location header. */
function replyOf(response: FetchResponse, prefix: string): Reply {
  const { status, headers, body } = response
  const { 'content-type': contentType = '', location } = headers
  const rest = endToEnd(response, name => name === 'content-length' || name === 'content-type')
  const isPage = contentType.startsWith('text/html') && headers['content-encoding'] === undefined
  const text = isPage ? utf8Text(body).replace(links, `$1${prefix.replaceAll('$', '$$$$')}$2`) : undefined
  return {
    status,
    contentType,
    headers: { ...rest, ...(location !== undefined && { location: /^\/(?!\/)/.test(location) ? prefix + location : location }) },
    body: text === undefined ? body : new TextEncoder().encode(text)
  }
}
