// A draft is a plan that has no id or position yet. Each kind of plan is a function that returns drafts.

import { type Outline, type StepOutline, writeKey } from '../outline.js'
import type { Plan, WriteName } from '../plan.js'
import { objectName, shortResource } from '../requests.js'

export type Planner = (outline: Outline) => Draft[]

export interface Draft extends Omit<Plan, 'id'> {
  /** What follows the kind and the step in its id. */
  readonly words: readonly (string | number)[]
  /** Rank 1 runs first. */
  readonly rank: 1 | 2 | 3
}

export interface PlannedWrite extends Pick<Draft, 'step' | 'words'> {
  readonly write: WriteName
  /** `its 2nd update of configmaps default/web`. */
  readonly phrase: string
  /** It writes a status, or is one of many to the same object. Few bugs depend on these. */
  readonly isRoutine: boolean
}

/** Recreating the objects mostly repeats the writes of their first creation, and those are not planned twice. */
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
  /** `its watch of pods`. */
  readonly phrase: string
  /** The step or the operator writes it. */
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
 * Returns the steps that an operator can miss entirely, each with its successor. Missing the first would make a different workload, and a
 * finalizer holds a deletion until the operator has seen it.
 */
export function missableSteps({ steps }: Outline): (readonly [StepOutline, StepOutline])[] {
  const first = steps.findIndex(({ writes, role }) => role === 'user' && writes.length > 0)
  return steps.flatMap((step, at) => {
    const next = steps[at + 1]
    if (next === undefined || at <= first || step.waitsForFinalizer || step.applied.length === 0) return []
    return (step.role === 'user' && next.role === 'user') || next.role === 'again' ? [[step, next] as const] : []
  })
}

/** A variant of the plan in which the cache catches up in the middle of a reconcile, which then acts on two views. */
export const waking = (draft: Draft): Draft => ({
  ...draft,
  wakes: true,
  words: [...draft.words, 'wakes'],
  text: `${draft.text}; its cache catches up during its next write`
})
