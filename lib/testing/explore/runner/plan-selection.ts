// Chooses the plans that the user asked for. A pattern that matches no plan is an error, which lists the closest ids.

import { matchesGlob } from '../../../runtime/std/index.js'
import { generatePlans, outlineOf, type Plan, type RecordedRun, type Reference } from '../analysis/index.js'
import { ExploreError } from './explore-error.js'
import type { SearchOptions } from './options-progress-and-result.js'
import type { SelectedPlans } from './run-all-plans.js'
import { buildUpdatePlans, type UpdatePlan } from './updates/update-plans.js'

const suggestionsMax = 5

/** If field plans are given, they replace the fault plans. */
export function selectPlans(
  reference: Reference,
  options: SearchOptions,
  fields: readonly UpdatePlan[] | undefined
): SelectedPlans {
  const { plans: patterns, upgradeFrom } = options
  const faultPlansFor = (runs: readonly RecordedRun[]): Plan[] => {
    if (fields !== undefined) return []
    const outline = outlineOf(reference, runs)
    return generatePlans(
      { ...outline, hasOldVersion: upgradeFrom !== undefined },
      { allGoOn: patterns !== undefined, hasTimeLimit: options.forMs !== undefined }
    )
  }
  const faults = faultPlansFor(reference.runs)
  const stepUpdates = buildUpdatePlans(options.steps).filter(({ step }) => reference.steps.has(step))
  const updates = [...stepUpdates, ...(fields ?? [])]
  if (patterns === undefined) return { updates, faults }
  const ids = [...updates, ...faults].map(({ id }) => id)
  // A write that was in every reference run when the id was printed may be in only some of them this time.
  const rare = reference.runs.flatMap(run => faultPlansFor([run]))
  const missing = patterns.filter(pattern => pattern !== 'none' && !ids.some(id => matchesGlob(pattern, id)))
  const unknown = missing.find(pattern => !rare.some(({ id }) => id === pattern))
  if (unknown !== undefined) throw unknownPlanError(unknown, ids)
  const isChosen = ({ id }: { readonly id: string }): boolean => patterns.some(pattern => matchesGlob(pattern, id))
  return {
    updates: updates.filter(plan => isChosen(plan) || (patterns.includes('none') && stepUpdates.includes(plan))),
    faults: [
      ...faults.filter(isChosen),
      ...[...new Set(missing)].flatMap(pattern => rare.find(({ id }) => id === pattern) ?? [])
    ]
  }
}

function unknownPlanError(pattern: string, ids: readonly string[]): ExploreError {
  const segments = pattern.split(':')
  const similarity = (id: string): number => id.split(':').filter(segment => segments.includes(segment)).length
  const closest = ids.toSorted((a, b) => similarity(b) - similarity(a)).slice(0, suggestionsMax)
  const flag =
    segments[0] === 'field' && !ids.some(id => id.startsWith('field:')) ? 'Plans for fields need --fields. ' : ''
  return new ExploreError(
    'no-such-plan',
    `unknown plan ${pattern}`,
    `${flag}--list shows all plans. The closest matches are:\n${closest.join('\n')}`
  )
}
