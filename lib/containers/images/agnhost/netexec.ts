// Implements agnhost's `netexec`. Tests use this server to make a pod report its identity, dial other pods, run a command or exit.

import type { HttpRequest } from '../../../io/http/index.js'
import { fieldValues, type SocketAddress } from '../../../io/sockets/index.js'
import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { getOwn, joinHostPort, utf8Text } from '../../../runtime/std/index.js'
import { Arguments, durationMs } from '../arguments.js'
import type { Answer, Heard, Process, Running } from '../program.js'
import { json, parametersOf, redirect, text } from '../web/answers.js'
import { titleCase } from '../web/whoami.js'
import { certificateIn } from './certificate.js'

const dialTimeoutMs = 5_000
const commandTimeoutMs = 60_000
const triesMax = 1_000

export function* netexec(process: Process, args: readonly string[]): Flow<Running> {
  const flags = new Arguments(
    args,
    'http-port udp-port http-override delay-shutdown udp-listen-addresses tls-cert-file tls-private-key-file sctp-port'
  )
  const certFile = flags.text('tls-cert-file')
  const tls = certFile === '' ? undefined : yield* certificateIn(process, certFile, flags.text('tls-private-key-file'))
  const noSctp = ['', '-1'].includes(flags.text('sctp-port')) ? undefined : '--sctp-port is not supported by this stand-in'
  const fault =
    flags.unknown === undefined ? (noSctp ?? (typeof tls === 'string' ? tls : undefined)) : `Error: unknown flag: ${flags.unknown}`
  if (fault !== undefined || typeof tls === 'string') {
    process.err(fault ?? '')
    process.exit(1)
    return {}
  }
  const server: Server = { process, httpPort: flags.number('http-port', 8080), ends: false }
  const udpPort = flags.number('udp-port', 8081)
  const override = flags.text('http-override')
  const delayMs = flags.number('delay-shutdown', 0) * 1000
  process.out(`Started HTTP server on port ${server.httpPort}`)
  process.listenHttp(server.httpPort, tls)
  if (udpPort > 0) process.hear('UDP', udpPort)
  return {
    http(request) {
      const asked = override === '' ? request : { ...request, path: override }
      process.out(`GET ${asked.path}`)
      return handle(server, asked)
    },
    heard: ({ bytes, client, listener }) => answerTo(process, utf8Text(bytes).trim().toLowerCase(), client, listener.port),
    signal(signal) {
      server.ends = true
      if (signal === 'SIGTERM' || signal === 'SIGINT') exit(process, 0, delayMs)
    }
  }
}

interface Server {
  readonly process: Process
  readonly httpPort: number
  ends: boolean // True once the server has received a signal.
}

/** Handles a UDP command. An unknown command gets no response. */
function answerTo(process: Process, said: string, { address, port }: SocketAddress, ownPort: number): Heard {
  const answers: Readonly<Record<string, string>> = {
    hostname: process.pod.hostname,
    clientip: joinHostPort(address, port),
    serverport: String(ownPort)
  }
  const answer = said.startsWith('echo ') ? said.slice('echo '.length) : Object.hasOwn(answers, said) ? answers[said] : undefined
  return answer === undefined ? { bytes: new Uint8Array(0), hangsUp: 'reset' } : { bytes: new TextEncoder().encode(answer) }
}

function exit(process: Process, code: number, delayMs: number): void {
  if (delayMs <= 0) return process.exit(code)
  process.run(
    (function* (): Flow<void> {
      yield* sleep('cluster', delayMs)
      process.exit(code)
    })()
  )
}

function handle(server: Server, request: HttpRequest): Answer | Flow<Answer> {
  const { process } = server
  const parameters = parametersOf(request.path)
  switch (request.path.split('?', 1)[0]) {
    case '/':
      return text(200, `NOW: ${Math.floor(process.nowMs)}`)
    case '/hostname':
    case '/hostName':
      return text(200, process.pod.hostname)
    case '/clientip':
      return text(200, joinHostPort(request.remoteAddress, request.remotePort ?? 0))
    case '/serverport':
      return text(200, String(server.httpPort))
    case '/header':
      if (parameters.key === undefined) return text(200, JSON.stringify(headersOf(request)))
      return text(200, getOwn(request.headers, parameters.key.toLowerCase()) ?? '')
    case '/echo':
      return text(Number(parameters.code ?? 200), parameters.msg ?? '')
    case '/healthz':
      return text(200, '')
    case '/readyz':
      return server.ends ? text(503, 'shutting down') : text(200, 'ok')
    case '/redirect':
      return redirect(Number(parameters.code ?? 302), parameters.location ?? '/')
    case '/dial':
      return dial(process, parameters)
    case '/shell':
      return shell(process, parameters.shellCommand ?? parameters.cmd ?? '')
    case '/exit':
    case '/shutdown':
      exit(process, Number(parameters.code ?? 0), durationMs(parameters.wait ?? '0') ?? 0)
      return text(200, '')
    case '/upload':
      return upload(process, request)
    default:
      return text(404, '404 page not found\n')
  }
}

function* dial(
  process: Process,
  { host = '', port = '', request = '', protocol = 'http', tries = '1' }: Partial<Record<string, string>>
): Flow<Answer> {
  const count = Number(tries)
  if (!Number.isInteger(count) || count > triesMax) return text(400, `tries parameter is invalid. ${tries}\n`)
  if (request === '') return text(400, 'request parameter not specified. <nil>\n')
  const kind = protocol.toLowerCase()
  if (kind !== 'http' && kind !== 'udp') return text(400, `unsupported protocol. ${protocol}\n`)
  if ((yield* process.resolve(host)).length === 0) return text(400, `host and/or port param are invalid. lookup ${host}: no such host\n`)
  const responses: string[] = []
  const errors: string[] = []
  for (let i = 0; i < count; i++) {
    const said =
      kind === 'http' ? yield* get(process, host, Number(port), `/${request}`) : yield* sendDatagram(process, host, port, request)
    if (said === undefined) errors.push(`dial ${kind === 'http' ? 'tcp' : 'udp'} ${joinHostPort(host, port)}: no answer`)
    else responses.push(said)
  }
  return text(200, JSON.stringify({ ...(responses.length > 0 && { responses }), ...(errors.length > 0 && { errors }) }))
}

function* get(process: Process, host: string, port: number, path: string): Flow<string | undefined> {
  const answer = yield* process.fetch({ host, port, method: 'GET', path, headers: {}, timeoutMs: dialTimeoutMs })
  return answer === undefined ? undefined : utf8Text(answer.body)
}

function* sendDatagram(process: Process, host: string, port: string, request: string): Flow<string | undefined> {
  const answer = yield* process.exchange({ transport: 'UDP', host, port: Number(port) }, new TextEncoder().encode(request))
  return answer && utf8Text(answer)
}

/** Returns the headers in Go's format, with canonical names and a list of values for each. */
const headersOf = (request: HttpRequest): Record<string, readonly string[]> =>
  Object.fromEntries(Object.keys(request.headers).map(name => [titleCase(name), fieldValues(request, name)]))

/** Saves the `file` field of a multipart form as an executable file. */
function* upload(process: Process, { headers, body }: HttpRequest): Flow<Answer> {
  const boundary = /boundary="?([^";]+)/.exec(headers['content-type'] ?? '')?.[1]
  // Each character represents one byte.
  const whole = boundary === undefined ? '' : [...body].map(byte => String.fromCharCode(byte)).join('')
  const part = whole.split(`--${boundary}`).find(each => /name="file"/.test(each.split('\r\n\r\n', 1)[0] ?? ''))
  if (part === undefined) return json({ error: 'Unable to upload file.' })
  const content = part.slice(part.indexOf('\r\n\r\n') + 4, -2)
  const path = `/uploads/upload${Math.floor(process.nowMs)}`
  const fault = yield* process.write(
    path,
    Uint8Array.from(content, char => char.charCodeAt(0)),
    0o700
  )
  return json(fault === undefined ? { output: path } : { error: 'Unable to open file for write' })
}

function* shell(process: Process, command: string): Flow<Answer> {
  const result = yield* process.exec(['/bin/sh', '-c', command], commandTimeoutMs)
  if (!result.ok) return json({ error: result.error.detail })
  const { code, stdout, stderr } = result.value
  const output = utf8Text(stdout) + utf8Text(stderr)
  return text(200, JSON.stringify({ ...(output !== '' && { output }), ...(code !== 0 && { error: `exit status ${code}` }) }))
}
