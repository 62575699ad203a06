// These plans take hours of the cluster's time, so they exist only for an operator that follows its clock.
//
// `rest` plans let time pass after a step, and find timers that do harm. The `silent` plan finds watches that have no
// timeout.

import { appliedSteps, type Planner } from './draft-plan.js'

export const planIdlePeriods: Planner = outline =>
  appliedSteps(outline)
    .filter(({ role }) => outline.followsClock && role === 'user')
    .map(({ name: step }, index, all) => ({
      kind: 'rest',
      step,
      idParts: [],
      rank: index === all.length - 1 ? 1 : 2,
      text: 'time passes after the cluster has settled',
      why: 'Most objects stay unchanged for months, while the timers of the operator keep firing.'
    }))

/** One plan is enough, since whether a watch has a timeout does not depend on the step. */
export const planSilentWatches: Planner = outline =>
  appliedSteps(outline)
    .filter(({ applied, writes }) => outline.followsClock && applied.length > 0 && writes.length > 0)
    .slice(0, 1)
    .map(({ name: step }) => ({
      kind: 'silent',
      step,
      idParts: [],
      rank: 1,
      text: "the connections of the operator's watches go silent and are never closed",
      why: 'A proxy or a firewall can drop a connection without telling the client. Only a timeout or a ping reveals that.'
    }))
