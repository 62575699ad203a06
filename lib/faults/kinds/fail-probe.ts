// The `fail-probe` fault makes one probe of a pod's containers fail every time. The probe's period and threshold still apply.

import type { FaultKind } from '../kind.js'
import type { ContainerInfo } from '../targets/topology.js'
import { podWarnings } from '../warnings.js'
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
  warnings({ fault, hit }) {
    const missed = hit.pods.filter(pod => !containersMeant(pod, fault).some(({ probes }) => probes.includes(fault.probe)))
    const started = fault.probe === 'startup' ? ['containers that have started keep running: kill the pod to restart them'] : []
    return [...podWarnings(missed, `have no ${fault.probe} probe`), ...started]
  },
  done: aimed => `${whomOf(aimed)} fails its ${aimed.fault.probe} probe ${untilOf(aimed)}`,
  sentence: ({ targets: [target], probe }) => `You make ${target} fail its ${probe} probe`
}
