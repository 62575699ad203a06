// The HTTP client of curl and wget, including redirects. A response is read completely before any of it is printed.

import { STATUS_CODES } from 'node:http'
import type { FetchResponse, SocketAddress, Trust } from '../../../../../io/sockets/index.js'
import { fetchOnce } from '../../../../../io/sockets/node/index.js'
import { decoded, encoded, toBuffer } from '../../system/bytes.js'
import { addressOf, perform } from '../../system/connections.js'
import { Failure, systemError, unsupported } from '../../system/failures.js'
import type { Process } from '../../system/process.js'

const bodyBytesMax = 32 << 20

export interface Request {
  readonly method: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | undefined
  /** If this is undefined, any certificate is accepted. */
  readonly trust: Omit<Trust, 'serverName'> | undefined
  readonly timeoutMs: number
  /** This timeout applies only when packets may be dropped. */
  readonly connectTimeoutMs: number
  readonly redirectsMax: number
  /** Returns a host to connect to instead of the URL's host. */
  hostOf?(host: string, port: number): string | undefined
  connecting?(url: URL, at: SocketAddress): Promise<void>
}

export interface Answer extends FetchResponse {
  readonly url: URL
  readonly address: string
}

export function urlOf(text: string): URL {
  const whole = decoded(/^[a-z][a-z\d+.-]*:\/\//i.test(text) ? text : `http://${text}`)
  if (!URL.canParse(whole)) throw new Failure(`bad URL '${text}'`, 3)
  return new URL(whole)
}

export const portOf = (url: URL): number => Number(url.port) || (url.protocol === 'https:' ? 443 : 80)
export const statusLine = ({ status }: FetchResponse): string => `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}`.trimEnd()
export const basicAuthorization = (account: string): string => `Basic ${toBuffer(account).toString('base64')}`

/** Formats the headers. Their names arrive in lower case, and are capitalized as servers usually send them. */
export const headerLines = ({ headers }: FetchResponse): string[] =>
  Object.entries(headers).map(([name, value]) => `${name.replace(/\b[a-z]/g, letter => letter.toUpperCase())}: ${encoded(value)}`)

/** Applies header lines such as `Accept: text/plain` to the default headers. A line without a value removes that header. */
export function withHeaders(usual: Readonly<Record<string, string>>, lines: readonly string[]): Record<string, string> {
  const given = new Map<string, string>()
  for (const line of lines) {
    const [name = '', value = ''] = decoded(line)
      .split(/:(.*)/s)
      .map(part => part.trim())
    const before = given.get(name.toLowerCase())
    given.set(name.toLowerCase(), before ? `${before}, ${value}` : value)
  }
  return Object.fromEntries([...new Map([...Object.entries(usual), ...given])].filter(([, value]) => value !== ''))
}

/** Sends a request and follows redirects. Returns each redirect response, followed by the final response. */
export async function request(process: Process, first: URL, asked: Request): Promise<readonly [...Answer[], Answer]> {
  const answers: Answer[] = []
  for (let [url, next] = [first, asked]; ; ) {
    const answer = await requestOnce(process, url, next)
    const { location } = answer.headers
    if (![301, 302, 303, 307, 308].includes(answer.status) || location === undefined || asked.redirectsMax === 0)
      return [...answers, answer]
    if (answers.push({ ...answer, body: new Uint8Array(0) }) > asked.redirectsMax) throw systemError('redirects')
    url = new URL(location, url)
    // Credentials and an explicit Host header are sent only to the original host.
    const { authorization: _, cookie: __, host: ___, ...others } = next.headers
    if (url.host !== first.host) next = { ...next, headers: others }
    if (answer.status < 307 && next.method === 'POST') next = { ...next, method: 'GET', body: undefined }
  }
}

async function requestOnce(process: Process, url: URL, asked: Request): Promise<Answer> {
  if (url.protocol !== 'http:' && url.protocol !== 'https:') throw unsupported(`the protocol ${url.protocol.slice(0, -1)}`)
  const { network, machine } = process.host
  const { method, headers, body, trust } = asked
  const at = await addressOf(process, asked.hostOf?.(url.hostname, portOf(url)) ?? url.hostname, portOf(url))
  await asked.connecting?.(url, at)
  const account = url.username === '' ? undefined : encoded(decodeURIComponent(`${url.username}:${url.password}`))
  // A busy machine can be slow to connect through the proxy, so the limit applies only if packets may be dropped.
  const mayDrop = network.routes.hasCuts || network.wayTo('TCP', at, at.from, machine) === 'dropped'
  const response = await perform(
    process,
    fetchOnce(network, machine, {
      ...at,
      scheme: url.protocol === 'https:' ? 'https' : 'http',
      method,
      path: url.pathname + url.search,
      headers: { host: url.host, ...(account && { authorization: basicAuthorization(account) }), ...headers },
      ...(body !== undefined && { body: toBuffer(body) }),
      trust: { ...trust, serverName: url.hostname.replace(/^\[|\]$/g, '') },
      timeoutMs: asked.timeoutMs,
      ...(mayDrop && { connectTimeoutMs: asked.connectTimeoutMs }),
      bodyBytesMax
    })
  )
  if (response.body.length >= bodyBytesMax) throw unsupported(`an answer of ${bodyBytesMax >> 20} MiB or more`)
  return { ...response, url, address: at.address }
}
