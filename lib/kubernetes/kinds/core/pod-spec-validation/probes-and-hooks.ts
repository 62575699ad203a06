// Validates the probes and lifecycle hooks of a container.

import { httpHeaderErrors } from '../../../object/index.js'
import type { FieldValidator } from '../../field-validator.js'
import { checkPort, checkPortOrName } from '../../validation.js'
import type { Container, Lifecycle, LifecycleHandler, PodSpec, Probe } from '../pod-spec-interfaces.js'

/** `spec` is needed because a sleep hook must not be longer than the pod's termination grace period. */
export function checkHandlers(validator: FieldValidator, container: Container, spec: PodSpec): void {
  validator.within('lifecycle', container.lifecycle, checkLifecycle, spec)
  validator.within('livenessProbe', container.livenessProbe, checkLivenessOrStartupProbe)
  validator.within('readinessProbe', container.readinessProbe, checkReadinessProbe)
  validator.within('startupProbe', container.startupProbe, checkLivenessOrStartupProbe)
}

function checkLifecycle(
  validator: FieldValidator,
  lifecycle: Lifecycle,
  { terminationGracePeriodSeconds: graceSeconds, os }: PodSpec
): void {
  validator.within('postStart', lifecycle.postStart, checkHandler, graceSeconds)
  validator.within('preStop', lifecycle.preStop, checkHandler, graceSeconds)
  const { stopSignal } = lifecycle
  if (stopSignal === undefined) return
  if (os === undefined)
    return validator.forbidden('stopSignal', 'may not be set for containers with empty `spec.os.name`')
  const supported = os.name === 'windows' ? ['SIGKILL', 'SIGTERM'] : stopSignals
  if (!supported.includes(stopSignal)) validator.notSupported('stopSignal', stopSignal, supported)
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1)
/** Linux signal names. */
const stopSignals: readonly string[] = [
  ...[
    'ABRT',
    'ALRM',
    'BUS',
    'CHLD',
    'CLD',
    'CONT',
    'FPE',
    'HUP',
    'ILL',
    'INT',
    'IO',
    'IOT',
    'KILL',
    'PIPE',
    'POLL',
    'PROF',
    'PWR',
    'QUIT'
  ],
  ...[
    'SEGV',
    'STKFLT',
    'STOP',
    'SYS',
    'TERM',
    'TRAP',
    'TSTP',
    'TTIN',
    'TTOU',
    'URG',
    'USR1',
    'USR2',
    'VTALRM',
    'WINCH',
    'XCPU',
    'XFSZ'
  ],
  ...['RTMIN', ...upTo(15).map(number => `RTMIN+${number}`), ...upTo(14).map(number => `RTMAX-${number}`), 'RTMAX']
]
  .map(name => `SIG${name}`)
  .sort()

/** Liveness and startup probes pass on their first success, so `successThreshold` must be 1. */
function checkLivenessOrStartupProbe(validator: FieldValidator, probe: Probe): void {
  checkProbe(validator, probe)
  if (probe.successThreshold !== 1) validator.invalid('successThreshold', probe.successThreshold ?? 0, 'must be 1')
}

function checkReadinessProbe(validator: FieldValidator, probe: Probe): void {
  checkProbe(validator, probe)
  const { terminationGracePeriodSeconds: seconds } = probe
  if (seconds !== undefined)
    validator.invalid('terminationGracePeriodSeconds', seconds, 'must not be set for readinessProbes')
}

function checkProbe(validator: FieldValidator, probe: Probe): void {
  checkHandler(validator, probe, undefined)
  validator.nonNegative('initialDelaySeconds', probe.initialDelaySeconds)
  validator.nonNegative('timeoutSeconds', probe.timeoutSeconds)
  validator.nonNegative('periodSeconds', probe.periodSeconds)
  validator.nonNegative('successThreshold', probe.successThreshold)
  validator.nonNegative('failureThreshold', probe.failureThreshold)
  const { terminationGracePeriodSeconds: seconds } = probe
  if (seconds !== undefined && seconds <= 0)
    validator.invalid('terminationGracePeriodSeconds', seconds, 'must be greater than 0')
}

// The order is upstream's. The first handler that is set is validated, and any others are forbidden.
const handlerTypes = ['exec', 'httpGet', 'tcpSocket', 'grpc', 'sleep'] as const

function checkHandler(
  validator: FieldValidator,
  handler: Probe & LifecycleHandler,
  graceSeconds: number | undefined
): void {
  let first: string | undefined
  for (const type of handlerTypes) {
    if (handler[type] === undefined) continue
    if (first !== undefined) validator.forbidden(type, 'may not specify more than 1 handler type')
    first ??= type
  }
  if (first === undefined) return validator.required('', 'must specify a handler type')
  switch (first) {
    case 'exec':
      if ((handler.exec?.command ?? []).length === 0) validator.required('exec.command')
      break
    case 'httpGet':
      validator.within('httpGet', handler.httpGet, checkHttpGet)
      break
    case 'tcpSocket':
      checkPortOrName(validator, 'tcpSocket.port', handler.tcpSocket?.port)
      break
    case 'grpc':
      checkPort(validator, 'grpc.port', handler.grpc?.port)
      break
    default:
      checkSleep(validator, handler.sleep?.seconds ?? 0, graceSeconds)
  }
}

const schemes = ['HTTP', 'HTTPS']

function checkHttpGet(validator: FieldValidator, request: NonNullable<LifecycleHandler['httpGet']>): void {
  validator.requireNonEmpty('path', request.path)
  checkPortOrName(validator, 'port', request.port)
  if (!schemes.includes(request.scheme ?? '')) validator.notSupported('scheme', request.scheme ?? '', schemes)
  for (const header of request.httpHeaders ?? []) validator.match('httpHeaders', header.name ?? '', httpHeaderErrors)
}

function checkSleep(validator: FieldValidator, seconds: number, graceSeconds: number | undefined): void {
  if (graceSeconds === undefined || (seconds >= 0 && seconds <= graceSeconds)) return
  validator.invalid(
    'sleep',
    seconds,
    `must be non-negative and less than terminationGracePeriodSeconds (${graceSeconds})`
  )
}
