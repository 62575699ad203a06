// Proxies requests to aggregated API servers, as kube-aggregator does (kube-aggregator,
// pkg/apiserver/handler_proxy.go).
//
// This server authenticates the user and passes the identity in headers, which the other server trusts because of the
// front proxy certificate. Any such headers that the client sent are therefore removed.

import { httpPort } from '../../../io/http/index.js'
import { endToEnd, fetchFault, type SentHeaders, type Trust } from '../../../io/sockets/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import { errors, StatusError } from '../../object/index.js'
import type { User } from '../authentication/user.js'
import type { Egress, KubeletClient } from '../remote/call.js'
import { type Called, callRemote, placeBehind, type RemoteRequest, trusting } from '../remote/call.js'
import type { Place } from '../remote/service-place.js'
import type { Reply } from '../request/call.js'
import type { Marks } from '../request/heads.js'
import type { Incoming } from '../request/incoming.js'
import { plainError } from '../request/presentation.js'
import type { Remote, Remotes } from './remotes.js'

const unavailable = 'service unavailable'
const answerTimeoutMs = 60_000
const documentTimeoutMs = 10_000
const encoder = new TextEncoder()
const none = new Uint8Array(0)

export interface Aggregating extends Egress {
  readonly remotes: Remotes
  /** The client certificate to present to aggregated API servers. */
  readonly frontProxy: KubeletClient | undefined
}

export interface Relayed {
  readonly reply: Reply
  /** True if the response was already relayed to the client. `reply` then has only its status. */
  readonly isSent: boolean
}

/** Proxies an HTTP request. The response may have any length, or may be an upgrade. */
export function* relayRemote(aggregation: Aggregating, remote: Remote, incoming: Incoming, id: number, marks: Marks): Flow<Relayed> {
  const refused = (why: string): Relayed => ({ reply: plainError(503, why), isSent: false })
  if (!remote.isAvailable) return refused(unavailable)
  let place: Place
  try {
    place = placeBehind(aggregation, remote.service)
  } catch (error) {
    if (error instanceof StatusError) return refused(unavailable)
    throw error
  }
  const { method, url: path, body } = incoming
  const relayed = yield* trusting(aggregation, configOf(remote), trustOf(aggregation, remote), trust =>
    ask(aggregation.ctx.port(httpPort), answerTimeoutMs + 1000, 'relay', {
      ...place,
      id,
      scheme: 'https',
      method,
      path,
      headers: {
        ...endToEnd(incoming, name => said.test(name)),
        ...identityOf(incoming.user as User),
        host: joinHostPort(place.address, place.port)
      },
      body,
      trust,
      marks,
      timeoutMs: answerTimeoutMs
    })
  )
  if (!relayed.ok) return refused(`error trying to reach service: ${fetchFault(relayed.error, place)}`)
  return { reply: { status: relayed.value.status, contentType: '', body: none }, isSent: true }
}

/** Forwards a component's request and returns the whole response at once. */
export function* askRemote(aggregation: Aggregating, remote: Remote, incoming: Incoming): Flow<Reply> {
  const { method, url, body, contentType, timeoutMs, user } = incoming
  if (!remote.isAvailable) throw errors.serviceUnavailable(unavailable)
  const called = yield* call(aggregation, remote, {
    method,
    path: url,
    headers: { accept: 'application/json', 'content-type': contentType ?? 'application/json', ...identityOf(user as User) },
    ...(body.length > 0 && { body }),
    timeoutMs
  })
  if (!called.ok) throw errors.serviceUnavailable(`error trying to reach service: ${called.why}`)
  const { status, headers, body: answer } = called.response
  const isDiscovery = status === 200 && url === `/apis/${remote.group}/${remote.version}`
  return { status, contentType: headers['content-type'] ?? '', body: isDiscovery ? unwatched(answer) : answer }
}

/** Removes `watch` from a discovery document, because built-in components cannot watch aggregated resources. */
const unwatched = (list: Uint8Array): Uint8Array =>
  encoder.encode(
    JSON.stringify(JSON.parse(new TextDecoder().decode(list)), (key, value: unknown) =>
      key === 'verbs' && Array.isArray(value) ? value.filter(verb => verb !== 'watch') : value
    )
  )

/** Returns the server's OpenAPI v2 document, or undefined if it provides none. */
export function* documentOfRemote(aggregation: Aggregating, remote: Remote): Flow<Readonly<Record<string, unknown>> | undefined> {
  const headers = { accept: 'application/json', ...identityOf(aggregator) }
  const called = yield* call(aggregation, remote, { method: 'GET', path: '/openapi/v2', headers, timeoutMs: documentTimeoutMs })
  if (!called.ok || called.response.status !== 200) return undefined
  try {
    const document: unknown = JSON.parse(new TextDecoder().decode(called.response.body))
    return typeof document === 'object' && document !== null ? (document as Readonly<Record<string, unknown>>) : undefined
  } catch {
    return undefined
  }
}

const call = (aggregation: Aggregating, remote: Remote, request: RemoteRequest): Flow<Called> =>
  callRemote(aggregation, configOf(remote), {
    ...request,
    trustsAnybody: remote.spec.insecureSkipTLSVerify === true,
    ...(aggregation.frontProxy && { client: aggregation.frontProxy })
  })

export const configOf = ({ service, spec: { caBundle } }: Remote) => ({ service, ...(caBundle !== undefined && { caBundle }) })

function trustOf({ frontProxy }: Aggregating, { service, spec: { caBundle = '', insecureSkipTLSVerify } }: Remote): Trust {
  const serverName = `${service.name}.${service.namespace}.svc`
  return { serverName, ...(insecureSkipTLSVerify !== true && { caPem: atob(caBundle) }), ...(frontProxy && { client: frontProxy }) }
}

// The code below passes the user's identity to the other server.

/** The identity for requests that this server makes on its own behalf. */
export const aggregator = { name: 'system:kube-aggregator', groups: ['system:masters'] }

const said = /^(?:authorization$|impersonate-|x-remote-(?:user|uid|group)$|x-remote-extra-)/

/**
 * Returns the identity headers that a server trusts through --requestheader-client-ca-file (client-go,
 * transport/round_trippers.go).
 */
export function identityOf({ name, uid = '', groups, extra = {} }: Pick<User, 'name' | 'uid' | 'groups' | 'extra'>): SentHeaders {
  const fields = Object.entries(extra).map(([key, values]) => [`x-remote-extra-${escaped(key)}`, values] as const)
  return { 'x-remote-user': name, ...(uid !== '' && { 'x-remote-uid': uid }), 'x-remote-group': groups, ...Object.fromEntries(fields) }
}

/** Percent-encodes the bytes that are not allowed in a header name. */
const escaped = (key: string): string =>
  [...encoder.encode(key)]
    .map(byte => String.fromCharCode(byte))
    .map(one => (/[!#$&'*+\-.^_`|~\w]/.test(one) ? one : `%${one.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`))
    .join('')
