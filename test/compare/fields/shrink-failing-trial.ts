// Reduces a trial to the fewest steps and the smallest object that still fail.

import type { Trial } from './field-change-trial.js'
import { pathsIn, withValue } from './schema-fields.js'

export async function shrink(original: Trial, fails: (trial: Trial) => Promise<boolean>): Promise<Trial> {
  let trial = original
  const attempt = async (change: Partial<Trial>): Promise<boolean> => {
    const stillFails = await fails({ ...trial, ...change })
    if (stillFails) trial = { ...trial, ...change }
    return stillFails
  }
  // The last step stays, since it is the one that fails.
  for (let size = trial.steps.length - 1; size >= 1; size >>= 1) {
    for (let at = 0; at + size < trial.steps.length;) {
      if (!(await attempt({ steps: [...trial.steps.slice(0, at), ...trial.steps.slice(at + size)] }))) at += size
    }
  }
  const { path } = trial.field
  const isSibling = (other: typeof path) => other.findIndex((step, index) => step !== path[index]) === other.length - 1
  for (const other of pathsIn(trial.sample).filter(isSibling))
    await attempt({ sample: withValue(trial.sample, other, undefined) })
  return trial
}
