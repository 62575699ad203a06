// Sends HTTPS requests from this server to a webhook or an aggregated API server, which a configuration identifies by
// URL or by Service.
//
// Every call ends within its timeout, and a response has at most `responseBytesMax` bytes. Error messages match those
// of Go's HTTP client, because users search for that text.

import {
  type FetchResponse,
  formatFetchError,
  type OutgoingHeaders,
  socketsPort,
  type TlsTrust
} from '../../../io/sockets/index.js'
import { ask, type Flow, type Outcome } from '../../../runtime/actor/index.js'
import type { Service } from '../../kinds/index.js'
import { StatusError } from '../../object/index.js'
import type { CacheReader } from '../storage/storage-dependencies.js'
import { formatRequestError, type RequestHop, sendWithRetries } from './redirects-and-retries.js'
import { type EndpointDestination, getCachedCoreObject, pickServiceEndpoint } from './service-endpoints.js'
import { authorityOf, cleanPath, isSameServer, parseUrl, type Url } from './url.js'

/**
 * The dependencies of an outgoing call. These are the cache, which resolves Service endpoints, and the client
 * certificate for kubelets.
 */
export interface EgressContext extends CacheReader {
  readonly kubeletClient: KubeletAccess | undefined
}

/** A client certificate, and the CA that verifies the servers to which it is presented. */
export interface KubeletClientCredentials {
  readonly certPem: string
  readonly keyPem: string
  readonly caPem: string
}

/** The client certificate for kubelets, and a restriction on the addresses that kubelets may have. */
export interface KubeletAccess extends KubeletClientCredentials {
  /** True if other machines can reach the API. An external kubelet then cannot be at a loopback address. */
  readonly isAdvertised?: boolean
}

/** The target of a call, as webhook configurations and APIServices specify it. */
export interface ClientConfig {
  /** The CA certificates, as base64-encoded PEM. */
  readonly caBundle?: string
  readonly url?: string
  readonly service?: {
    readonly name?: string
    readonly namespace?: string
    readonly path?: string
    readonly port?: number
  }
}

export interface RemoteRequest {
  readonly method: string
  /** A suffix that is appended to the configured path. */
  readonly path?: string
  readonly query?: string
  readonly headers: OutgoingHeaders
  readonly body?: Uint8Array
  readonly timeoutMs: number
  /** Skips verification of the server's certificate. */
  readonly skipTlsVerify?: boolean
  readonly client?: TlsTrust['client']
  /** Called with the name of the pod that a Service has been resolved to. */
  readonly onPod?: (name: string) => void
}

export type RemoteCallResult =
  { readonly ok: true; readonly response: FetchResponse } | { readonly ok: false; readonly errorMessage: string }

/** The server name in the certificate that all of kabuki's kubelets share. */
export const kubeletServerName = 'kubelet'
export const responseBytesMax = 16 << 20
const httpsPort = 443
const graceMs = 1000 // Extra time, so that the sockets port reports the timeout first.

/**
 * Sends a request without following redirects or `Retry-After`, because the responses of an aggregated API server are
 * passed on unchanged.
 */
export function* callRemote(
  egress: EgressContext,
  config: ClientConfig,
  request: RemoteRequest
): Flow<RemoteCallResult> {
  const hop = firstHop(config, request)
  if (hop === undefined) return invalidUrlResult(config)
  const response = yield* send(egress, config, request, hop.url, hop)
  return typeof response === 'string'
    ? { ok: false, errorMessage: formatRequestError(hop, response) }
    : { ok: true, response: response }
}

/** Calls a webhook and, like client-go, follows redirects and honours `Retry-After`. */
export function* callWebhook(
  egress: EgressContext,
  config: ClientConfig,
  request: RemoteRequest
): Flow<RemoteCallResult> {
  const first = firstHop(config, request)
  if (first === undefined) return invalidUrlResult(config)
  const response = yield* sendWithRetries(egress.ctx, first, hop => send(egress, config, request, first.url, hop))
  return typeof response === 'string' ? { ok: false, errorMessage: response } : { ok: true, response: response }
}

/** Returns the host and port that a configuration names, for the labels of metrics. */
export function hostOf({ service, url = '' }: ClientConfig): string {
  if (service !== undefined) return `${service.name}.${service.namespace}.svc:${service.port ?? httpsPort}`
  const parsed = parseUrl(url)
  return parsed === undefined ? '' : authorityOf(parsed)
}

const invalidUrlResult = ({ url = '' }: ClientConfig): RemoteCallResult => ({
  ok: false,
  errorMessage: `unparsable URL ${JSON.stringify(url)}`
})

/**
 * Sends one request. `configuredUrl` is the URL from the configuration. A redirect may reach the host machine only if
 * the configured target may, so a pod cannot redirect a call to the host.
 */
function* send(
  egress: EgressContext,
  config: ClientConfig,
  request: RemoteRequest,
  configuredUrl: Url,
  hop: RequestHop
): Flow<FetchResponse | string> {
  const { headers, skipTlsVerify = false, client } = request
  const { url, method, body, timeoutMs } = hop
  let destination: EndpointDestination = { address: configuredUrl.host, port: configuredUrl.port, allowsHost: true }
  try {
    if (config.service !== undefined) destination = resolveServiceDestination(egress, config.service)
  } catch (error) {
    if (error instanceof StatusError) return error.message
    throw error
  }
  if (destination.pod !== undefined) request.onPod?.(destination.pod)
  if (!isSameServer(url, configuredUrl)) destination = { ...destination, address: url.host, port: url.port }
  const trust = {
    serverName: config.service === undefined ? url.host : configuredUrl.host,
    ...(!skipTlsVerify && { caPem: atob(config.caBundle ?? '') }),
    ...(client !== undefined && { client })
  }
  const host =
    config.service !== undefined && isSameServer(url, configuredUrl) ? `${url.host}:${url.port}` : authorityOf(url)
  const fetched = yield* sendWithTrustFallback(egress, config, trust, trust =>
    ask(egress.ctx.port(socketsPort), timeoutMs + graceMs, 'fetch', {
      ...destination,
      scheme: url.scheme,
      method,
      path: url.path,
      headers: { ...headers, host },
      ...(body !== undefined && { body }),
      timeoutMs,
      bodyBytesMax: responseBytesMax,
      trust
    })
  )
  return responseOrError(fetched, destination)
}

/** Returns the response, or an error message if the fetch failed or the body is too large. */
export function responseOrError(
  fetched: Outcome<FetchResponse>,
  destination: EndpointDestination
): FetchResponse | string {
  if (!fetched.ok) return formatFetchError(fetched.error, destination)
  return fetched.value.body.length >= responseBytesMax
    ? `its answer is longer than ${responseBytesMax} bytes`
    : fetched.value
}

/**
 * Calls `send` with the TLS trust settings. If the configuration names a Service and has no CA bundle, it first tries
 * the kubelets' CA. A real program would inject the bundle later, but a simulated program never does, and presents its
 * kubelet's certificate instead.
 */
export function* sendWithTrustFallback<T>(
  { kubeletClient }: Pick<EgressContext, 'kubeletClient'>,
  { service }: ClientConfig,
  trust: TlsTrust,
  send: (trust: TlsTrust) => Flow<Outcome<T>>
): Flow<Outcome<T>> {
  if (service !== undefined && trust.caPem?.trim() === '' && kubeletClient !== undefined) {
    const sent = yield* send({ ...trust, serverName: kubeletServerName, caPem: kubeletClient.caPem })
    if (sent.ok || sent.error.code !== 'untrusted') return sent
  }
  return yield* send(trust)
}

// Resolving the destination ----------------------------------------

function firstHop(
  { url: text = '', service }: ClientConfig,
  { method, body, timeoutMs, path = '', query = '' }: RemoteRequest
): RequestHop | undefined {
  const { name = '', namespace = '', path: servicePath = '', port = httpsPort } = service ?? {}
  const url: Url | undefined =
    service === undefined
      ? parseUrl(text)
      : { scheme: 'https', host: `${name}.${namespace}.svc`, port, path: servicePath }
  return url && { method, body, timeoutMs, url: { ...url, path: (cleanPath(url.path) + path || '/') + query } }
}

/**
 * An ExternalName Service resolves to its external name. For any other Service, this throws a `StatusError` if there is
 * no ready endpoint.
 */
export function resolveServiceDestination(
  egress: EgressContext,
  { name = '', namespace = '', port = httpsPort }: NonNullable<ClientConfig['service']>
): EndpointDestination {
  const { spec } = getCachedCoreObject<Service>(egress, 'services', namespace, name) ?? {}
  if (spec?.type === 'ExternalName') return { address: spec.externalName ?? '', port, allowsHost: true }
  return pickServiceEndpoint(egress, { namespace, name, port: String(port) })
}
