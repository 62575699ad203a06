// Call: one HTTPS request of this server to another one that a configuration names by its URL or its Service: a webhook, or who serves a group of
// the API.
//
// Guarantee: it ends in time, and an answer has at most `answerBytesMax`. Why there is none is said as Go's client says it, since people look for
// those words.

import { ask, type Flow, type Outcome } from '../../../runtime/actor/index.js'
import { type FetchResponse, fetchFault, type SentHeaders, socketsPort, type Trust } from '../../../runtime/ports/index.js'
import type { Service } from '../../kinds/index.js'
import { StatusError } from '../../object/index.js'
import type { Serving } from '../serving.js'
import { kubeletName } from '../verbs/kubelets.js'
import { coreObject, type Place, placeOfService } from './service-place.js'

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
  /** Of a certificate nothing is asked. */
  readonly trustsAnybody?: boolean
  readonly client?: Trust['client']
}

export type Called = { readonly ok: true; readonly response: FetchResponse } | { readonly ok: false; readonly why: string }

export const answerBytesMax = 16 << 20
const httpsPort = 443
const graceMs = 1000 // The port itself says that time is over.

export function* callRemote(serving: Serving, config: ClientConfig, request: RemoteRequest): Flow<Called> {
  const target = targetOf(config)
  if (target === undefined) return { ok: false, why: `unparsable URL ${JSON.stringify(config.url ?? '')}` }
  const { method, query = '', timeoutMs, headers, body, trustsAnybody = false, client } = request
  const path = `${target.path}${request.path ?? ''}` || '/'
  const host = target.port === httpsPort && config.service === undefined ? target.name : `${target.name}:${target.port}`
  const failed = (why: string): Called => ({ ok: false, why: `${verbOf(method)} "https://${host}${path}${query}": ${why}` })
  let place: Place
  try {
    place =
      config.service === undefined
        ? { address: target.name.replace(/^\[|\]$/g, ''), port: target.port, allowsHost: true }
        : placeBehind(serving, config.service)
  } catch (error) {
    if (error instanceof StatusError) return failed(error.message)
    throw error
  }
  const trust = {
    serverName: target.name.replace(/^\[|\]$/g, ''),
    ...(!trustsAnybody && { caPem: atob(config.caBundle ?? '') }),
    ...(client !== undefined && { client })
  }
  const fetched = yield* trusting(serving, config, trust, trust =>
    ask(serving.ctx.port(socketsPort), timeoutMs + graceMs, 'fetch', {
      ...place,
      scheme: 'https',
      method,
      path: path + query,
      headers: { ...headers, host },
      ...(body !== undefined && { body }),
      timeoutMs,
      bodyBytesMax: answerBytesMax,
      trust
    })
  )
  if (!fetched.ok) return failed(fetchFault(fetched.error, place))
  if (fetched.value.body.length >= answerBytesMax) return failed(`its answer is longer than ${answerBytesMax} bytes`)
  return { ok: true, response: fetched.value }
}

/**
 * Sends something to whom a configuration trusts. One that names no authority waits for its program to write one. A program that is only simulated
 * never does: it shows its kubelet's certificate, which is good enough then.
 */
export function* trusting<T>(
  { kubeletClient }: Pick<Serving, 'kubeletClient'>,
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

const verbOf = (method: string): string => method.charAt(0) + method.slice(1).toLowerCase()

// Where it goes ----------------------------------------------------------------------------------------

interface Target extends Pick<Place, 'port'> {
  /** What its certificate must be for. */
  readonly name: string
  readonly path: string
}

const urlForm = /^https:\/\/(\[[^\]]+\]|[^:/?#]+)(?::(\d{1,5}))?([^?#]*)$/i

function targetOf({ url, service }: ClientConfig): Target | undefined {
  if (service !== undefined) {
    const { name = '', namespace = '', path = '', port = httpsPort } = service
    return { name: `${name}.${namespace}.svc`, port, path: cleaned(path) }
  }
  const [, name, port, path = ''] = urlForm.exec(url ?? '') ?? []
  return name === undefined ? undefined : { name, port: port === undefined ? httpsPort : Number(port), path: cleaned(path) }
}

/** As Go's client joins it: envtest writes `https://127.0.0.1:9443//validate`, and would be sent elsewhere by its own server. */
function cleaned(path: string): string {
  const parts: string[] = []
  for (const part of path.split('/')) {
    if (part === '..') parts.pop()
    else if (part !== '' && part !== '.') parts.push(`/${part}`)
  }
  return parts.join('')
}

/** Throws a StatusError: nobody is behind the service. */
export function placeBehind(
  serving: Serving,
  { name = '', namespace = '', port = httpsPort }: NonNullable<ClientConfig['service']>
): Place {
  const { spec } = coreObject<Service>(serving, 'services', namespace, name) ?? {}
  if (spec?.type === 'ExternalName') return { address: spec.externalName ?? '', port, allowsHost: true }
  return placeOfService(serving, { namespace, name, port: String(port) })
}
