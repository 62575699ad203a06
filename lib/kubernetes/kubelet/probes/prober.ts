// Flows that perform one probe or lifecycle hook, either through the node's sockets or by running a command in the
// container.

import { ask, delay, type Flow, type Outcome, sleep } from '../../../runtime/actor/index.js'
import { decodeUtf8 } from '../../../runtime/std/index.js'
import { needsListener } from '../../container-environment/index.js'
import type { Container, LifecycleHandler, Pod, Probe } from '../../kinds/index.js'
import type { IntOrString } from '../../object/index.js'
import type { ExecResult } from '../container-runtime-interface.js'
import { formatGoDuration } from '../crash-back-off.js'
import { injectedFaultNotice } from '../pod-faults.js'
import type { PodHost } from '../pod-worker-dependencies.js'
import { probeGrpc } from './grpc.js'
import { formatDialError, type HandlerOutcome, replyGraceMs } from './handler-outcome.js'
import { formatHttpTimeout, probeHttp } from './http.js'
import type { ProbeKind } from './probe-state.js'
import { simulatedOutcome } from './simulated.js'

export interface HandlerTarget {
  readonly pod: Pod
  readonly container: Container
  readonly id: string // The ID of the container run.
  readonly podIp: string
}

const outputCharsMax = 10 << 10
const notFoundCode = 127
const unavailableCode = 503
const mockTimeoutMsMax = 1_000
const success: HandlerOutcome = { result: 'success', output: '' }

export function* runProbe(host: PodHost, target: HandlerTarget, kind: ProbeKind, probe: Probe): Flow<HandlerOutcome> {
  if (host.faults.failsProbe(target.pod, target.container, kind))
    return { result: 'failure', output: injectedFaultNotice }
  const timeoutMs = (probe.timeoutSeconds ?? 1) * 1000
  // The kernel accepts connections for a paused process, so its TCP probes pass.
  const isUnresponsive = (): boolean =>
    probe.tcpSocket === undefined && host.faults.pauses(target.pod, target.container)
  const timedOut = isUnresponsive() ? undefined : yield* waitInQueue(host, target, probe, timeoutMs)
  if (timedOut !== undefined) return timedOut
  if (hasSimulatedProbes(host, target.container)) {
    if (isUnresponsive()) yield* sleep('monotonic', timeoutMs)
    if (isUnresponsive())
      return { result: 'failure', output: `timed out after ${formatGoDuration(timeoutMs)}: ${injectedFaultNotice}` }
    const response = host.runtime.runsMocks ? yield* callMock(host, target, probe, timeoutMs, 'probe') : undefined
    // Any other failure may only mean that the mock lacks this path, port or protocol.
    if (response?.statusCode === unavailableCode) return response
    const failure = kind !== 'liveness' || needsListener(probe) ? modelledFailure(host, target, probe) : undefined
    return failure ?? simulatedOutcome(target.pod, target.container.name, kind)
  }
  if (probe.grpc === undefined) return yield* runHandler(host, target, probe, timeoutMs, 'probe')
  const { port, service = '' } = probe.grpc
  return yield* probeGrpc(host, { address: target.podIp, port, service, timeoutMs })
}

/** A probe of a port waits behind the container's calls. Returns the failure if it times out there. */
function* waitInQueue(
  { runtime: { cpu } }: PodHost,
  { container, id, podIp }: HandlerTarget,
  { httpGet, tcpSocket, grpc }: Probe,
  timeoutMs: number
): Flow<HandlerOutcome | undefined> {
  const socket = httpGet ?? tcpSocket ?? grpc
  if (cpu === undefined || socket === undefined) return undefined
  const { overload } = yield* cpu.awaitTurn(id, timeoutMs, tcpSocket !== undefined)
  if (overload === undefined) return undefined
  const port = Number(portNumber(container, socket.port))
  const failure = { result: 'failure', overload } as const
  if (httpGet !== undefined) return { ...failure, output: formatHttpTimeout(httpGet, podIp, port) }
  if (tcpSocket !== undefined) return { ...failure, output: formatDialError('timeout', '', podIp, port) }
  return { ...failure, output: `timeout: health rpc did not complete within ${formatGoDuration(timeoutMs)}` }
}

function modelledFailure(
  { runtime: { model } }: PodHost,
  { container, id, podIp }: HandlerTarget,
  probe: Probe
): HandlerOutcome | undefined {
  if (model === undefined) return undefined
  const socket = probe.httpGet ?? probe.tcpSocket ?? probe.grpc
  const port = socket && portNumber(container, socket.port)
  if (typeof port === 'string') return { result: 'error', output: port }
  if (model.isListening(id)) return undefined
  return {
    result: 'failure',
    output: port === undefined ? 'the program does not listen' : formatDialError('ECONNREFUSED', '', podIp, port)
  }
}

export function* runHandler(
  host: PodHost,
  target: HandlerTarget,
  handler: LifecycleHandler,
  timeoutMs: number,
  purpose: 'probe' | 'lifecycle'
): Flow<HandlerOutcome> {
  if (handler.sleep !== undefined) {
    yield* delay(handler.sleep.seconds * 1000)
    return success
  }
  if (host.runtime.model !== undefined) yield* delay(host.runtime.model.hookMs(handler))
  if (host.runtime.runsMocks) yield* callMock(host, target, handler, timeoutMs, purpose)
  // A simulated container has no process that could run the handler.
  if (hasSimulatedProbes(host, target.container)) return success
  if (handler.exec !== undefined) return yield* exec(host, target, handler.exec.command ?? [], timeoutMs)
  const socket = handler.httpGet ?? handler.tcpSocket
  if (socket === undefined)
    return { result: 'error', output: `missing probe handler for ${target.pod.metadata.name}:${target.container.name}` }
  const port = portNumber(target.container, socket.port)
  if (typeof port === 'string') return { result: 'error', output: port }
  const endpoint = {
    address: socket.host === undefined || socket.host === '' ? target.podIp : socket.host,
    port,
    timeoutMs
  }
  if (handler.httpGet === undefined) return yield* tcp(host, endpoint)
  const isPaused = endpoint.address === target.podIp && host.faults.pauses(target.pod, target.container)
  return yield* probeHttp(host, handler.httpGet, { ...endpoint, isPaused }, purpose)
}

export const isSimulated = ({ runtime }: PodHost, { image = '' }: Container): boolean =>
  runtime.standInFor(image)?.simulated === true

export const hasSimulatedProbes = (host: PodHost, container: Container): boolean =>
  host.runtime.runsMocks || isSimulated(host, container)

/** Sends a mock the HTTP request of a probe or hook, if there is one. */
function* callMock(
  host: PodHost,
  { container, podIp }: HandlerTarget,
  { httpGet }: LifecycleHandler,
  timeoutMs: number,
  purpose: 'probe' | 'lifecycle'
): Flow<HandlerOutcome | undefined> {
  if (httpGet === undefined || isSimulated(host, container)) return undefined
  const port = portNumber(container, httpGet.port)
  if (typeof port === 'string') return undefined
  return yield* probeHttp(
    host,
    httpGet,
    { address: podIp, port, timeoutMs: Math.min(timeoutMs, mockTimeoutMsMax) },
    purpose
  )
}

function* exec(host: PodHost, { id }: HandlerTarget, argv: readonly string[], timeoutMs: number): Flow<HandlerOutcome> {
  const outcome: Outcome<ExecResult> = yield* host.runtime.exec(id, { argv, timeoutMs })
  if (!outcome.ok) return { result: 'error', output: outcome.error.detail }
  const { code, stdout, stderr, timedOut } = outcome.value
  const output = (decodeUtf8(stdout) + decodeUtf8(stderr)).slice(0, outputCharsMax)
  if (timedOut) {
    const text = `command timed out: ${JSON.stringify(argv.join(' '))} timed out after ${formatGoDuration(timeoutMs)}`
    return { result: 'failure', output: text }
  }
  // The command never ran, so this is a probe error and not a failure of the container.
  if (code === notFoundCode && /^exec: .*: executable file not found in \$PATH\n$/.test(output)) {
    return {
      result: 'error',
      output: `rpc error: code = Unknown desc = failed to exec in container: ${output.trimEnd()}`
    }
  }
  return { result: code === 0 ? 'success' : 'failure', output }
}

interface DialTarget {
  readonly address: string
  readonly port: number
  readonly timeoutMs: number
}

function* tcp(host: PodHost, { address, port, timeoutMs }: DialTarget): Flow<HandlerOutcome> {
  const outcome = yield* ask(host.sockets, timeoutMs + replyGraceMs, 'dial', {
    address,
    port,
    from: host.facts.hostIp,
    timeoutMs
  })
  return outcome.ok
    ? success
    : { result: 'failure', output: formatDialError(outcome.error.code, outcome.error.detail, address, port) }
}

/** Resolves a named or numeric port. On failure it returns Go's error message, which users search for. */
function portNumber({ ports = [] }: Container, port: IntOrString): number | string {
  const found = typeof port === 'number' ? port : ports.find(({ name }) => name === port)?.containerPort
  if (found === undefined && !/^\d+$/.test(String(port)))
    return `strconv.Atoi: parsing ${JSON.stringify(port)}: invalid syntax`
  const number = found ?? Number(port)
  return number > 0 && number < 65_536 ? number : `invalid port number: ${number}`
}
