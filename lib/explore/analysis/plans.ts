// Lists all faults that are worth trying on an operator, starting with the ones most likely to find a bug.

import type { Outline } from './outline.js'
import type { Plan } from './plan.js'
import { brokenWatches } from './plans/break.js'
import { conflicts } from './plans/conflict.js'
import { downs } from './plans/down.js'
import type { Planner } from './plans/draft.js'
import { drifts } from './plans/drift.js'
import { gaps } from './plans/gap.js'
import { kills } from './plans/kill.js'
import { lateWatches } from './plans/late.js'
import { secondLeaders } from './plans/leader.js'
import { lostAnswers } from './plans/lose.js'
import { lostAndLate } from './plans/lose-late.js'
import { oldLists } from './plans/old-list.js'
import { failedReads } from './plans/read.js'
import { refusals } from './plans/refuse.js'
import { restarts } from './plans/restart.js'
import { rests, silentWatches } from './plans/time.js'
import { upgrades } from './plans/upgrade.js'

const planners: readonly Planner[] = [
  secondLeaders, // These wait for a lease to expire, which costs nothing while other plans run.
  upgrades,
  kills,
  oldLists,
  lostAnswers,
  lostAndLate,
  refusals,
  failedReads,
  conflicts,
  lateWatches,
  gaps,
  brokenWatches,
  downs,
  restarts,
  drifts,
  rests,
  silentWatches
]

/** This many of the likeliest plans continue for one more step. For a small operator, that covers all plans. */
const goingOnMax = 80

/** Within a rank the kinds take turns, so that a short exploration tries some of each. */
export function plansOf(outline: Outline, { allGoOn = false } = {}): Plan[] {
  const drafts = planners.flatMap(planner => {
    const turns = new Map<number, number>()
    return planner(outline).map(draft => {
      const turn = (turns.get(draft.rank) ?? 0) + 1
      turns.set(draft.rank, turn)
      return { draft, turn }
    })
  })
  const uses = new Map<string, number>()
  const named = drafts.map(({ draft: { rank, words, ...plan }, turn }) => {
    const id = [plan.kind, plan.step, ...words].map(word => String(word).replaceAll(/[^\w.-]/g, '_')).join(':')
    // Ids leave out groups and namespaces, so two may be alike.
    const use = (uses.get(id) ?? 0) + 1
    uses.set(id, use)
    return { plan: { id: use === 1 ? id : `${id}+${use}`, ...plan }, rank, turn }
  })
  return named
    .sort((a, b) => a.rank - b.rank || a.turn - b.turn)
    .map(({ plan }, place) => withLastStep(outline, plan, allGoOn || place < goingOnMax))
}

/** Once the state matches the reference, only the operator's memory can still be wrong. That shows in the following steps. */
function withLastStep({ steps }: Outline, plan: Plan, isLikely: boolean): Plan {
  const next = steps.findIndex(({ name }) => name === plan.step) + (plan.skips ? 2 : 1)
  // What a new process has forgotten may be missed only when the objects are deleted.
  const last = plan.kind === 'restart' || plan.kind === 'upgrade' ? Math.max(next, steps.length - 2) : next
  // After a kill the memory is as after a restart, which has plans of its own. After a rest, the reference no longer applies.
  const goesOn = plan.kind !== 'kill' && plan.kind !== 'rest' && (isLikely || ['restart', 'upgrade', 'break', 'gap'].includes(plan.kind))
  const step = goesOn ? steps[last] : undefined
  return step === undefined ? plan : { ...plan, lastStep: step.name }
}
