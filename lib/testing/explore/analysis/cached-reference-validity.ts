// Decides whether a reference that an earlier exploration cached still describes the operator. The code that the
// operator imports may have changed since then.

import { findAnomalies } from './anomalies.js'
import { normalizeRun, type Reference } from './fault-free-reference.js'
import { generatePlans } from './generate-plans.js'
import type { RecordedRun } from './recorded-run.js'
import { outlineOf } from './reference-run-outline.js'

/**
 * A run with an anomaly is not cached, because the anomaly would be reported again after the operator has been fixed.
 */
export const cacheableRuns = (reference: Reference): RecordedRun[] =>
  reference.runs.filter(run => findAnomalies(reference, run).length === 0)

/**
 * Returns how many fault-free runs are needed to validate a cached reference. Two are needed to confirm that a value is
 * still random, or that the operator consistently sends a new request.
 */
export const controlRunsNeeded = (reference: Reference, comparesPlans: boolean): number =>
  comparesPlans || randomFields(reference).length > 0 ? 2 : 1

/**
 * Checks the cached reference against `controls`, which are new fault-free runs. If `comparesPlans` is set, the new
 * runs must not produce any plan that the cached runs do not.
 */
export function isReferenceCurrent(
  reference: Reference,
  controls: readonly RecordedRun[],
  comparesPlans: boolean
): boolean {
  const stepsOf = (run: RecordedRun | undefined): string | undefined => run?.steps.map(({ name }) => name).join()
  if (controls.some(run => stepsOf(run) !== stepsOf(reference.runs[0]) || findAnomalies(reference, run).length > 0))
    return false
  // A mask for a value that is no longer random would hide a wrong value.
  const isStillRandom = ({ stepIndex, key, path }: FieldLocation): boolean =>
    areDistinct(
      controls.map(
        run =>
          run.steps[stepIndex] && normalizeRun(reference, run).state(run.steps[stepIndex]).get(key)?.fields.get(path)
      )
    )
  if (!randomFields(reference).every(isStillRandom)) return false
  const planIdsOf = (runs: readonly RecordedRun[]): string[] =>
    generatePlans(outlineOf(reference, runs)).map(({ id }) => id)
  const cachedPlanIds = new Set(comparesPlans ? reference.runs.flatMap(run => planIdsOf([run])) : [])
  return !comparesPlans || planIdsOf(controls).every(id => cachedPlanIds.has(id))
}

interface FieldLocation {
  readonly stepIndex: number
  readonly key: string
  readonly path: string
}

const areDistinct = (values: readonly unknown[]): boolean => new Set(values).size === values.length

/** Returns the fields that had a different value in every reference run. */
function randomFields({ steps, maskedFields }: Reference): FieldLocation[] {
  return [...steps.values()].flatMap(({ samples }, stepIndex) =>
    [...samples[0].state].flatMap(([key, { fields }]) =>
      [...fields.keys()]
        .filter(
          path =>
            maskedFields.has(`${key} ${path}`) &&
            areDistinct(samples.map(({ state }) => state.get(key)?.fields.get(path)))
        )
        .map(path => ({ stepIndex, key, path }))
    )
  )
}
