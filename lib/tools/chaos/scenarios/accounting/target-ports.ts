// Judges from the manifests whether a pod listens on the target port of a Service. A pod need not declare its ports, so
// this is the only evidence where no program runs.

import type { Container, Pod, Service, ServicePort } from '../../../../kubernetes/kinds/index.js'
import { listeningPortsOf } from '../../probe/index.js'

/**
 * `unnamed`: no container has a port of that name, so the Service has no endpoint for it. `known`: the pod declares or
 * probes it. `assumed`: its configuration mentions it, or the Service is headless. `unknown`: nothing speaks for it or
 * against it. `doubtful`: the pod declares another port that no Service uses. `wrong`: a probe also shows that the
 * program listens on that other port.
 */
export type TargetPortVerdict =
  | { readonly verdict: 'unnamed' | 'known' | 'assumed' | 'unknown' }
  | { readonly verdict: 'doubtful' | 'wrong'; readonly unusedPort: number }

export interface PortEvidence {
  readonly pod: Pick<Pod, 'spec'>
  /** All Services that select the pod. */
  readonly services: readonly Service[]
  /** The content of the ConfigMaps and Secrets that the pod reads. */
  readonly configuration: string
}

/** Such ports are usually not behind a Service. */
const auxiliaryPortName =
  /metric|prometheus|health|actuator|pprof|\b(prom|admin|management|mgmt|probes?|debug|status|monitor(ing)?|telemetry|jmx|live(ness|z)?|read(y|yz|iness))\b/

export const targetOf = ({ targetPort, port }: ServicePort): number | string => targetPort || port

const allContainers = ({ spec }: Pick<Pod, 'spec'>): Container[] => [
  ...spec.containers,
  ...(spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always')
]

const declaredPorts = (pod: Pick<Pod, 'spec'>): NonNullable<Container['ports']> =>
  allContainers(pod).flatMap(({ ports }) => ports ?? [])

export function portNumberOf(pod: Pick<Pod, 'spec'>, target: number | string, protocol = 'TCP'): number | undefined {
  if (typeof target === 'number') return target
  return declaredPorts(pod).find(port => port.name === target && (port.protocol ?? 'TCP') === protocol)?.containerPort
}

export const probedPorts = (pod: Pick<Pod, 'spec'>): number[] =>
  allContainers(pod)
    .flatMap(({ readinessProbe, livenessProbe, startupProbe }) => [readinessProbe, livenessProbe, startupProbe])
    .flatMap(probe => (probe?.httpGet ?? probe?.tcpSocket ?? probe?.grpc)?.port ?? [])
    .flatMap(port => portNumberOf(pod, port) ?? [])

export const declaresPort = (pod: Pick<Pod, 'spec'>, number: number): boolean =>
  declaredPorts(pod).some(({ containerPort }) => containerPort === number)

export function judgeTargetPort(
  service: Service,
  port: ServicePort,
  { pod, services, configuration }: PortEvidence
): TargetPortVerdict {
  const numberOf = (each: ServicePort): number | undefined => portNumberOf(pod, targetOf(each), each.protocol)
  const number = numberOf(port)
  if (number === undefined) return { verdict: 'unnamed' }
  const probed = probedPorts(pod)
  if (listeningPortsOf(pod).includes(number)) return { verdict: 'known' }
  const settings = JSON.stringify(allContainers(pod).map(({ command, args, env }) => [command, args, env]))
  const isConfigured = RegExp(`(?<![\\d.])${number}(?!\\d)`).test(settings + configuration)
  // A headless Service often has a dummy port, and its clients choose their own.
  if (isConfigured || service.spec.clusterIP === 'None') return { verdict: 'assumed' }
  const used = services.flatMap(({ spec }) => spec.ports ?? []).map(numberOf)
  // If the Service already reaches the program, a port that only a probe uses is for health checks.
  if (service.spec.ports?.some(each => declaresPort(pod, numberOf(each) ?? 0))) used.push(...probed)
  const unused = declaredPorts(pod)
    .filter(({ name = '', containerPort }) => !used.includes(containerPort) && !auxiliaryPortName.test(name))
    .filter(({ protocol = 'TCP' }) => protocol === (port.protocol ?? 'TCP'))
    .map(({ containerPort }) => containerPort)
  const proven = unused.find(each => probed.includes(each))
  if (proven !== undefined && service.spec.ports?.length === 1) return { verdict: 'wrong', unusedPort: proven }
  return unused[0] === undefined ? { verdict: 'unknown' } : { verdict: 'doubtful', unusedPort: unused[0] }
}
