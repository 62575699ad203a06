// The HTTP client of curl and wget, including redirects. A response is read completely before any of it is printed.

import { STATUS_CODES } from 'node:http'
import type { FetchResponse, SocketAddress, TlsTrust } from '../../../../../io/sockets/index.js'
import { fetchOnce } from '../../../../../io/sockets/node/index.js'
import { fromByteString, toBuffer, toByteString } from '../../system/byte-strings.js'
import { resolveSocketAddress, runSocketOperation } from '../../system/connections.js'
import { ProgramError, systemError, unsupported } from '../../system/errors.js'
import type { Process } from '../../system/process.js'

const bodyBytesMax = 32 << 20

export interface HttpClientRequest {
  readonly method: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | undefined
  /** If this is undefined, any certificate is accepted. */
  readonly trust: Omit<TlsTrust, 'serverName'> | undefined
  readonly timeoutMs: number
  /** This timeout applies only when packets may be dropped. */
  readonly connectTimeoutMs: number
  readonly redirectsMax: number
  /** Returns a host to connect to instead of the URL's host. */
  hostOf?(host: string, port: number): string | undefined
  connecting?(url: URL, destination: SocketAddress): Promise<void>
}

export interface HttpClientResponse extends FetchResponse {
  readonly url: URL
  readonly address: string
}

export function parseUrl(text: string): URL {
  const absolute = fromByteString(/^[a-z][a-z\d+.-]*:\/\//i.test(text) ? text : `http://${text}`)
  if (!URL.canParse(absolute)) throw new ProgramError(`bad URL '${text}'`, 3)
  return new URL(absolute)
}

export const portOf = (url: URL): number => Number(url.port) || (url.protocol === 'https:' ? 443 : 80)
export const statusLine = ({ status }: FetchResponse): string =>
  `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}`.trimEnd()
export const basicAuthorization = (credentials: string): string => `Basic ${toBuffer(credentials).toString('base64')}`

/** Formats the headers. Their names arrive in lower case, and are capitalized as servers usually send them. */
export const headerLines = ({ headers }: FetchResponse): string[] =>
  Object.entries(headers).map(
    ([name, value]) => `${name.replace(/\b[a-z]/g, letter => letter.toUpperCase())}: ${toByteString(value)}`
  )

/**
 * Applies header lines such as `Accept: text/plain` to the default headers. A line without a value removes that header.
 */
export function withHeaders(
  defaults: Readonly<Record<string, string>>,
  lines: readonly string[]
): Record<string, string> {
  const overrides = new Map<string, string>()
  for (const line of lines) {
    const [name = '', value = ''] = fromByteString(line)
      .split(/:(.*)/s)
      .map(part => part.trim())
    const previous = overrides.get(name.toLowerCase())
    overrides.set(name.toLowerCase(), previous ? `${previous}, ${value}` : value)
  }
  return Object.fromEntries(
    [...new Map([...Object.entries(defaults), ...overrides])].filter(([, value]) => value !== '')
  )
}

/** Sends a request and follows redirects. Returns each redirect response, followed by the final response. */
export async function request(
  process: Process,
  initialUrl: URL,
  options: HttpClientRequest
): Promise<readonly [...HttpClientResponse[], HttpClientResponse]> {
  const responses: HttpClientResponse[] = []
  for (let [url, next] = [initialUrl, options]; ;) {
    const response = await requestOnce(process, url, next)
    const { location } = response.headers
    if (![301, 302, 303, 307, 308].includes(response.status) || location === undefined || options.redirectsMax === 0)
      return [...responses, response]
    if (responses.push({ ...response, body: new Uint8Array(0) }) > options.redirectsMax) throw systemError('redirects')
    url = new URL(location, url)
    // Credentials and an explicit Host header are sent only to the original host.
    const { authorization: _, cookie: __, host: ___, ...others } = next.headers
    if (url.host !== initialUrl.host) next = { ...next, headers: others }
    if (response.status < 307 && next.method === 'POST') next = { ...next, method: 'GET', body: undefined }
  }
}

async function requestOnce(process: Process, url: URL, options: HttpClientRequest): Promise<HttpClientResponse> {
  if (url.protocol !== 'http:' && url.protocol !== 'https:')
    throw unsupported(`the protocol ${url.protocol.slice(0, -1)}`)
  const { network, machine } = process.host
  const { method, headers, body, trust } = options
  const destination = await resolveSocketAddress(
    process,
    options.hostOf?.(url.hostname, portOf(url)) ?? url.hostname,
    portOf(url)
  )
  await options.connecting?.(url, destination)
  const credentials =
    url.username === '' ? undefined : toByteString(decodeURIComponent(`${url.username}:${url.password}`))
  // A busy machine can be slow to connect through the proxy, so the connect timeout applies only if packets may be
  // dropped.
  const mayDrop =
    network.routes.hasCuts || network.resolveTarget('TCP', destination, destination.from, machine) === 'dropped'
  const response = await runSocketOperation(
    process,
    fetchOnce(network, machine, {
      ...destination,
      scheme: url.protocol === 'https:' ? 'https' : 'http',
      method,
      path: url.pathname + url.search,
      headers: { host: url.host, ...(credentials && { authorization: basicAuthorization(credentials) }), ...headers },
      ...(body !== undefined && { body: toBuffer(body) }),
      trust: { ...trust, serverName: url.hostname.replace(/^\[|\]$/g, '') },
      timeoutMs: options.timeoutMs,
      ...(mayDrop && { connectTimeoutMs: options.connectTimeoutMs }),
      bodyBytesMax
    })
  )
  if (response.body.length >= bodyBytesMax) throw unsupported(`an answer of ${bodyBytesMax >> 20} MiB or more`)
  return { ...response, url, address: destination.address }
}
