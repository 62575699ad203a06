// crash: the containers of a pod exit now, and again each time that they are started. Their kubelet backs off as from any crash.

import type { FaultKind } from '../kind.js'
import { untilOf } from '../words.js'
import { container, imposeOnPods, type OfContainer, podsRefusal, whomOf } from './pod-options.js'

export const crash: FaultKind<'crash', OfContainer & { readonly exitCode: number }> = {
  name: 'crash',
  summary: 'make the containers of pods exit whenever they start',
  takes: 'pod',
  options: { container, exitCode: { type: 'integer', flag: 'exit-code', help: 'they exit with that code', min: 0, max: 255, default: 1 } },
  refusal: podsRefusal,
  impose: (conditions, aimed) => imposeOnPods(conditions, aimed, { effect: 'crash', exitCode: aimed.fault.exitCode }),
  done: aimed => `${whomOf(aimed)} crashes with exit code ${aimed.fault.exitCode} ${untilOf(aimed)}`,
  sentence: ({ targets: [target] }) => `You make ${target} crash`
}
