// Simulated answer: whether a call of a Service would be answered in a simulated cluster, whose containers serve nothing.
//
// It is answered if an endpoint that a kube-proxy would choose has containers that run, on a node that runs and that the caller reaches.
// As the default proxy mode, the caller goes on to the next endpoint if one is dead. Nothing is sent, so a probe does not change a run.

import type { EndpointSlice, Pod, Service } from '../../kubernetes/kinds/index.js'
import { probedRule, rulesOf, serviceNameLabel, withoutRules } from '../../kubernetes/proxy/index.js'
import { callersOf, type Probe, type ProbeAnswer } from './probe.js'

export interface SimulatedSight {
  /** The objects as they were last stored, by the beginning of their keys: `pods/default/`. */
  objects(prefix: string): readonly unknown[]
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
  if (caller === undefined) return unanswered('no node runs that could call it')
  const service = (objects(`services/specs/${namespace}/`) as readonly Service[]).find(({ metadata }) => metadata.name === name)
  const slices = (objects(`endpointslices/${namespace}/`) as readonly EndpointSlice[]).filter(
    ({ metadata }) => metadata.labels?.[serviceNameLabel] === name
  )
  if (service === undefined) return unanswered('there is no such Service')
  const rule = probedRule(rulesOf(service, slices, { node: caller, nodeAddresses: [] }), port, withoutRules(service))
  if (typeof rule === 'string') return unanswered(rule)
  const addresses = new Set(rule.endpointsInside.map(({ address }) => address))
  const serving = (objects(`pods/${namespace}/`) as readonly Pod[]).filter(
    ({ spec, status }) =>
      addresses.has(status?.podIP ?? '') &&
      runs(spec.nodeName ?? '') &&
      status?.containerStatuses?.every(({ state }) => state?.running !== undefined) === true
  )
  if (serving.length === 0) return unanswered('none of its endpoints runs')
  const isReached = ({ spec: { nodeName } }: Pod): boolean =>
    !cuts.includes(`${caller}>${nodeName}`) && !cuts.includes(`${nodeName}>${caller}`)
  return serving.some(isReached) ? { isAnswered: true, why: '' } : unanswered(`${caller} reaches none of its endpoints`)
}
