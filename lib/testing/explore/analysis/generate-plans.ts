// Lists all faults that are worth trying on an operator, starting with the ones most likely to find a bug.

import type { Plan } from './fault-plan.js'
import { planConflicts } from './fault-plans/cause-write-conflict.js'
import { planLateWatches } from './fault-plans/delay-watch.js'
import { planBrokenWatches } from './fault-plans/disconnect-watches.js'
import type { Planner } from './fault-plans/draft-plan.js'
import { planDrift } from './fault-plans/edit-or-delete-children.js'
import { planFailedReads } from './fault-plans/fail-one-read.js'
import { planLeaderTakeover } from './fault-plans/force-leader-takeover.js'
import { planIdlePeriods, planSilentWatches } from './fault-plans/idle-periods-and-silent-watches.js'
import { planKills } from './fault-plans/kill-operator-between-writes.js'
import { planLostResponsesWithLateWatch } from './fault-plans/lose-response-and-delay-watch.js'
import { planLostResponses } from './fault-plans/lose-write-response.js'
import { planOverlaps } from './fault-plans/overlap-steps.js'
import { planRejectedWrites } from './fault-plans/reject-one-write.js'
import { planRestarts } from './fault-plans/restart-idle-operator.js'
import { planStaleLists } from './fault-plans/serve-stale-list.js'
import { planWatchGaps } from './fault-plans/skip-watch-events.js'
import { planDowntime } from './fault-plans/stop-operator-during-step.js'
import { planUpgrades } from './fault-plans/upgrade-operator.js'
import type { RunOutline } from './reference-run-outline.js'

const planners: readonly Planner[] = [
  planLeaderTakeover, // These plans start first, because other plans can run while they wait for a lease to expire.
  planUpgrades,
  planKills,
  planStaleLists,
  planLostResponses,
  planLostResponsesWithLateWatch,
  planRejectedWrites,
  planFailedReads,
  planConflicts,
  planLateWatches,
  planWatchGaps,
  planBrokenWatches,
  planDowntime,
  planRestarts,
  planDrift,
  planOverlaps,
  planIdlePeriods,
  planSilentWatches
]

/**
 * Only this many of the highest-priority plans are generally extended past the step of their fault. For a small
 * operator, that is all plans. `withLastStep` lists the kinds that are always or never extended.
 */
const extendedPlansMax = 80

/**
 * Returns the best plan of each kind, and then the others. The kinds take turns, and a kind gets more turns while its
 * plans rank high.
 */
export function generatePlans(outline: RunOutline, { allGoOn = false, hasTimeLimit = true } = {}): Plan[] {
  const [countIds, countTargets] = [createCounter(), createCounter()]
  const named = planners.flatMap(planner =>
    planner(outline)
      .map(({ rank, idParts, ...plan }) => {
        const id = [plan.kind, plan.step, ...idParts].map(part => String(part).replaceAll(/[^\w.-]/g, '_')).join(':')
        // Ids omit API groups and namespaces, so duplicates are possible and get a numeric suffix.
        const occurrence = countIds(id)
        // Another request of the same verb and resource mostly runs the same code.
        const repeats = plan.write
          ? countTargets(`${plan.kind} ${plan.step} ${plan.write.verb} ${plan.write.resource}`)
          : 1
        return { plan: { id: occurrence === 1 ? id : `${id}+${occurrence}`, ...plan }, rank, repeats }
      })
      .sort((a, b) => a.rank - b.rank || a.repeats - b.repeats)
      .map(({ plan, rank }, turn) => ({ plan, order: (turn + 1) * rank ** 1.5 }))
  )
  const sorted = named.sort((a, b) => a.order - b.order)
  const kinds = new Set<string>()
  const firstOfEachKind = sorted.filter(({ plan }) => !kinds.has(plan.kind) && kinds.add(plan.kind))
  const plans = [...new Set([...firstOfEachKind, ...sorted])].map(({ plan }, position) =>
    withLastStep(outline, plan, allGoOn || position < extendedPlansMax)
  )
  if (hasTimeLimit) return plans
  // All plans will run. That is cheapest if those for early steps start the runs, so that the others can continue them.
  const stepIndexOf = ({ step }: Plan): number => outline.steps.findIndex(({ name }) => name === step)
  return [...plans.slice(0, kinds.size), ...plans.slice(kinds.size).sort((a, b) => stepIndexOf(a) - stepIndexOf(b))]
}

/** Returns a function that tells how often it has been called with a key. */
function createCounter(): (key: string) => number {
  const counts = new Map<string, number>()
  return key => counts.set(key, (counts.get(key) ?? 0) + 1).get(key) as number
}

/**
 * Extends a plan past the step of its fault. Even if the cluster state matches the reference, the operator's in-memory
 * state may be wrong, and only later steps reveal that.
 */
function withLastStep({ steps }: RunOutline, plan: Plan, isLikely: boolean): Plan {
  const next = steps.findIndex(({ name }) => name === plan.step) + (plan.skips ? 2 : 1)
  // In-memory state that was lost in a restart may not be needed until the objects are deleted.
  const last = plan.kind === 'restart' || plan.kind === 'upgrade' ? Math.max(next, steps.length - 2) : next
  // `kill` plans are not extended, because `restart` plans already cover the loss of in-memory state. `rest` plans are
  // not extended, because the reference does not apply after a long idle period.
  const isExtended =
    plan.kind !== 'kill' &&
    plan.kind !== 'rest' &&
    (isLikely || ['restart', 'upgrade', 'break', 'gap'].includes(plan.kind))
  const step = isExtended ? steps[last] : undefined
  return step === undefined ? plan : { ...plan, lastStep: step.name }
}
