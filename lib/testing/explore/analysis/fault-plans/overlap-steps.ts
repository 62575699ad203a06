// `overlap` plans apply the next step while the operator is in the middle of this one. They find work that it finishes
// for a spec that no longer exists, and updates that it misses while it is busy.

import { type PlanDraft, type Planner, plannedWrites } from './draft-plan.js'

const why = 'People and pipelines change an object without waiting for its operator.'

export const planOverlaps: Planner = outline => {
  const steps = outline.steps.filter(({ role }) => role === 'user')
  const first = steps.find(({ writes }) => writes.length > 0)
  return plannedWrites(outline).flatMap(({ phrase, isRoutine, ...target }): PlanDraft | [] => {
    const next = steps.find((_, index) => steps[index - 1]?.name === target.step)
    if (next === undefined || next.applied.length === 0 || isRoutine) return []
    const text = `step ${next.name} is applied right after the operator made ${phrase}`
    return { ...target, kind: 'overlap', skips: true, rank: target.step === first?.name ? 3 : 2, text, why }
  })
}
