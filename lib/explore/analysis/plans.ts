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
  secondLeaders, // These plans start first, because other plans can run while they wait for a lease to expire.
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

/** This many of the highest-priority plans run for one more step after their fault. For a small operator, that covers all plans. */
const goingOnMax = 80

/** Returns the plans sorted by rank. Within a rank the fault kinds are interleaved, so that a short exploration tries some of each. */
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
    // Ids omit API groups and namespaces, so duplicates are possible and get a numeric suffix.
    const use = (uses.get(id) ?? 0) + 1
    uses.set(id, use)
    return { plan: { id: use === 1 ? id : `${id}+${use}`, ...plan }, rank, turn }
  })
  return named
    .sort((a, b) => a.rank - b.rank || a.turn - b.turn)
    .map(({ plan }, place) => withLastStep(outline, plan, allGoOn || place < goingOnMax))
}

/**
 * Extends a plan past the step of its fault. Even if the cluster state matches the reference, the operator's in-memory
 * state may be wrong, and only later steps reveal that.
 */
function withLastStep({ steps }: Outline, plan: Plan, isLikely: boolean): Plan {
  const next = steps.findIndex(({ name }) => name === plan.step) + (plan.skips ? 2 : 1)
  // In-memory state that was lost in a restart may not be needed until the objects are deleted.
  const last = plan.kind === 'restart' || plan.kind === 'upgrade' ? Math.max(next, steps.length - 2) : next
  // `kill` plans are not extended, because `restart` plans already cover the loss of in-memory state. `rest` plans are
  // not extended, because the reference does not apply after a long idle period.
  const goesOn = plan.kind !== 'kill' && plan.kind !== 'rest' && (isLikely || ['restart', 'upgrade', 'break', 'gap'].includes(plan.kind))
  const step = goesOn ? steps[last] : undefined
  return step === undefined ? plan : { ...plan, lastStep: step.name }
}
