// fail-probe: one probe of a pod's containers fails whenever their kubelet runs it. Its period and its threshold count as always.

import type { FaultKind } from '../kind.js'
import type { ContainerInfo } from '../targets/topology.js'
import { untilOf } from '../words.js'
import { container, containersMeant, imposeOnPods, type OfContainer, podsRefusal, whomOf } from './pod-options.js'

type Probe = ContainerInfo['probes'][number]

const probes: readonly Probe[] = ['readiness', 'liveness', 'startup']

export const failProbe: FaultKind<'fail-probe', OfContainer & { readonly probe: Probe }> = {
  name: 'fail-probe',
  summary: 'make a probe of pods fail',
  takes: 'pod',
  options: { probe: { type: 'choice', flag: 'probe', help: 'which one', choices: probes, default: 'readiness' }, container },
  refusal(aimed) {
    const { fault, hit } = aimed
    const there = new Set(hit.pods.flatMap(pod => containersMeant(pod, fault).flatMap(one => one.probes)))
    const instead = there.size === 0 ? 'give it one, or make it crash instead' : `use --probe ${[...there].join(' or ')}`
    return podsRefusal(aimed) ?? (there.has(fault.probe) ? undefined : `${whomOf(aimed)} has no ${fault.probe} probe: ${instead}`)
  },
  impose: (conditions, aimed) => imposeOnPods(conditions, aimed, { effect: 'probe', probe: aimed.fault.probe }),
  done(aimed) {
    const { probe } = aimed.fault
    const note = probe === 'startup' ? '\nwhat has started goes on: kill the pod to make it start anew' : ''
    return `${whomOf(aimed)} fails its ${probe} probe ${untilOf(aimed)}${note}`
  },
  sentence: ({ targets: [target], probe }) => `You make ${target} fail its ${probe} probe`
}
