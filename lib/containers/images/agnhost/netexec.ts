// Implements agnhost's `netexec`. Tests use this server to make a pod report its identity, dial other pods, run a
// command or exit.

import type { HttpRequest } from '../../../io/http/index.js'
import { fieldValues, type SocketAddress } from '../../../io/sockets/index.js'
import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { decodeUtf8, getOwn, joinHostPort } from '../../../runtime/std/index.js'
import { durationMs, GoFlags } from '../go-flags.js'
import type { ProgramContext, ProgramHandlers, ProgramResponse, SocketReply } from '../stand-in-program-interface.js'
import { jsonResponse, parseQuery, redirect, textResponse } from '../web/http-server.js'
import { titleCase } from '../web/whoami.js'
import { loadCertificate } from './certificate.js'

const dialTimeoutMs = 5_000
const commandTimeoutMs = 60_000
const triesMax = 1_000

export function* netexec(process: ProgramContext, args: readonly string[]): Flow<ProgramHandlers> {
  const flags = new GoFlags(
    args,
    'http-port udp-port http-override delay-shutdown udp-listen-addresses tls-cert-file tls-private-key-file sctp-port'
  )
  const certFile = flags.text('tls-cert-file')
  const tls =
    certFile === '' ? undefined : yield* loadCertificate(process, certFile, flags.text('tls-private-key-file'))
  const noSctp = ['', '-1'].includes(flags.text('sctp-port'))
    ? undefined
    : '--sctp-port is not supported by this stand-in'
  const error =
    flags.unknown === undefined
      ? (noSctp ?? (typeof tls === 'string' ? tls : undefined))
      : `Error: unknown flag: ${flags.unknown}`
  if (error !== undefined || typeof tls === 'string') {
    process.err(error ?? '')
    process.exit(1)
    return {}
  }
  const server: Server = { process, httpPort: flags.number('http-port', 8080), isShuttingDown: false }
  const udpPort = flags.number('udp-port', 8081)
  const override = flags.text('http-override')
  const delayMs = flags.number('delay-shutdown', 0) * 1000
  process.out(`Started HTTP server on port ${server.httpPort}`)
  process.listenHttp(server.httpPort, tls)
  if (udpPort > 0) process.listenSocket('UDP', udpPort)
  return {
    http(request) {
      const effectiveRequest = override === '' ? request : { ...request, path: override }
      process.out(`GET ${effectiveRequest.path}`)
      return handle(server, effectiveRequest)
    },
    onData: ({ bytes, client, listener }) =>
      handleUdpCommand(process, decodeUtf8(bytes).trim().toLowerCase(), client, listener.port),
    signal(signal) {
      server.isShuttingDown = true
      if (signal === 'SIGTERM' || signal === 'SIGINT') exit(process, 0, delayMs)
    }
  }
}

interface Server {
  readonly process: ProgramContext
  readonly httpPort: number
  isShuttingDown: boolean // True once the server has received a signal.
}

/** Handles a UDP command. An unknown command gets no response. */
function handleUdpCommand(
  process: ProgramContext,
  command: string,
  { address, port }: SocketAddress,
  ownPort: number
): SocketReply {
  const responses: Readonly<Record<string, string>> = {
    hostname: process.pod.hostname,
    clientip: joinHostPort(address, port),
    serverport: String(ownPort)
  }
  const response = command.startsWith('echo ')
    ? command.slice('echo '.length)
    : Object.hasOwn(responses, command)
      ? responses[command]
      : undefined
  return response === undefined
    ? { bytes: new Uint8Array(0), hangsUp: 'reset' }
    : { bytes: new TextEncoder().encode(response) }
}

function exit(process: ProgramContext, code: number, delayMs: number): void {
  if (delayMs <= 0) return process.exit(code)
  process.run(
    (function* (): Flow<void> {
      yield* sleep('cluster', delayMs)
      process.exit(code)
    })()
  )
}

function handle(server: Server, request: HttpRequest): ProgramResponse | Flow<ProgramResponse> {
  const { process } = server
  const parameters = parseQuery(request.path)
  switch (request.path.split('?', 1)[0]) {
    case '/':
      return textResponse(200, `NOW: ${Math.floor(process.nowMs)}`)
    case '/hostname':
    case '/hostName':
      return textResponse(200, process.pod.hostname)
    case '/clientip':
      return textResponse(200, joinHostPort(request.remoteAddress, request.remotePort ?? 0))
    case '/serverport':
      return textResponse(200, String(server.httpPort))
    case '/header':
      if (parameters.key === undefined) return textResponse(200, JSON.stringify(headersOf(request)))
      return textResponse(200, getOwn(request.headers, parameters.key.toLowerCase()) ?? '')
    case '/echo':
      return textResponse(Number(parameters.code ?? 200), parameters.msg ?? '')
    case '/healthz':
      return textResponse(200, '')
    case '/readyz':
      return server.isShuttingDown ? textResponse(503, 'shutting down') : textResponse(200, 'ok')
    case '/redirect':
      return redirect(Number(parameters.code ?? 302), parameters.location ?? '/')
    case '/dial':
      return dial(process, parameters)
    case '/shell':
      return shell(process, parameters.shellCommand ?? parameters.cmd ?? '')
    case '/exit':
    case '/shutdown':
      exit(process, Number(parameters.code ?? 0), durationMs(parameters.wait ?? '0') ?? 0)
      return textResponse(200, '')
    case '/upload':
      return upload(process, request)
    default:
      return textResponse(404, '404 page not found\n')
  }
}

function* dial(
  process: ProgramContext,
  { host = '', port = '', request = '', protocol = 'http', tries = '1' }: Partial<Record<string, string>>
): Flow<ProgramResponse> {
  const count = Number(tries)
  if (!Number.isInteger(count) || count > triesMax) return textResponse(400, `tries parameter is invalid. ${tries}\n`)
  if (request === '') return textResponse(400, 'request parameter not specified. <nil>\n')
  const kind = protocol.toLowerCase()
  if (kind !== 'http' && kind !== 'udp') return textResponse(400, `unsupported protocol. ${protocol}\n`)
  if ((yield* process.resolve(host)).length === 0)
    return textResponse(400, `host and/or port param are invalid. lookup ${host}: no such host\n`)
  const responses: string[] = []
  const errors: string[] = []
  for (let i = 0; i < count; i++) {
    const response =
      kind === 'http'
        ? yield* get(process, host, Number(port), `/${request}`)
        : yield* sendDatagram(process, host, port, request)
    if (response === undefined)
      errors.push(`dial ${kind === 'http' ? 'tcp' : 'udp'} ${joinHostPort(host, port)}: no answer`)
    else responses.push(response)
  }
  return textResponse(
    200,
    JSON.stringify({ ...(responses.length > 0 && { responses }), ...(errors.length > 0 && { errors }) })
  )
}

function* get(process: ProgramContext, host: string, port: number, path: string): Flow<string | undefined> {
  const response = yield* process.fetch({ host, port, method: 'GET', path, headers: {}, timeoutMs: dialTimeoutMs })
  return response === undefined ? undefined : decodeUtf8(response.body)
}

function* sendDatagram(process: ProgramContext, host: string, port: string, request: string): Flow<string | undefined> {
  const response = yield* process.exchange(
    { transport: 'UDP', host, port: Number(port) },
    new TextEncoder().encode(request)
  )
  return response && decodeUtf8(response)
}

/** Returns the headers in Go's format, with canonical names and a list of values for each. */
const headersOf = (request: HttpRequest): Record<string, readonly string[]> =>
  Object.fromEntries(Object.keys(request.headers).map(name => [titleCase(name), fieldValues(request, name)]))

/** Saves the `file` field of a multipart form as an executable file. */
function* upload(process: ProgramContext, { headers, body }: HttpRequest): Flow<ProgramResponse> {
  const boundary = /boundary="?([^";]+)/.exec(headers['content-type'] ?? '')?.[1]
  // Each character represents one byte.
  const bodyText = boundary === undefined ? '' : [...body].map(byte => String.fromCharCode(byte)).join('')
  const part = bodyText.split(`--${boundary}`).find(each => /name="file"/.test(each.split('\r\n\r\n', 1)[0] ?? ''))
  if (part === undefined) return jsonResponse({ error: 'Unable to upload file.' })
  const content = part.slice(part.indexOf('\r\n\r\n') + 4, -2)
  const path = `/uploads/upload${Math.floor(process.nowMs)}`
  const error = yield* process.write(
    path,
    Uint8Array.from(content, char => char.charCodeAt(0)),
    0o700
  )
  return jsonResponse(error === undefined ? { output: path } : { error: 'Unable to open file for write' })
}

function* shell(process: ProgramContext, command: string): Flow<ProgramResponse> {
  const result = yield* process.exec(['/bin/sh', '-c', command], commandTimeoutMs)
  if (!result.ok) return jsonResponse({ error: result.error.detail })
  const { code, stdout, stderr } = result.value
  const output = decodeUtf8(stdout) + decodeUtf8(stderr)
  return textResponse(
    200,
    JSON.stringify({ ...(output !== '' && { output }), ...(code !== 0 && { error: `exit status ${code}` }) })
  )
}
