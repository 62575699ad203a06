// Proxies requests to aggregated API servers, as kube-aggregator does (kube-aggregator,
// pkg/apiserver/handler_proxy.go).
//
// This server authenticates the user and passes the identity in headers, which the other server trusts because of the
// front proxy certificate. Any such headers that the client sent are therefore removed.

import { httpPort } from '../../../io/http/index.js'
import { endToEndHeaders, formatFetchError, type OutgoingHeaders, type TlsTrust } from '../../../io/sockets/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import { errors, StatusError } from '../../object/index.js'
import type { User } from '../authentication/user.js'
import type { EgressContext, KubeletClientCredentials } from '../remote/https-client.js'
import {
  callRemote,
  type RemoteCallResult,
  type RemoteRequest,
  resolveServiceDestination,
  sendWithTrustFallback
} from '../remote/https-client.js'
import type { EndpointDestination } from '../remote/service-endpoints.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import type { HttpReply } from '../request/resource-request-and-response.js'
import type { FilterHeaders } from '../request/response-headers.js'
import { plainError } from '../request/serializer.js'
import type { RemoteApiService, RemoteApiServices } from './remote-api-services.js'

const unavailable = 'service unavailable'
const responseTimeoutMs = 60_000
const documentTimeoutMs = 10_000
const encoder = new TextEncoder()
const emptyBody = new Uint8Array(0)

export interface AggregationContext extends EgressContext {
  readonly remotes: RemoteApiServices
  /** The client certificate to present to aggregated API servers. */
  readonly frontProxy: KubeletClientCredentials | undefined
}

export interface ProxyResult {
  readonly reply: HttpReply
  /** True if the response was already relayed to the client. `reply` then has only its status. */
  readonly isSent: boolean
}

/** Proxies an HTTP request. The response may have any length, or may be an upgrade. */
export function* relayRemote(
  aggregation: AggregationContext,
  remote: RemoteApiService,
  incoming: IncomingRequest,
  id: number,
  extraHeaders: FilterHeaders
): Flow<ProxyResult> {
  const unavailableResult = (message: string): ProxyResult => ({ reply: plainError(503, message), isSent: false })
  if (!remote.isAvailable) return unavailableResult(unavailable)
  let destination: EndpointDestination
  try {
    destination = resolveServiceDestination(aggregation, remote.service)
  } catch (error) {
    if (error instanceof StatusError) return unavailableResult(unavailable)
    throw error
  }
  const { method, url: path, body } = incoming
  const relayed = yield* sendWithTrustFallback(aggregation, configOf(remote), trustOf(aggregation, remote), trust =>
    ask(aggregation.ctx.port(httpPort), responseTimeoutMs + 1000, 'relay', {
      ...destination,
      id,
      scheme: 'https',
      method,
      path,
      headers: {
        ...endToEndHeaders(incoming, name => identityHeaderPattern.test(name)),
        ...identityHeadersOf(incoming.user as User),
        host: joinHostPort(destination.address, destination.port)
      },
      body,
      trust,
      marks: extraHeaders,
      timeoutMs: responseTimeoutMs
    })
  )
  if (!relayed.ok)
    return unavailableResult(`error trying to reach service: ${formatFetchError(relayed.error, destination)}`)
  return { reply: { status: relayed.value.status, contentType: '', body: emptyBody }, isSent: true }
}

/** Forwards a component's request and returns the whole response at once. */
export function* requestRemote(
  aggregation: AggregationContext,
  remote: RemoteApiService,
  incoming: IncomingRequest
): Flow<HttpReply> {
  const { method, url, body, contentType, timeoutMs, user } = incoming
  if (!remote.isAvailable) throw errors.serviceUnavailable(unavailable)
  const result = yield* call(aggregation, remote, {
    method,
    path: url,
    headers: {
      accept: 'application/json',
      'content-type': contentType ?? 'application/json',
      ...identityHeadersOf(user as User)
    },
    ...(body.length > 0 && { body }),
    timeoutMs
  })
  if (!result.ok) throw errors.serviceUnavailable(`error trying to reach service: ${result.errorMessage}`)
  const { status, headers, body: responseBody } = result.response
  const isDiscovery = status === 200 && url === `/apis/${remote.group}/${remote.version}`
  return {
    status,
    contentType: headers['content-type'] ?? '',
    body: isDiscovery ? removeWatchVerb(responseBody) : responseBody
  }
}

/** Removes `watch` from a discovery document, because built-in components cannot watch aggregated resources. */
const removeWatchVerb = (list: Uint8Array): Uint8Array =>
  encoder.encode(
    JSON.stringify(JSON.parse(new TextDecoder().decode(list)), (key, value: unknown) =>
      key === 'verbs' && Array.isArray(value) ? value.filter(verb => verb !== 'watch') : value
    )
  )

/** Returns the server's OpenAPI v2 document, or undefined if it provides none. */
export function* fetchOpenApiV2(
  aggregation: AggregationContext,
  remote: RemoteApiService
): Flow<Readonly<Record<string, unknown>> | undefined> {
  const headers = { accept: 'application/json', ...identityHeadersOf(aggregatorUser) }
  const result = yield* call(aggregation, remote, {
    method: 'GET',
    path: '/openapi/v2',
    headers,
    timeoutMs: documentTimeoutMs
  })
  if (!result.ok || result.response.status !== 200) return undefined
  try {
    const document: unknown = JSON.parse(new TextDecoder().decode(result.response.body))
    return typeof document === 'object' && document !== null
      ? (document as Readonly<Record<string, unknown>>)
      : undefined
  } catch {
    return undefined
  }
}

const call = (
  aggregation: AggregationContext,
  remote: RemoteApiService,
  request: RemoteRequest
): Flow<RemoteCallResult> =>
  callRemote(aggregation, configOf(remote), {
    ...request,
    skipTlsVerify: remote.spec.insecureSkipTLSVerify === true,
    ...(aggregation.frontProxy && { client: aggregation.frontProxy })
  })

export const configOf = ({ service, spec: { caBundle } }: RemoteApiService) => ({
  service,
  ...(caBundle !== undefined && { caBundle })
})

function trustOf(
  { frontProxy }: AggregationContext,
  { service, spec: { caBundle = '', insecureSkipTLSVerify } }: RemoteApiService
): TlsTrust {
  const serverName = `${service.name}.${service.namespace}.svc`
  return {
    serverName,
    ...(insecureSkipTLSVerify !== true && { caPem: atob(caBundle) }),
    ...(frontProxy && { client: frontProxy })
  }
}

// The code below passes the user's identity to the other server.

/** The identity for requests that this server makes on its own behalf. */
export const aggregatorUser = { name: 'system:kube-aggregator', groups: ['system:masters'] }

const identityHeaderPattern = /^(?:authorization$|impersonate-|x-remote-(?:user|uid|group)$|x-remote-extra-)/

/**
 * Returns the identity headers that a server trusts through --requestheader-client-ca-file (client-go,
 * transport/round_trippers.go).
 */
export function identityHeadersOf({
  name,
  uid = '',
  groups,
  extra = {}
}: Pick<User, 'name' | 'uid' | 'groups' | 'extra'>): OutgoingHeaders {
  const fields = Object.entries(extra).map(
    ([key, values]) => [`x-remote-extra-${escapeHeaderKey(key)}`, values] as const
  )
  return {
    'x-remote-user': name,
    ...(uid !== '' && { 'x-remote-uid': uid }),
    'x-remote-group': groups,
    ...Object.fromEntries(fields)
  }
}

/** Percent-encodes the bytes that are not allowed in a header name. */
const escapeHeaderKey = (key: string): string =>
  [...encoder.encode(key)]
    .map(byte => String.fromCharCode(byte))
    .map(character =>
      /[!#$&'*+\-.^_`|~\w]/.test(character)
        ? character
        : `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`
    )
    .join('')
