// Makes the scenarios call an application as its users do, through its load balancer, NodePort or Ingress.

import type { Service } from '../../../kubernetes/kinds/index.js'
import { objectName, serviceName } from '../diagnosis/index.js'
import type { ExperimentHost, Task } from '../experiment/index.js'
import { type Probe, parseServiceProbe } from '../probe/index.js'
import { callUntilAnswered } from './accounting/network-check.js'
import type { WorkingRoute } from './accounting/routes.js'
import type { ProbeFields } from './choose-probe.js'

/**
 * Returns `probe` through the Service's load balancer or NodePort, if it has one that responds. It keeps its name, and
 * so its ids.
 */
export function* throughEntry(
  host: ExperimentHost,
  service: Service,
  probe: ProbeFields,
  warnings: string[]
): Task<ProbeFields> {
  const { type, externalTrafficPolicy } = service.spec
  if (type !== 'LoadBalancer' && type !== 'NodePort') return probe
  const via = type === 'LoadBalancer' ? 'loadBalancer' : 'nodePort'
  const { port } = parseServiceProbe(probe.call) as Probe
  // Only the nodes with a pod serve such a NodePort, and its clients are expected to know them.
  const isOnSomeNodes = via === 'nodePort' && externalTrafficPolicy === 'Local'
  const result = isOnSomeNodes
    ? undefined
    : yield* callUntilAnswered(host, service, { via, protocol: 'tcp', ...(port && { port }) })
  if (result?.isAnswered === true) return { ...probe, name: probe.call, via }
  warnings.push(
    `${serviceName(service)} was called at its ClusterIP, and not through its ${type} (${result?.why ?? 'the policy is Local'}).`
  )
  return probe
}

/**
 * Returns a probe of the first route to each Service. That Service keeps its own probe too, because kabuki's router
 * follows endpoints sooner than most controllers do, and would hide a pod that stops too early.
 */
export function ingressProbes(routes: readonly WorkingRoute[], options: object): ProbeFields[] {
  const firstRoutes = new Map(routes.toReversed().map(route => [route.service, route]))
  return [...firstRoutes.values()]
    .toReversed()
    .map(({ ingress, service, port, host, path }) => ({
      name: `${objectName(ingress)}/${service.metadata.name}`,
      call: `${serviceName(service)}:${port}${path}`,
      via: 'ingress',
      host,
      ...options
    }))
    .filter(({ call }) => typeof parseServiceProbe(call) !== 'string')
}
