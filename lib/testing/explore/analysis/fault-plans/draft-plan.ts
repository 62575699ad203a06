// A draft is a plan that has no id or position yet. Each kind of plan has a planner, which is a function that returns
// drafts.

import type { Plan, RequestSelector } from '../fault-plan.js'
import { type RunOutline, requestKey, type StepOutline } from '../reference-run-outline.js'
import { namespacedName, shortResource } from '../request-classification.js'

export type Planner = (outline: RunOutline) => PlanDraft[]

export interface PlanDraft extends Omit<Plan, 'id'> {
  /** The parts of the plan's id that follow the kind and the step. */
  readonly idParts: readonly (string | number)[]
  /** A lower rank runs sooner. Rank 0 is for the faults that most often destroy data. */
  readonly rank: 0 | 1 | 2 | 3
}

export interface PlannedWrite extends Pick<PlanDraft, 'step' | 'idParts'> {
  readonly write: RequestSelector
  /** Describes the write, for example `its 2nd update of configmaps default/web`. */
  readonly phrase: string
  /** True for a repeated status write, or one of many writes to the same object. Few bugs depend on such writes. */
  readonly isRoutine: boolean
}

/**
 * Returns the writes to inject faults into. The step that recreates the objects mostly repeats earlier writes, and
 * those repeats are left out.
 */
export function plannedWrites({ steps }: RunOutline): PlannedWrite[] {
  const earlier = new Set(steps.flatMap(({ role, writes }) => (role === 'user' ? writes.map(requestKey) : [])))
  return steps.flatMap(({ name: step, role, writes }) =>
    writes
      .filter(write => role !== 'again' || !earlier.has(requestKey(write)))
      .map(write => ({
        step,
        write,
        idParts: [write.verb, shortResource(write.resource), write.name, write.nth],
        phrase: describeRequest(write),
        isRoutine: write.nth > (write.resource.endsWith('/status') ? 1 : 2)
      }))
  )
}

export function describeRequest({ verb, resource, namespace, name, nth }: RequestSelector): string {
  const ordinal =
    nth === 1
      ? ''
      : `${nth}${nth % 100 >= 11 && nth % 100 <= 13 ? 'th' : (['th', 'st', 'nd', 'rd'][nth % 10] ?? 'th')} `
  return `its ${ordinal}${verb} of ${resource} ${namespacedName(namespace, name)}`.trimEnd()
}

export interface WatchTarget extends Pick<PlanDraft, 'idParts'> {
  readonly resource: string
  /** Describes the watch, for example `the operator's watch on pods`. */
  readonly phrase: string
  /** True if the step or the operator writes this resource. */
  readonly isWritten: boolean
}

/**
 * Resources that only Kubernetes changes in a step, such as garbage-collected children, share one plan if there are
 * many.
 */
export function watchTargetsOf(step: StepOutline, resources: readonly string[]): WatchTarget[] {
  const isWritten = (resource: string): boolean =>
    step.applied.includes(resource) || step.writes.some(write => write.resource.split('/')[0] === resource)
  const others = resources.filter(resource => !isWritten(resource))
  const separate = others.length > separateWatchesMax ? resources.filter(isWritten) : resources
  const targets = separate.map(resource => ({
    resource,
    idParts: [shortResource(resource)],
    phrase: `the operator's watch on ${resource}`,
    isWritten: isWritten(resource)
  }))
  const phrase = `each of the operator's watches on ${others.map(shortResource).sort().join(', ')}`
  return separate === resources
    ? targets
    : [...targets, { resource: others.join(), idParts: ['others'], phrase, isWritten: false }]
}

const separateWatchesMax = 3

export const appliedSteps = ({ steps }: RunOutline): StepOutline[] => steps.filter(({ role }) => role !== 'start')

/**
 * Returns the steps that an operator can miss entirely, each paired with the next step. The user's steps are excluded
 * up to and including the first one in which the operator writes, because missing those would be a different workload.
 * A deletion with a finalizer is excluded, because it waits until the operator has seen it.
 */
export function missableSteps({ steps }: RunOutline): (readonly [StepOutline, StepOutline])[] {
  const first = steps.findIndex(({ writes, role }) => role === 'user' && writes.length > 0)
  return steps.flatMap((step, index) => {
    const next = steps[index + 1]
    if (next === undefined || index <= first || step.waitsForFinalizer || step.applied.length === 0) return []
    return (step.role === 'user' && next.role === 'user') || next.role === 'again' ? [[step, next] as const] : []
  })
}

/**
 * Returns a variant of the plan in which the cache catches up in the middle of a reconcile, so that the reconcile sees
 * both stale and current state.
 */
export const withCatchUpDuringWrite = (draft: PlanDraft): PlanDraft => ({
  ...draft,
  wakes: true,
  idParts: [...draft.idParts, 'wakes'],
  text: `${draft.text}; its cache catches up during its next write`
})
