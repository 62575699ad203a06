// Finds experiments that could not have failed.

import { type Experiment, singlesOf } from './experiment.js'

export const nothingChecked = 'nothing was checked: add `expect`, `always`, `eventually`, a probe with a bound, or a Deployment'

/** Whether the file has a condition, or a step that fails if the cluster misbehaves. */
export const hasChecks = ({ always, eventually, steps }: Experiment): boolean =>
  always.length + eventually.length > 0 || singlesOf(steps).some(({ verb }) => verb !== 'fault' && verb !== 'sleep' && verb !== 'clock')

/** A pass would claim that something survived its faults, although the run did not even measure anything. */
export const isBlind = ({ steps, probes }: Experiment): boolean =>
  probes.length === 0 && singlesOf(steps).some(({ verb }) => verb === 'fault')
