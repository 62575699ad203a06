// Decides whether a reference that an earlier exploration cached still describes the operator. The code that the
// operator imports may have changed since then.

import { alarmsOf } from './alarms.js'
import { outlineOf } from './outline.js'
import { plansOf } from './plans.js'
import { plainName, type Reference, readingOf } from './reference.js'
import type { Run } from './run.js'

/** A run with an anomaly is not cached, because the anomaly would be reported again after the operator has been fixed. */
export const runsToKeep = (reference: Reference): Run[] => reference.runs.filter(run => alarmsOf(reference, run).length === 0)

/**
 * Returns how many fault-free runs are needed to validate a cached reference. Two are needed to confirm that a value is
 * still random, or that the operator consistently sends a new request.
 */
export const controlsNeeded = (reference: Reference, comparesPlans: boolean): number =>
  comparesPlans || randomFields(reference).length > 0 ? 2 : 1

/**
 * Checks the cached reference against `controls`, which are new fault-free runs. If `comparesPlans` is set, the new
 * runs must not produce any plan that the cached runs do not.
 */
export function isCurrent(reference: Reference, controls: readonly Run[], comparesPlans: boolean): boolean {
  const stepsOf = (run: Run | undefined): string | undefined => run?.steps.map(({ name }) => name).join()
  if (controls.some(run => stepsOf(run) !== stepsOf(reference.runs[0]) || alarmsOf(reference, run).length > 0)) return false
  // A mask for a value that is no longer random would hide a wrong value.
  const isStillRandom = ({ at, key, path }: Field): boolean =>
    areDistinct(controls.map(run => run.steps[at] && readingOf(reference, run).state(run.steps[at]).get(key)?.fields.get(path)))
  if (!randomFields(reference).every(isStillRandom)) return false
  const idsBy = (runs: readonly Run[]): string[] =>
    plansOf(outlineOf(runs, (run, name) => plainName(reference, run, name))).map(({ id }) => id)
  const known = new Set(comparesPlans ? reference.runs.flatMap(run => idsBy([run])) : [])
  return !comparesPlans || idsBy(controls).every(id => known.has(id))
}

interface Field {
  readonly at: number
  readonly key: string
  readonly path: string
}

const areDistinct = (values: readonly unknown[]): boolean => new Set(values).size === values.length

/** Returns the fields that had a different value in every reference run. */
function randomFields({ steps, anyValue }: Reference): Field[] {
  return [...steps.values()].flatMap(({ samples }, at) =>
    [...samples[0].state].flatMap(([key, { fields }]) =>
      [...fields.keys()]
        .filter(path => anyValue.has(`${key} ${path}`) && areDistinct(samples.map(({ state }) => state.get(key)?.fields.get(path))))
        .map(path => ({ at, key, path }))
    )
  )
}
