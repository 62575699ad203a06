// Chooses the plans that the user asked for. A pattern that matches no plan is an error, which lists the closest ids.

import { matchesGlob } from '../../runtime/std/index.js'
import { outlineOf, type Plan, plainName, plansOf, type Reference, type Run } from '../analysis/index.js'
import { ExploreError } from './explore-error.js'
import type { SearchOptions } from './options.js'
import type { Plans } from './search.js'
import { type UpdatePlan, updatePlansOf } from './updates/update-plans.js'

const suggestionsMax = 5

/** If field plans are given, they replace the fault plans. */
export function plansFor(reference: Reference, options: SearchOptions, fields: readonly UpdatePlan[] | undefined): Plans {
  const { plans: patterns, upgradeFrom } = options
  const faultsBy = (runs: readonly Run[]): Plan[] => {
    if (fields !== undefined) return []
    const outline = outlineOf(runs, (run, name) => plainName(reference, run, name))
    return plansOf({ ...outline, hasOldVersion: upgradeFrom !== undefined }, { allGoOn: patterns !== undefined })
  }
  const faults = faultsBy(reference.runs)
  const ofSteps = updatePlansOf(options.steps)
  const updates = [...ofSteps, ...(fields ?? [])]
  if (patterns === undefined) return { updates, faults }
  const ids = [...updates, ...faults].map(({ id }) => id)
  // A write that was in every reference run when the id was printed may be in only some of them this time.
  const rare = reference.runs.flatMap(run => faultsBy([run]))
  const missing = patterns.filter(pattern => pattern !== 'none' && !ids.some(id => matchesGlob(pattern, id)))
  const unknown = missing.find(pattern => !rare.some(({ id }) => id === pattern))
  if (unknown !== undefined) throw unknownPlan(unknown, ids)
  const isChosen = ({ id }: { readonly id: string }): boolean => patterns.some(pattern => matchesGlob(pattern, id))
  return {
    updates: updates.filter(plan => isChosen(plan) || (patterns.includes('none') && ofSteps.includes(plan))),
    faults: [...faults.filter(isChosen), ...[...new Set(missing)].flatMap(pattern => rare.find(({ id }) => id === pattern) ?? [])]
  }
}

function unknownPlan(pattern: string, ids: readonly string[]): ExploreError {
  const words = pattern.split(':')
  const likeness = (id: string): number => id.split(':').filter(word => words.includes(word)).length
  const near = ids.toSorted((a, b) => likeness(b) - likeness(a)).slice(0, suggestionsMax)
  const flag = words[0] === 'field' && !ids.some(id => id.startsWith('field:')) ? 'Plans for fields need --fields. ' : ''
  return new ExploreError(
    'no-such-plan',
    `unknown plan ${pattern}`,
    `${flag}--list shows all plans. The closest matches are:\n${near.join('\n')}`
  )
}
