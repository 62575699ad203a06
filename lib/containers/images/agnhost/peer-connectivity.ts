// The agnhost servers that contact each other, to test whether pods can reach one another and which source address they
// see.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { getOwn, joinHostPort, setOwn, splitHostPort } from '../../../runtime/std/index.js'
import { GoFlags } from '../go-flags.js'
import type { ProgramContext, ProgramHandlers, ProgramResponse } from '../stand-in-program-interface.js'
import { jsonResponse, parseQuery, serveHttp, textResponse } from '../web/http-server.js'

const roundMs = 5_000
const roundsMax = 15
const timeoutMs = 5_000
const logLinesMax = 500
const decoder = new TextDecoder()
const encoder = new TextEncoder()

interface NettestState {
  readonly Hostname: string
  readonly Sent: Record<string, number>
  readonly Received: Record<string, number>
  readonly Errors: string[]
  readonly Log: string[]
  StillContactingPeers: boolean
}

/**
 * Every pod of a Service sends requests to every other. `/status` reports whether this pod has exchanged requests with
 * all of them.
 */
export function nettest(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  const flags = new GoFlags(args, 'port peers service namespace delay-shutdown')
  const [service, port, peers] = [
    flags.text('service', 'nettest'),
    flags.number('port', 8080),
    flags.number('peers', 8)
  ]
  const { hostname: Hostname } = process.pod
  const state: NettestState = { Hostname, Sent: {}, Received: {}, Errors: [], Log: [], StillContactingPeers: true }
  process.run(contactPeers(process, state, `${service}.${flags.text('namespace', 'default')}.svc.cluster.local`, port))
  const running = serveHttp(process, port, ({ path, body }) => {
    switch (path.split('?', 1)[0]) {
      case '/read':
        return textResponse(200, JSON.stringify(state, null, '\t'))
      case '/write':
        return handleWrite(state, decoder.decode(body))
      case '/status':
        return textResponse(200, statusOf(state, peers))
      case '/quit':
        process.exit(0)
        return textResponse(200, '')
      default:
        return textResponse(404, '404 page not found\n')
    }
  })
  const delayMs = flags.number('delay-shutdown', 0) * 1000
  return delayMs <= 0
    ? running
    : { ...running, signal: signal => (signal === 'SIGTERM' ? process.run(exitAfter(process, delayMs)) : undefined) }
}

function* exitAfter(process: ProgramContext, delayMs: number): Flow<void> {
  yield* sleep('cluster', delayMs)
  process.exit(0)
}

function handleWrite(state: NettestState, body: string): ProgramResponse {
  const { Source = '' } = (body.startsWith('{') ? JSON.parse(body) : {}) as { Source?: string }
  if (Source === '') state.Errors.push(`${state.Hostname}: Got request with no source`)
  else setOwn(state.Received, Source, (getOwn(state.Received, Source) ?? 0) + 1)
  return jsonResponse({ Hostname: state.Hostname })
}

function statusOf({ Sent, Received, StillContactingPeers }: NettestState, peers: number): string {
  if (Object.keys(Sent).length >= peers && Object.keys(Received).length >= peers) return 'pass'
  return StillContactingPeers ? 'running' : 'fail'
}

/** Contacts all peers. Upstream reads the Endpoints, but resolving the headless Service gives the same addresses. */
function* contactPeers(process: ProgramContext, state: NettestState, name: string, port: number): Flow<void> {
  const log = (line: string): void => {
    state.Log.push(line)
    if (state.Log.length > logLinesMax) state.Log.shift()
  }
  for (let round = 0; round < roundsMax; round++) {
    for (const host of yield* process.resolve(name)) {
      log(`Attempting to contact http://${joinHostPort(host, port)}`)
      const body = encoder.encode(
        JSON.stringify({ Dest: `http://${joinHostPort(host, port)}`, Source: state.Hostname })
      )
      const response = yield* process.fetch({
        host,
        port,
        method: 'POST',
        path: '/write',
        headers: {},
        body,
        timeoutMs
      })
      if (response?.status !== 200) log(`Warning: unable to contact the endpoint "http://${joinHostPort(host, port)}"`)
      else {
        const { Hostname } = JSON.parse(decoder.decode(response.body)) as { Hostname: string }
        setOwn(state.Sent, Hostname, (getOwn(state.Sent, Hostname) ?? 0) + 1)
      }
    }
    yield* sleep('cluster', roundMs)
  }
  state.StillContactingPeers = false
}

function* get(
  process: ProgramContext,
  to: string,
  path: string
): Flow<{ readonly status: number; readonly body: string } | undefined> {
  const [host, port] = splitHostPort(to)
  const response = yield* process.fetch({ host, port: Number(port || 80), method: 'GET', path, headers: {}, timeoutMs })
  return response && { status: response.status, body: decoder.decode(response.body) }
}

/** Checks that other pods see this pod's own IP as the source address. */
export function noSnatTest(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  const { POD_IP = '', NODE_IP = '' } = process.env
  const missing = POD_IP === '' ? 'POD_IP' : NODE_IP === '' ? 'NODE_IP' : undefined
  if (missing !== undefined) {
    process.err(`${missing} env var was not present in the environment`)
    process.exit(1)
    return {}
  }
  return serveHttp(
    process,
    new GoFlags(args, 'port').number('port', 8080),
    function* ({ path, remoteAddress, remotePort }): Flow<ProgramResponse> {
      if (path === '/whoami') return textResponse(200, joinHostPort(remoteAddress, remotePort ?? 0))
      if (!path.startsWith('/checknosnat')) return textResponse(404, '404 page not found\n')
      const errors: string[] = []
      for (const to of (parseQuery(path).ips ?? '').split(',')) {
        const observedIp = (yield* get(process, to, '/whoami'))?.body.split(':', 1)[0]
        if (observedIp === undefined) errors.push(`Get "http://${to}/whoami": connection refused`)
        else if (observedIp !== POD_IP)
          errors.push(
            `Returned ip "${observedIp}" != my Pod ip "${POD_IP}"${observedIp === NODE_IP ? ', == my Node ip - SNAT' : ''}`
          )
      }
      return errors.length === 0 ? textResponse(200, '') : textResponse(500, errors.join(', '))
    }
  )
}

export function noSnatTestProxy(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  return serveHttp(
    process,
    new GoFlags(args, 'port').number('port', 31_235),
    function* ({ path }): Flow<ProgramResponse> {
      const { target = '', ips = '' } = parseQuery(path)
      const response = yield* get(process, target, `/checknosnat?ips=${ips}`)
      return response === undefined
        ? textResponse(500, `error querying "http://${target}/checknosnat"`)
        : textResponse(response.status, response.body)
    }
  )
}
