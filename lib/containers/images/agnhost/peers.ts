// The agnhost servers that contact each other, to test whether pods can reach one another and which source address they see.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { getOwn, joinHostPort, setOwn, splitHostPort } from '../../../runtime/std/index.js'
import { Arguments } from '../arguments.js'
import type { Answer, Process, Running } from '../program.js'
import { answering, json, parametersOf, text } from '../web/answers.js'

const roundMs = 5_000
const roundsMax = 15
const timeoutMs = 5_000
const logLinesMax = 500
const decoder = new TextDecoder()
const encoder = new TextEncoder()

interface Meeting {
  readonly Hostname: string
  readonly Sent: Record<string, number>
  readonly Received: Record<string, number>
  readonly Errors: string[]
  readonly Log: string[]
  StillContactingPeers: boolean
}

/** Every pod of a Service sends requests to every other. `/status` reports whether this pod has exchanged requests with all of them. */
export function nettest(process: Process, args: readonly string[]): Running {
  const flags = new Arguments(args, 'port peers service namespace delay-shutdown')
  const [service, port, peers] = [flags.text('service', 'nettest'), flags.number('port', 8080), flags.number('peers', 8)]
  const { hostname: Hostname } = process.pod
  const meeting: Meeting = { Hostname, Sent: {}, Received: {}, Errors: [], Log: [], StillContactingPeers: true }
  process.run(visit(process, meeting, `${service}.${flags.text('namespace', 'default')}.svc.cluster.local`, port))
  const running = answering(process, port, ({ path, body }) => {
    switch (path.split('?', 1)[0]) {
      case '/read':
        return text(200, JSON.stringify(meeting, null, '\t'))
      case '/write':
        return written(meeting, decoder.decode(body))
      case '/status':
        return text(200, statusOf(meeting, peers))
      case '/quit':
        process.exit(0)
        return text(200, '')
      default:
        return text(404, '404 page not found\n')
    }
  })
  const delayMs = flags.number('delay-shutdown', 0) * 1000
  return delayMs <= 0
    ? running
    : { ...running, signal: signal => (signal === 'SIGTERM' ? process.run(endLater(process, delayMs)) : undefined) }
}

function* endLater(process: Process, delayMs: number): Flow<void> {
  yield* sleep('cluster', delayMs)
  process.exit(0)
}

function written(meeting: Meeting, body: string): Answer {
  const { Source = '' } = (body.startsWith('{') ? JSON.parse(body) : {}) as { Source?: string }
  if (Source === '') meeting.Errors.push(`${meeting.Hostname}: Got request with no source`)
  else setOwn(meeting.Received, Source, (getOwn(meeting.Received, Source) ?? 0) + 1)
  return json({ Hostname: meeting.Hostname })
}

function statusOf({ Sent, Received, StillContactingPeers }: Meeting, peers: number): string {
  if (Object.keys(Sent).length >= peers && Object.keys(Received).length >= peers) return 'pass'
  return StillContactingPeers ? 'running' : 'fail'
}

/** Contacts all peers. Upstream reads the Endpoints, but resolving the headless Service gives the same addresses. */
function* visit(process: Process, meeting: Meeting, name: string, port: number): Flow<void> {
  const log = (line: string): void => {
    meeting.Log.push(line)
    if (meeting.Log.length > logLinesMax) meeting.Log.shift()
  }
  for (let round = 0; round < roundsMax; round++) {
    for (const host of yield* process.resolve(name)) {
      log(`Attempting to contact http://${joinHostPort(host, port)}`)
      const body = encoder.encode(JSON.stringify({ Dest: `http://${joinHostPort(host, port)}`, Source: meeting.Hostname }))
      const answer = yield* process.fetch({ host, port, method: 'POST', path: '/write', headers: {}, body, timeoutMs })
      if (answer?.status !== 200) log(`Warning: unable to contact the endpoint "http://${joinHostPort(host, port)}"`)
      else {
        const { Hostname } = JSON.parse(decoder.decode(answer.body)) as { Hostname: string }
        setOwn(meeting.Sent, Hostname, (getOwn(meeting.Sent, Hostname) ?? 0) + 1)
      }
    }
    yield* sleep('cluster', roundMs)
  }
  meeting.StillContactingPeers = false
}

function* get(process: Process, to: string, path: string): Flow<{ readonly status: number; readonly said: string } | undefined> {
  const [host, port] = splitHostPort(to)
  const answer = yield* process.fetch({ host, port: Number(port || 80), method: 'GET', path, headers: {}, timeoutMs })
  return answer && { status: answer.status, said: decoder.decode(answer.body) }
}

/** Checks that other pods see this pod's own IP as the source address. */
export function noSnatTest(process: Process, args: readonly string[]): Running {
  const { POD_IP = '', NODE_IP = '' } = process.env
  const missing = POD_IP === '' ? 'POD_IP' : NODE_IP === '' ? 'NODE_IP' : undefined
  if (missing !== undefined) {
    process.err(`${missing} env var was not present in the environment`)
    process.exit(1)
    return {}
  }
  return answering(
    process,
    new Arguments(args, 'port').number('port', 8080),
    function* ({ path, remoteAddress, remotePort }): Flow<Answer> {
      if (path === '/whoami') return text(200, joinHostPort(remoteAddress, remotePort ?? 0))
      if (!path.startsWith('/checknosnat')) return text(404, '404 page not found\n')
      const faults: string[] = []
      for (const to of (parametersOf(path).ips ?? '').split(',')) {
        const seen = (yield* get(process, to, '/whoami'))?.said.split(':', 1)[0]
        if (seen === undefined) faults.push(`Get "http://${to}/whoami": connection refused`)
        else if (seen !== POD_IP)
          faults.push(`Returned ip "${seen}" != my Pod ip "${POD_IP}"${seen === NODE_IP ? ', == my Node ip - SNAT' : ''}`)
      }
      return faults.length === 0 ? text(200, '') : text(500, faults.join(', '))
    }
  )
}

export function noSnatTestProxy(process: Process, args: readonly string[]): Running {
  return answering(process, new Arguments(args, 'port').number('port', 31_235), function* ({ path }): Flow<Answer> {
    const { target = '', ips = '' } = parametersOf(path)
    const answer = yield* get(process, target, `/checknosnat?ips=${ips}`)
    return answer === undefined ? text(500, `error querying "http://${target}/checknosnat"`) : text(answer.status, answer.said)
  })
}
