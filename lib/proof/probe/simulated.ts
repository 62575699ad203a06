// Decides whether a call to a Service would succeed in a simulated cluster, whose containers serve nothing. It succeeds if an endpoint that
// kube-proxy would choose has running containers on a running node that the caller can reach.
// Nothing is sent, so a probe does not change the run.

import type { EndpointSlice, Pod, Service } from '../../kubernetes/kinds/index.js'
import { type Balancer, probedRule, rulesOf, serviceNameLabel, withoutRules } from '../../kubernetes/proxy/index.js'
import { callersOf, type Probe, type ProbeAnswer } from './probe.js'

export interface SimulatedSight {
  /** The objects as they were last stored, by the beginning of their keys: `pods/default/`. */
  objects(prefix: string): readonly unknown[]
  readonly balancer: Balancer
  readonly nodes: readonly string[]
  /** Whether that machine is up and not paused. */
  runs(node: string): boolean
  /** The ways that are cut, as `from>to`. */
  readonly cuts: readonly string[]
}

const unanswered = (why: string): ProbeAnswer => ({ isAnswered: false, why })

export function simulatedAnswer({ namespace, name, port }: Probe, sight: SimulatedSight): ProbeAnswer {
  const { objects, nodes, runs, cuts } = sight
  const [caller] = callersOf(nodes.filter(runs), cuts)
  if (caller === undefined) return unanswered('no running node can call it')
  const service = (objects(`services/specs/${namespace}/`) as readonly Service[]).find(({ metadata }) => metadata.name === name)
  const slices = (objects(`endpointslices/${namespace}/`) as readonly EndpointSlice[]).filter(
    ({ metadata }) => metadata.labels?.[serviceNameLabel] === name
  )
  if (service === undefined) return unanswered('there is no such Service')
  const rule = probedRule(rulesOf(service, slices, { node: caller, nodeAddresses: [] }), port, withoutRules(service))
  if (typeof rule === 'string') return unanswered(rule)
  const addresses = new Set(sight.balancer.choose(rule, caller, true, 0).endpoints.map(({ address }) => address))
  const serving = (objects(`pods/${namespace}/`) as readonly Pod[]).filter(
    ({ spec, status }) =>
      addresses.has(status?.podIP ?? '') &&
      runs(spec.nodeName ?? '') &&
      status?.containerStatuses?.every(({ state }) => state?.running !== undefined) === true
  )
  if (serving.length === 0) return unanswered('none of its endpoints is running')
  const isReached = ({ spec: { nodeName } }: Pod): boolean =>
    !cuts.includes(`${caller}>${nodeName}`) && !cuts.includes(`${nodeName}>${caller}`)
  return serving.some(isReached) ? { isAnswered: true, why: '' } : unanswered(`${caller} cannot reach any of its endpoints`)
}
