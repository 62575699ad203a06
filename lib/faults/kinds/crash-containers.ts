// The `crash` fault makes a pod's containers exit now and after every start. The kubelet backs off as it does for any
// crash.

import type { FaultKind } from '../fault-kind-definition.js'
import { formatUntil } from '../message-formatting.js'
import {
  addPodConditions,
  type ContainerFilter,
  container,
  containerMisses,
  describePodTargets,
  podsRejection
} from './pod-faults.js'

export const crash: FaultKind<'crash', ContainerFilter & { readonly exitCode: number }> = {
  name: 'crash',
  summary: 'make the containers of pods exit whenever they start',
  targetType: 'pod',
  traits: ['diagnosed', 'noun'],
  options: {
    container,
    exitCode: {
      type: 'integer',
      flag: 'exit-code',
      help: 'the exit code of the containers',
      min: 0,
      max: 255,
      default: 1
    }
  },
  rejection: podsRejection,
  misses: containerMisses,
  addConditions: (conditions, resolved) =>
    addPodConditions(conditions, resolved, { effect: 'crash', exitCode: resolved.fault.exitCode }),
  resultMessage: resolved =>
    `${describePodTargets(resolved)} crashes with exit code ${resolved.fault.exitCode} ${formatUntil(resolved)}`,
  sentence: ({ targets: [target] }) => `You make ${target} crash`
}
