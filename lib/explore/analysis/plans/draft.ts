// A draft is a plan that has no id or position yet. Each kind of plan is a function that returns drafts.

import { type Outline, type StepOutline, writeKey } from '../outline.js'
import type { Plan, WriteName } from '../plan.js'
import { objectName, shortResource } from '../requests.js'

export type Planner = (outline: Outline) => Draft[]

export interface Draft extends Omit<Plan, 'id'> {
  /** The parts of the plan's id that follow the kind and the step. */
  readonly words: readonly (string | number)[]
  /** Rank 1 runs first. */
  readonly rank: 1 | 2 | 3
}

export interface PlannedWrite extends Pick<Draft, 'step' | 'words'> {
  readonly write: WriteName
  /** Describes the write, for example `its 2nd update of configmaps default/web`. */
  readonly phrase: string
  /** True for a repeated status write, or one of many writes to the same object. Few bugs depend on such writes. */
  readonly isRoutine: boolean
}

/**
 * Returns the writes to inject faults into. The step that recreates the objects mostly repeats earlier writes, and
 * those repeats are left out.
 */
export function plannedWrites({ steps }: Outline): PlannedWrite[] {
  const earlier = new Set(steps.flatMap(({ role, writes }) => (role === 'user' ? writes.map(writeKey) : [])))
  return steps.flatMap(({ name: step, role, writes }) =>
    writes
      .filter(write => role !== 'again' || !earlier.has(writeKey(write)))
      .map(write => ({
        step,
        write,
        words: [write.verb, shortResource(write.resource), write.name, write.nth],
        phrase: phraseOf(write),
        isRoutine: write.nth > (write.resource.endsWith('/status') ? 1 : 2)
      }))
  )
}

export function phraseOf({ verb, resource, namespace, name, nth }: WriteName): string {
  const ordinal = nth === 1 ? '' : `${nth}${nth % 100 >= 11 && nth % 100 <= 13 ? 'th' : (['th', 'st', 'nd', 'rd'][nth % 10] ?? 'th')} `
  return `its ${ordinal}${verb} of ${resource} ${objectName(namespace, name)}`.trimEnd()
}

export interface Watches extends Pick<Draft, 'words'> {
  readonly resource: string
  /** Describes the watch, for example `the operator's watch on pods`. */
  readonly phrase: string
  /** True if the step or the operator writes this resource. */
  readonly isWritten: boolean
}

/** Resources that only Kubernetes changes in a step, such as garbage-collected children, share one plan if there are many. */
export function watchesOf(step: StepOutline, resources: readonly string[]): Watches[] {
  const isWritten = (resource: string): boolean =>
    step.applied.includes(resource) || step.writes.some(write => write.resource.split('/')[0] === resource)
  const others = resources.filter(resource => !isWritten(resource))
  const alone = others.length > othersAloneMax ? resources.filter(isWritten) : resources
  const each = alone.map(resource => ({
    resource,
    words: [shortResource(resource)],
    phrase: `the operator's watch on ${resource}`,
    isWritten: isWritten(resource)
  }))
  const phrase = `each of the operator's watches on ${others.map(shortResource).sort().join(', ')}`
  return alone === resources ? each : [...each, { resource: others.join(), words: ['others'], phrase, isWritten: false }]
}

const othersAloneMax = 3

export const appliedSteps = ({ steps }: Outline): StepOutline[] => steps.filter(({ role }) => role !== 'start')

/**
 * Returns the steps that an operator can miss entirely, each paired with the next step. The first step is excluded,
 * because missing it would be a different workload. A deletion with a finalizer is excluded, because it waits until the
 * operator has seen it.
 */
export function missableSteps({ steps }: Outline): (readonly [StepOutline, StepOutline])[] {
  const first = steps.findIndex(({ writes, role }) => role === 'user' && writes.length > 0)
  return steps.flatMap((step, at) => {
    const next = steps[at + 1]
    if (next === undefined || at <= first || step.waitsForFinalizer || step.applied.length === 0) return []
    return (step.role === 'user' && next.role === 'user') || next.role === 'again' ? [[step, next] as const] : []
  })
}

/**
 * Returns a variant of the plan in which the cache catches up in the middle of a reconcile, so that the reconcile sees
 * both stale and current state.
 */
export const waking = (draft: Draft): Draft => ({
  ...draft,
  wakes: true,
  words: [...draft.words, 'wakes'],
  text: `${draft.text}; its cache catches up during its next write`
})
