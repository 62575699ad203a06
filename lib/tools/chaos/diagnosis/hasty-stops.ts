// Finds the simulated pods that stopped listening as soon as they were deleted. A node's rules may then be up to a
// second late. Whether they are, and whether a call falls into that time, is chance and depends on other Services.

import { hookMs } from '../../../kubernetes/container-environment/index.js'
import type { Container, Pod, Service } from '../../../kubernetes/kinds/index.js'
import { containersNeededFor, servingContainerOf } from '../probe/index.js'
import { trafficAfterStopping } from './call-causes.js'
import type { Cause } from './cause.js'
import { backendsAt, type Observations, podsOf } from './observations.js'

/** kube-proxy updates its rules at most once in this time. */
const rulesDelayMs = 1_000

function stopsAtOnce({ spec }: Pod, { lifecycle }: Container): boolean {
  const graceMs = 1_000 * (spec.terminationGracePeriodSeconds ?? 30)
  return lifecycle?.preStop === undefined || Math.min(graceMs, hookMs(lifecycle.preStop)) < rulesDelayMs
}

const declares = (pod: Pod, port: number | string): boolean =>
  servingContainerOf(pod, port).ports?.some(({ name, containerPort }) => name === port || containerPort === port) ===
  true

function findAt(observations: Observations, service: Service): Cause[] {
  const ports = (service.spec.ports ?? []).map(({ port, targetPort }) => targetPort || port)
  if (ports.length === 0 || service.spec.clusterIP === 'None') return []
  const histories = podsOf(observations, service)
  const isServing = (pod: Pod): boolean =>
    ports.some(port => declares(pod, port)) || !histories.some(other => ports.some(port => declares(other.pod, port)))
  const isHasty = (pod: Pod): boolean =>
    ports.every(port => containersNeededFor(pod, port).some(container => stopsAtOnce(pod, container)))
  return histories.flatMap(history => {
    const { pod, states } = history
    const stop = states.find(({ phase }, index) => phase === 'terminating' && states[index - 1]?.phase === 'ready')
    if (stop === undefined || pod.spec.restartPolicy !== 'Always' || !isServing(pod) || !isHasty(pod)) return []
    // Without another ready pod, a delay would not have helped.
    return backendsAt(observations, service, stop.atMs).length === 0
      ? []
      : [{ ...trafficAfterStopping(history), atMs: stop.atMs }]
  })
}

export function findHastyStops(observations: Observations): Cause[] {
  const { isSimulated, incidents, services } = observations
  const isGraceful = incidents.length > 0 && incidents.every(({ kind }) => kind === 'drain' || kind === 'change')
  return isSimulated === true && isGraceful ? services.flatMap(service => findAt(observations, service)) : []
}
