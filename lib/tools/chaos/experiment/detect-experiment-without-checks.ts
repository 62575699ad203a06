// Detects experiments that check nothing, and so could not have failed.

import { type Experiment, flattenSteps } from './experiment.js'

export const nothingCheckedMessage =
  'nothing was checked: add `expect`, `always`, `eventually`, a probe with a bound, or a Deployment'

/** Whether the file has a workload, a condition, or a step that fails if the cluster misbehaves. */
export const hasChecks = ({ always, eventually, steps, workload }: Experiment): boolean =>
  workload !== undefined ||
  always.length + eventually.length > 0 ||
  flattenSteps(steps).some(({ verb }) => verb !== 'fault' && verb !== 'sleep' && verb !== 'clock')

/**
 * Whether the experiment injects faults but has no probes. Without other checks, a pass would claim that something
 * survived the faults although nothing was measured.
 */
export const hasFaultsWithoutProbes = ({ steps, probes }: Experiment): boolean =>
  probes.length === 0 && flattenSteps(steps).some(({ verb }) => verb === 'fault')
