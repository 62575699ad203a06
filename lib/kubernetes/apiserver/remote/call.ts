// Call: an HTTPS request of this server to another one that a configuration names by its URL or its Service: a webhook, or who serves a group of
// the API.
//
// Guarantee: it ends in time, and an answer has at most `answerBytesMax`. Why there is none is said as Go's client says it, since people look for
// those words.

import { type FetchResponse, fetchFault, type SentHeaders, socketsPort, type Trust } from '../../../io/sockets/index.js'
import { ask, type Flow, type Outcome } from '../../../runtime/actor/index.js'
import type { Service } from '../../kinds/index.js'
import { StatusError } from '../../object/index.js'
import type { CacheReader } from '../storage/storage.js'
import { failureText, followRetries, type Hop } from './following.js'
import { coreObject, type Place, placeOfService } from './service-place.js'
import { authorityOf, cleanPath, isSameServer, parseUrl, type Url } from './url.js'

/** What a call needs: the cache, for the endpoints of Services, and the certificate that kubelets know. */
export interface Egress extends CacheReader {
  readonly kubeletClient: KubeletAccess | undefined
}

/** A client certificate, and the authority of the servers that it is presented to. */
export interface KubeletClient {
  readonly certPem: string
  readonly keyPem: string
  readonly caPem: string
}

/** The certificate that kubelets know, and where they may be. */
export interface KubeletAccess extends KubeletClient {
  /** Other machines reach the API, so no kubelet of another process is on the loopback of this one. */
  readonly isAdvertised?: boolean
}

/** As webhooks and APIServices say whom to ask. */
export interface ClientConfig {
  /** PEM in base64. */
  readonly caBundle?: string
  readonly url?: string
  readonly service?: { readonly name?: string; readonly namespace?: string; readonly path?: string; readonly port?: number }
}

export interface RemoteRequest {
  readonly method: string
  /** What comes after the path of the configuration. */
  readonly path?: string
  readonly query?: string
  readonly headers: SentHeaders
  readonly body?: Uint8Array
  readonly timeoutMs: number
  /** Skips verification of the server's certificate. */
  readonly trustsAnybody?: boolean
  readonly client?: Trust['client']
}

export type Called = { readonly ok: true; readonly response: FetchResponse } | { readonly ok: false; readonly why: string }

/** In the certificate that all of kabuki's kubelets share. */
export const kubeletName = 'kubelet'
export const answerBytesMax = 16 << 20
const httpsPort = 443
const graceMs = 1000 // The port itself says that time is over.

/** One request, whatever its answer is: a server of other groups has its answers passed on. */
export function* callRemote(egress: Egress, config: ClientConfig, request: RemoteRequest): Flow<Called> {
  const hop = firstHop(config, request)
  if (hop === undefined) return unparsable(config)
  const answer = yield* send(egress, config, request, hop.url, hop)
  return typeof answer === 'string' ? { ok: false, why: failureText(hop, answer) } : { ok: true, response: answer }
}

/** With redirects and `Retry-After`, as client-go calls a webhook. */
export function* callWebhook(egress: Egress, config: ClientConfig, request: RemoteRequest): Flow<Called> {
  const first = firstHop(config, request)
  if (first === undefined) return unparsable(config)
  const answer = yield* followRetries(egress.ctx, first, hop => send(egress, config, request, first.url, hop))
  return typeof answer === 'string' ? { ok: false, why: answer } : { ok: true, response: answer }
}

const unparsable = ({ url = '' }: ClientConfig): Called => ({ ok: false, why: `unparsable URL ${JSON.stringify(url)}` })

/** `named`: where the configuration leads. A redirect to another server may reach the host only if that may: a pod cannot lead there. */
function* send(egress: Egress, config: ClientConfig, request: RemoteRequest, named: Url, hop: Hop): Flow<FetchResponse | string> {
  const { headers, trustsAnybody = false, client } = request
  const { url, method, body, timeoutMs } = hop
  let place: Place = { address: named.host, port: named.port, allowsHost: true }
  try {
    if (config.service !== undefined) place = placeBehind(egress, config.service)
  } catch (error) {
    if (error instanceof StatusError) return error.message
    throw error
  }
  if (!isSameServer(url, named)) place = { ...place, address: url.host, port: url.port }
  const trust = {
    serverName: config.service === undefined ? url.host : named.host,
    ...(!trustsAnybody && { caPem: atob(config.caBundle ?? '') }),
    ...(client !== undefined && { client })
  }
  const host = config.service !== undefined && isSameServer(url, named) ? `${url.host}:${url.port}` : authorityOf(url)
  const fetched = yield* trusting(egress, config, trust, trust =>
    ask(egress.ctx.port(socketsPort), timeoutMs + graceMs, 'fetch', {
      ...place,
      scheme: url.scheme,
      method,
      path: url.path,
      headers: { ...headers, host },
      ...(body !== undefined && { body }),
      timeoutMs,
      bodyBytesMax: answerBytesMax,
      trust
    })
  )
  return answerOf(fetched, place)
}

/** A text says why there is none. */
export function answerOf(fetched: Outcome<FetchResponse>, place: Place): FetchResponse | string {
  if (!fetched.ok) return fetchFault(fetched.error, place)
  return fetched.value.body.length >= answerBytesMax ? `its answer is longer than ${answerBytesMax} bytes` : fetched.value
}

/**
 * Sends something to whom a configuration trusts. One that names no authority waits for its program to write one. A program that is only simulated
 * never does: it shows its kubelet's certificate, which is good enough then.
 */
export function* trusting<T>(
  { kubeletClient }: Pick<Egress, 'kubeletClient'>,
  { service }: ClientConfig,
  trust: Trust,
  send: (trust: Trust) => Flow<Outcome<T>>
): Flow<Outcome<T>> {
  if (service !== undefined && trust.caPem?.trim() === '' && kubeletClient !== undefined) {
    const sent = yield* send({ ...trust, serverName: kubeletName, caPem: kubeletClient.caPem })
    if (sent.ok || sent.error.code !== 'untrusted') return sent
  }
  return yield* send(trust)
}

// Where it goes ----------------------------------------------------------------------------------------

function firstHop(
  { url: text = '', service }: ClientConfig,
  { method, body, timeoutMs, path = '', query = '' }: RemoteRequest
): Hop | undefined {
  const { name = '', namespace = '', path: own = '', port = httpsPort } = service ?? {}
  const url: Url | undefined =
    service === undefined ? parseUrl(text) : { scheme: 'https', host: `${name}.${namespace}.svc`, port, path: own }
  return url && { method, body, timeoutMs, url: { ...url, path: (cleanPath(url.path) + path || '/') + query } }
}

/** Throws a StatusError: nobody is behind the service. */
export function placeBehind(egress: Egress, { name = '', namespace = '', port = httpsPort }: NonNullable<ClientConfig['service']>): Place {
  const { spec } = coreObject<Service>(egress, 'services', namespace, name) ?? {}
  if (spec?.type === 'ExternalName') return { address: spec.externalName ?? '', port, allowsHost: true }
  return placeOfService(egress, { namespace, name, port: String(port) })
}
