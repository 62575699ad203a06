// The `crash` fault makes a pod's containers exit now and after every start. The kubelet backs off as it does for any crash.

import type { FaultKind } from '../kind.js'
import { untilOf } from '../words.js'
import { container, containerWarnings, imposeOnPods, type OfContainer, podsRefusal, whomOf } from './pod-options.js'

export const crash: FaultKind<'crash', OfContainer & { readonly exitCode: number }> = {
  name: 'crash',
  summary: 'make the containers of pods exit whenever they start',
  takes: 'pod',
  options: {
    container,
    exitCode: { type: 'integer', flag: 'exit-code', help: 'the exit code of the containers', min: 0, max: 255, default: 1 }
  },
  refusal: podsRefusal,
  warnings: containerWarnings,
  impose: (conditions, aimed) => imposeOnPods(conditions, aimed, { effect: 'crash', exitCode: aimed.fault.exitCode }),
  done: aimed => `${whomOf(aimed)} crashes with exit code ${aimed.fault.exitCode} ${untilOf(aimed)}`,
  sentence: ({ targets: [target] }) => `You make ${target} crash`
}
