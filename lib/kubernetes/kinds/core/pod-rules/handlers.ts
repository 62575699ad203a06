// Validates the probes and lifecycle hooks of a container.

import { httpHeaderFaults } from '../../../object/index.js'
import type { Faults } from '../../faults.js'
import { checkPort, checkPortOrName } from '../../validation.js'
import type { Container, Handler, Lifecycle, PodSpec, Probe } from '../pod-spec.js'

/** `spec` is needed because a sleep hook must not be longer than the pod's termination grace period. */
export function checkHandlers(faults: Faults, container: Container, spec: PodSpec): void {
  faults.within('lifecycle', container.lifecycle, checkLifecycle, spec)
  faults.within('livenessProbe', container.livenessProbe, checkOnceProbe)
  faults.within('readinessProbe', container.readinessProbe, checkReadinessProbe)
  faults.within('startupProbe', container.startupProbe, checkOnceProbe)
}

function checkLifecycle(faults: Faults, lifecycle: Lifecycle, { terminationGracePeriodSeconds: graceSeconds, os }: PodSpec): void {
  faults.within('postStart', lifecycle.postStart, checkHandler, graceSeconds)
  faults.within('preStop', lifecycle.preStop, checkHandler, graceSeconds)
  const { stopSignal } = lifecycle
  if (stopSignal === undefined) return
  if (os === undefined) return faults.forbidden('stopSignal', 'may not be set for containers with empty `spec.os.name`')
  const supported = os.name === 'windows' ? ['SIGKILL', 'SIGTERM'] : stopSignals
  if (!supported.includes(stopSignal)) faults.notSupported('stopSignal', stopSignal, supported)
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1)
/** Linux signal names. */
const stopSignals: readonly string[] = [
  ...['ABRT', 'ALRM', 'BUS', 'CHLD', 'CLD', 'CONT', 'FPE', 'HUP', 'ILL', 'INT', 'IO', 'IOT', 'KILL', 'PIPE', 'POLL', 'PROF', 'PWR', 'QUIT'],
  ...['SEGV', 'STKFLT', 'STOP', 'SYS', 'TERM', 'TRAP', 'TSTP', 'TTIN', 'TTOU', 'URG', 'USR1', 'USR2', 'VTALRM', 'WINCH', 'XCPU', 'XFSZ'],
  ...['RTMIN', ...upTo(15).map(number => `RTMIN+${number}`), ...upTo(14).map(number => `RTMAX-${number}`), 'RTMAX']
]
  .map(name => `SIG${name}`)
  .sort()

/** Liveness and startup probes pass on their first success, so `successThreshold` must be 1. */
function checkOnceProbe(faults: Faults, probe: Probe): void {
  checkProbe(faults, probe)
  if (probe.successThreshold !== 1) faults.invalid('successThreshold', probe.successThreshold ?? 0, 'must be 1')
}

function checkReadinessProbe(faults: Faults, probe: Probe): void {
  checkProbe(faults, probe)
  const { terminationGracePeriodSeconds: seconds } = probe
  if (seconds !== undefined) faults.invalid('terminationGracePeriodSeconds', seconds, 'must not be set for readinessProbes')
}

function checkProbe(faults: Faults, probe: Probe): void {
  checkHandler(faults, probe, undefined)
  faults.nonNegative('initialDelaySeconds', probe.initialDelaySeconds)
  faults.nonNegative('timeoutSeconds', probe.timeoutSeconds)
  faults.nonNegative('periodSeconds', probe.periodSeconds)
  faults.nonNegative('successThreshold', probe.successThreshold)
  faults.nonNegative('failureThreshold', probe.failureThreshold)
  const { terminationGracePeriodSeconds: seconds } = probe
  if (seconds !== undefined && seconds <= 0) faults.invalid('terminationGracePeriodSeconds', seconds, 'must be greater than 0')
}

// The order is upstream's. The first handler that is set is validated, and any others are forbidden.
const handlerTypes = ['exec', 'httpGet', 'tcpSocket', 'grpc', 'sleep'] as const

function checkHandler(faults: Faults, handler: Probe & Handler, graceSeconds: number | undefined): void {
  let first: string | undefined
  for (const type of handlerTypes) {
    if (handler[type] === undefined) continue
    if (first !== undefined) faults.forbidden(type, 'may not specify more than 1 handler type')
    first ??= type
  }
  if (first === undefined) return faults.required('', 'must specify a handler type')
  switch (first) {
    case 'exec':
      if ((handler.exec?.command ?? []).length === 0) faults.required('exec.command')
      break
    case 'httpGet':
      faults.within('httpGet', handler.httpGet, checkHttpGet)
      break
    case 'tcpSocket':
      checkPortOrName(faults, 'tcpSocket.port', handler.tcpSocket?.port)
      break
    case 'grpc':
      checkPort(faults, 'grpc.port', handler.grpc?.port)
      break
    default:
      checkSleep(faults, handler.sleep?.seconds ?? 0, graceSeconds)
  }
}

const schemes = ['HTTP', 'HTTPS']

function checkHttpGet(faults: Faults, request: NonNullable<Handler['httpGet']>): void {
  faults.needs('path', request.path)
  checkPortOrName(faults, 'port', request.port)
  if (!schemes.includes(request.scheme ?? '')) faults.notSupported('scheme', request.scheme ?? '', schemes)
  for (const header of request.httpHeaders ?? []) faults.match('httpHeaders', header.name ?? '', httpHeaderFaults)
}

function checkSleep(faults: Faults, seconds: number, graceSeconds: number | undefined): void {
  if (graceSeconds === undefined || (seconds >= 0 && seconds <= graceSeconds)) return
  faults.invalid('sleep', seconds, `must be non-negative and less than terminationGracePeriodSeconds (${graceSeconds})`)
}
