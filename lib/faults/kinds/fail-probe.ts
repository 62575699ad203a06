// The `fail-probe` fault makes one probe of a pod's containers fail every time. The probe's period and threshold still
// apply.

import type { FaultKind } from '../fault-kind-definition.js'
import { podMisses } from '../fault-misses.js'
import { formatUntil } from '../message-formatting.js'
import type { ContainerInfo } from '../targets/topology.js'
import {
  addPodConditions,
  type ContainerFilter,
  container,
  describePodTargets,
  podsRejection,
  selectedContainers
} from './pod-faults.js'

type Probe = ContainerInfo['probes'][number]

const probes: readonly Probe[] = ['readiness', 'liveness', 'startup']

export const failProbe: FaultKind<'fail-probe', ContainerFilter & { readonly probe: Probe }> = {
  name: 'fail-probe',
  summary: 'make a probe of pods fail',
  targetType: 'pod',
  options: {
    probe: { type: 'choice', flag: 'probe', help: 'the probe to fail', choices: probes, default: 'readiness' },
    container
  },
  rejection(resolved) {
    const { fault, hit } = resolved
    const definedProbes = new Set(hit.pods.flatMap(pod => selectedContainers(pod, fault).flatMap(info => info.probes)))
    const suggestion =
      definedProbes.size === 0
        ? 'add one, or use the crash fault instead'
        : `use --probe ${[...definedProbes].join(' or ')}`
    return (
      podsRejection(resolved) ??
      (definedProbes.has(fault.probe)
        ? undefined
        : `${describePodTargets(resolved)} has no ${fault.probe} probe: ${suggestion}`)
    )
  },
  addConditions: (conditions, resolved) =>
    addPodConditions(conditions, resolved, { effect: 'probe', probe: resolved.fault.probe }),
  actsOnlyOnStart: ({ probe }) => probe === 'startup',
  misses({ fault, hit }) {
    const unaffected = hit.pods.filter(
      pod => !selectedContainers(pod, fault).some(({ probes }) => probes.includes(fault.probe))
    )
    return podMisses(unaffected, `have no ${fault.probe} probe`)
  },
  warnings: ({ fault }) =>
    fault.probe === 'startup' ? ['containers that have started keep running: kill the pod to restart them'] : [],
  resultMessage: resolved =>
    `${describePodTargets(resolved)} fails its ${resolved.fault.probe} probe ${formatUntil(resolved)}`,
  sentence: ({ targets: [target], probe }) => `You make ${target} fail its ${probe} probe`
}
