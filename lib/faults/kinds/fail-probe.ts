// The `fail-probe` fault makes one probe of a pod's containers fail every time. The probe's period and threshold still apply.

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
  options: { probe: { type: 'choice', flag: 'probe', help: 'the probe to fail', choices: probes, default: 'readiness' }, container },
  refusal(aimed) {
    const { fault, hit } = aimed
    const there = new Set(hit.pods.flatMap(pod => containersMeant(pod, fault).flatMap(one => one.probes)))
    const instead = there.size === 0 ? 'add one, or use the crash fault instead' : `use --probe ${[...there].join(' or ')}`
    return podsRefusal(aimed) ?? (there.has(fault.probe) ? undefined : `${whomOf(aimed)} has no ${fault.probe} probe: ${instead}`)
  },
  impose: (conditions, aimed) => imposeOnPods(conditions, aimed, { effect: 'probe', probe: aimed.fault.probe }),
  done(aimed) {
    const { probe } = aimed.fault
    const note = probe === 'startup' ? '\ncontainers that have started keep running: kill the pod to restart them' : ''
    return `${whomOf(aimed)} fails its ${probe} probe ${untilOf(aimed)}${note}`
  },
  sentence: ({ targets: [target], probe }) => `You make ${target} fail its ${probe} probe`
}
