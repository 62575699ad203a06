// Implements curl(1) for HTTP/1.1, with curl's exit codes. It has no progress meter.

import { baseName, expandEscapes, fromBuffer, fromByteString } from '../../system/byte-strings.js'
import { errorCodeOf, ProgramError, strerror, unsupported, withErrorContext } from '../../system/errors.js'
import { type ParsedOptions, parseOptions } from '../../system/getopt-parser.js'
import { readFile } from '../../system/input-readers.js'
import type { Process, Program } from '../../system/process.js'
import { dirName, makeDirectories } from '../files/file-operations.js'
import {
  basicAuthorization,
  type HttpClientRequest,
  type HttpClientResponse,
  headerLines,
  parseUrl,
  portOf,
  request,
  statusLine,
  withHeaders
} from './http.js'

// The options on the last line are accepted and ignored, because they make no difference here.
const optionSpec =
  's|silent S|show-error f|fail fail-with-body L|location i|include I|head v|verbose k|insecure G|get O|remote-name create-dirs ' +
  'X|request= H|header= d|data|data-ascii= data-raw= data-binary= data-urlencode= json= T|upload-file= o|output= D|dump-header= ' +
  'u|user= A|user-agent= e|referer= b|cookie= w|write-out= m|max-time= connect-timeout= max-redirs= url= resolve= interface= ' +
  'cacert= E|cert= key= retry= retry-delay= retry-max-time= retry-connrefused retry-all-errors V|version ' +
  'q|disable g|globoff N|no-buffer 4|ipv4 compressed http1.1 no-keepalive no-progress-meter tcp-nodelay noproxy= tlsv1.2'

const timeoutDefaultMs = 300_000
/**
 * Behind a Service, a slow connection cannot be distinguished from a slow response. Without `--max-time`,
 * `--connect-timeout` therefore limits the whole request, but to no less than this.
 */
const responseTimeoutMsMin = 15_000
const delayMsMax = 600_000
const transientStatuses = [408, 429, 500, 502, 503, 504]

interface TransferResult {
  readonly responses: readonly HttpClientResponse[]
  readonly code: number
  readonly message: string
}

export const curl: Program = async (process, args) => {
  const options = parseOptions(args, optionSpec)
  if (options.has('V')) return process.print("curl 8.14.1 (kabuki's simulated shell)\nProtocols: http https\n")
  const addresses = [...options.values('url'), ...options.operands]
  if (addresses.length === 0) throw new ProgramError('no URL specified', 2)
  const interfaceName = options.value('interface')
  if (interfaceName !== undefined && ![process.host.run.podIp ?? '127.0.0.1', 'eth0'].includes(interfaceName))
    throw new ProgramError(`(45) Could not bind to '${interfaceName}'`, 45)
  const data = await dataOf(process, options)
  const httpRequest = await requestOf(process, options, options.has('G') ? undefined : data)
  let code = 0
  for (const [at, address] of addresses.entries()) {
    if (!options.has('g') && /\{.*,.*\}|\[\w+-\w+\]/.test(address)) throw unsupported('a list or range in a URL')
    const url = parseUrl(
      options.has('G') && data !== undefined ? `${address}${address.includes('?') ? '&' : '?'}${data}` : address
    )
    const startedMs = performance.now()
    const outcome = await withRetries(process, options, () => attempt(process, options, url, httpRequest))
    await writeResponse(
      process,
      options,
      outcome,
      options.values('o')[at] ?? (options.has('O') ? baseName(url.pathname) : '-')
    )
    if (outcome.code !== 0 && (!options.has('s') || options.has('S')))
      await process.printError(`(${outcome.code}) ${outcome.message}`)
    await process.print(formatWriteOut(options.value('w') ?? '', url, outcome, performance.now() - startedMs))
    code = outcome.code
  }
  return code
}

async function dataOf(process: Process, options: ParsedOptions): Promise<string | undefined> {
  const parts: string[] = []
  for (const [name, value] of options.entries) {
    if (name === 'T') return readFile(process, value, 26)
    if (name === 'data-urlencode') {
      const [, key = '', sign, rest = value] = /^([^=@]*)([=@])(.*)$/s.exec(value) ?? []
      const text = sign === '@' ? await readFile(process, rest, 26) : rest
      const escaped = text.replace(/[^\w.~-]/g, char =>
        char === ' ' ? '+' : `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`
      )
      parts.push(key === '' ? escaped : `${key}=${escaped}`)
    } else if (['d', 'data-raw', 'data-binary', 'json'].includes(name)) {
      const isFile = value.startsWith('@') && name !== 'data-raw'
      const text = isFile ? await readFile(process, value.slice(1), 26) : value
      parts.push(isFile && name === 'd' ? text.replace(/[\r\n]/g, '') : text)
    }
  }
  return parts.length === 0 ? undefined : parts.join('&')
}

async function requestOf(
  process: Process,
  options: ParsedOptions,
  body: string | undefined
): Promise<HttpClientRequest> {
  const pem = async (name: string | undefined, code: number) =>
    name && fromByteString(await readFile(process, name, code))
  const [certPem, credentials, json] = [
    await pem(options.value('E'), 58),
    options.value('u'),
    options.has('json') ? 'application/json' : undefined
  ]
  if (options.value('b')?.includes('=') === false) throw unsupported('a file of cookies')
  const defaultHeaders = {
    ...{
      'user-agent': options.value('A') ?? 'curl/8.14.1',
      accept: json ?? '*/*',
      referer: options.value('e') ?? '',
      cookie: options.value('b') ?? ''
    },
    authorization: credentials === undefined ? '' : basicAuthorization(credentials),
    'content-type': body === undefined || options.has('T') ? '' : (json ?? 'application/x-www-form-urlencoded')
  }
  const connectTimeoutMs = (options.number('connect-timeout') ?? 0) * 1000 || timeoutDefaultMs
  return {
    method:
      options.value('X') ??
      (options.has('I') ? 'HEAD' : options.has('T') ? 'PUT' : body === undefined ? 'GET' : 'POST'),
    headers: withHeaders(defaultHeaders, options.values('H')),
    body,
    trust: {
      ...(!options.has('k') && {
        caPem: (await pem(options.value('cacert') ?? process.env.get('CURL_CA_BUNDLE'), 77)) ?? ''
      }),
      ...(certPem && { client: { certPem, keyPem: (await pem(options.value('key'), 58)) ?? certPem } })
    },
    timeoutMs: (options.number('m') ?? 0) * 1000 || Math.max(connectTimeoutMs, responseTimeoutMsMin),
    connectTimeoutMs,
    redirectsMax: options.has('L') ? (options.number('max-redirs') ?? 50) : 0,
    hostOf: (host, port) =>
      options
        .values('resolve')
        .find(entry => entry.startsWith(`${host}:${port}:`))
        ?.slice(`${host}:${port}:`.length)
  }
}

async function attempt(
  process: Process,
  options: ParsedOptions,
  url: URL,
  httpRequest: HttpClientRequest
): Promise<TransferResult> {
  const onConnecting = (to: URL): Promise<void> => {
    const lines = [
      `${httpRequest.method} ${to.pathname}${to.search} HTTP/1.1`,
      ...headerLines({ status: 0, body: new Uint8Array(0), headers: { host: to.host, ...httpRequest.headers } })
    ]
    return process.warn(
      options.has('v')
        ? `*   Trying ${to.hostname}:${portOf(to)}...\n${[...lines, ''].map(line => `> ${line}\r\n`).join('')}`
        : ''
    )
  }
  try {
    const responses = await request(process, url, { ...httpRequest, connecting: onConnecting })
    const { status = 0 } = responses.at(-1) ?? {}
    const code = status >= 400 && options.has('f', 'fail-with-body') ? 22 : 0
    return { responses, code, message: `The requested URL returned error: ${status}` }
  } catch (error) {
    const reason = strerror(error)
    const errorsByCode: Readonly<Record<string, readonly [number, string]>> = {
      ENOTFOUND: [6, `Could not resolve host: ${url.hostname}`],
      EAI_AGAIN: [6, `Could not resolve host: ${url.hostname}`],
      ETIMEDOUT: [28, 'Connection timed out'],
      EPROTO: [35, 'TLS connect error: wrong version number'],
      ECONNRESET: /hang up/.test((error as Error).message)
        ? [52, 'Empty reply from server']
        : [56, `Recv failure: ${reason}`],
      redirects: [47, `Maximum (${httpRequest.redirectsMax}) redirects followed`],
      untrusted: [60, `SSL certificate problem: ${(error as Error).message}`]
    }
    const refused = [
      7,
      `Failed to connect to ${url.hostname} port ${portOf(url)}: Could not connect to server`
    ] as const
    const [code, message] =
      errorsByCode[errorCodeOf(error) ?? ''] ??
      (/^E(CONNREFUSED|HOSTUNREACH|NETUNREACH|INVAL)$/.test(errorCodeOf(error) ?? '') ? refused : [56, reason])
    return { responses: [], code, message }
  }
}

async function withRetries(
  process: Process,
  options: ParsedOptions,
  transfer: () => Promise<TransferResult>
): Promise<TransferResult> {
  const deadlineMs =
    process.host.clusterMs() + ((options.number('retry-max-time') ?? 0) * 1000 || Number.POSITIVE_INFINITY)
  for (let tries = 0; ; tries++) {
    const outcome = await transfer()
    const { code, responses } = outcome
    const isTransient =
      [6, 28].includes(code) ||
      transientStatuses.includes(responses.at(-1)?.status ?? 0) ||
      (code === 7 && options.has('retry-connrefused'))
    const shouldRetry = isTransient || (code !== 0 && options.has('retry-all-errors'))
    if (!shouldRetry || tries >= (options.number('retry') ?? 0) || process.host.clusterMs() >= deadlineMs)
      return outcome
    await process.sleep((options.number('retry-delay') ?? 0) * 1000 || Math.min(1000 * 2 ** tries, delayMsMax))
  }
}

async function writeResponse(
  process: Process,
  options: ParsedOptions,
  { responses, code }: TransferResult,
  file: string
): Promise<void> {
  const last = responses.at(-1)
  if (last === undefined) return
  const heads = responses
    .flatMap(response => [statusLine(response), ...headerLines(response), ''])
    .map(line => `${line}\r\n`)
  const write = async (name: string, text: string): Promise<void> => {
    if (name === '-') return process.print(text)
    if (options.has('create-dirs'))
      await withErrorContext('(23) Failed to create the directories', makeDirectories(process, dirName(name)), 23)
    await withErrorContext(
      `(23) Failed to open the file ${name}`,
      process.withFile(name, 'write', stream => process.write(stream, text)),
      23
    )
  }
  if (options.has('v')) await process.warn(heads.map(line => `< ${line}`).join(''))
  for (const name of options.values('D')) await write(name, heads.join(''))
  const isFailed = code !== 0 && !options.has('fail-with-body')
  if (!isFailed || options.has('i', 'I'))
    await write(
      file,
      (options.has('i', 'I') ? heads.join('') : '') + (isFailed || options.has('I') ? '' : fromBuffer(last.body))
    )
}

function formatWriteOut(format: string, url: URL, { responses, code }: TransferResult, elapsedMs: number): string {
  const last = responses.at(-1)
  const status = String(last?.status ?? 0).padStart(3, '0')
  const location = last?.headers.location
  const variables: Readonly<Record<string, string | number>> = {
    ...{
      http_code: status,
      response_code: status,
      exitcode: code,
      time_total: (elapsedMs / 1000).toFixed(6),
      size_download: last?.body.length ?? 0
    },
    ...{
      url_effective: (last?.url ?? url).href,
      content_type: last?.headers['content-type'] ?? '',
      remote_ip: last?.address ?? ''
    },
    ...{
      num_redirects: Math.max(0, responses.length - 1),
      redirect_url: location === undefined ? '' : new URL(location, last?.url).href
    }
  }
  return expandEscapes(format, 'echo').replace(/%\{(\w+)\}/g, (all, name: string) => {
    if (!Object.hasOwn(variables, name)) throw unsupported(`the variable ${all}`)
    return String(variables[name])
  })
}
