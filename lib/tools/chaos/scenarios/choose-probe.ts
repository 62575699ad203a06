// Finds out by trial how a Service can be probed. An HTTP request shows more than a TCP connection, and `/` shows more
// than a health check, so they are tried in that order.

import type { Pod, Service, ServicePort } from '../../../kubernetes/kinds/index.js'
import { serviceName } from '../diagnosis/index.js'
import { awaitResult, type ExperimentHost, sleep, type Task } from '../experiment/index.js'
import { isClientError, type ProbeCallResult, parseServiceProbe } from '../probe/index.js'
import { portNumberOf } from './accounting/target-ports.js'

const timeoutMs = 3_000
const retryMs = 300
/** A pod without a readiness probe is ready before it listens. */
const listenWithinMs = 45_000
/** A server may respond with errors until the Services that it calls are up. */
const serverErrorMs = 10_000

/** The fields of a probe, as in an experiment. */
export interface ProbeFields {
  readonly call: string
  readonly [field: string]: unknown
}

/** Returns the probe of the Service's own address, or why it is not called. */
export function* chooseProbe(
  host: ExperimentHost,
  service: Service,
  backend: Pod,
  warnings: string[]
): Task<ProbeFields | string> {
  const ports = probeablePorts(service)
  if (ports.length === 0) return 'has no TCP port'
  const isSimulated = host.name === 'simulator'
  const declaresPorts = backend.spec.containers.some(container => container.ports?.length)
  if (isSimulated && service.spec.clusterIP === 'None' && !declaresPorts)
    return 'is headless, and its pods declare no port'
  for (const deadlineMs = host.nowMs() + listenWithinMs; ; yield* sleep(host, retryMs)) {
    let reason = ''
    for (const port of ports) {
      const targetPort = portNumberOf(backend, port.targetPort ?? port.port)
      const address = `${serviceName(service)}:${service.spec.clusterIP === 'None' ? (targetPort ?? port.port) : port.port}`
      const { isAnswered, why, refusal } = yield* call(host, address, { protocol: 'tcp' })
      reason ||= why
      if (!isAnswered && refusal?.state !== 'other port') continue
      if (isSimulated) return { call: address, dns: false }
      const path = yield* choosePath(host, address, ['/', ...readinessPaths(backend, targetPort)])
      const root = path === '/' ? undefined : yield* call(host, address)
      if (isServerError(root?.status)) warnings.push(`${address}/ failed even without faults: ${root?.why}.`)
      if (path === undefined && isClientError(root?.status))
        warnings.push(
          `${address}/ answers with the status ${root?.status}. To check its responses, add --probe ${address}/PATH with a path that it serves.`
        )
      if (port !== ports[0])
        warnings.push(`The first port of ${serviceName(service)} failed even without faults: ${reason}.`)
      return {
        call: address + (path ?? ''),
        ...(path === undefined && { protocol: 'tcp' }),
        timeout: `${timeoutMs / 1_000}s`
      }
    }
    if (isSimulated)
      return service.spec.internalTrafficPolicy === 'Local'
        ? 'only serves some nodes'
        : 'has no endpoint with its targetPort'
    if (host.nowMs() >= deadlineMs) return `does not respond (${reason})`
  }
}

/** Only one port of a Service is called. A port for metrics is chosen only if there is no other. */
export function probeablePorts({ spec }: Service): ServicePort[] {
  const tcpPorts = (spec.ports ?? []).filter(({ protocol = 'TCP' }) => protocol === 'TCP')
  const others = tcpPorts.filter(({ name }) => !name?.includes('metrics'))
  return others.length > 0 ? others : tcpPorts
}

const isServerError = (status = 0): boolean => status >= 500

const readinessPaths = (pod: Pod, port: number | undefined): string[] =>
  pod.spec.containers
    .flatMap(({ readinessProbe }) => readinessProbe?.httpGet ?? [])
    .filter(request => portNumberOf(pod, request.port) === port)
    .map(({ path = '/' }) => path.replace(/^\/?/, '/'))

function* choosePath(host: ExperimentHost, address: string, paths: readonly string[]): Task<string | undefined> {
  for (const path of paths)
    for (const deadlineMs = host.nowMs() + serverErrorMs; host.nowMs() < deadlineMs; yield* sleep(host, retryMs)) {
      const { isAnswered, status = 0, why } = yield* call(host, address + path)
      if (isAnswered && status >= 200) return path
      if (!isServerError(status) && !why.includes('ECONNREFUSED')) break
    }
  return undefined
}

function* call(host: ExperimentHost, text: string, options: { readonly protocol?: 'tcp' } = {}): Task<ProbeCallResult> {
  const probe = parseServiceProbe(text)
  if (typeof probe === 'string') return { isAnswered: false, why: `${text} cannot be probed` }
  return yield* awaitResult(host.probe({ ...probe, ...options, timeoutMs }))
}
