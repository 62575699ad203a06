// Builds update plans. Such a plan injects no fault. It reaches the same spec by two routes, an update and a fresh
// start, so that the results can be compared.

import { type ApiObject, deepEqual, isCustom } from '../../../kubernetes/object/index.js'
import type { KubernetesObject } from '../../../testing/index.js'
import { type FieldSchema, mergePatchOf, type UpdateSteps, type Versions } from '../../analysis/index.js'
import type { Step } from '../options.js'

export interface UpdatePlan {
  readonly id: string
  readonly text: string
  /** The last of the user's steps that the plan runs. */
  readonly step: string
  /** For a field plan, the field that it edits. */
  readonly field?: string
  /** The edit is not expected to have an effect. */
  readonly isNeutral?: boolean
  routes(): Routes
  /** Set if the update changes one custom object. */
  readonly sample?: Sample
}

export interface Routes {
  readonly fresh: readonly Step[]
  readonly updated: readonly Step[]
  readonly steps: UpdateSteps
}

export interface Sample {
  versions(): Versions
  readonly schema?: FieldSchema
  /** Returns the routes for other versions of the object. */
  routesFor(versions: Versions): Routes
}

/** These step names cannot collide with the user's, which contain no spaces. */
const update = 'with the change'
export const undo = 'without the change'

export const keyOf = ({ apiVersion, kind, metadata }: ApiObject): string =>
  `${apiVersion.replace(/\/?[^/]*$/, '')} ${kind} ${metadata.namespace || 'default'} ${metadata.name}`

export const objectsIn = (steps: readonly Step[]): KubernetesObject[] => steps.flatMap(step => ('objects' in step ? step.objects : []))

/** Returns steps that create each object in its last version and never update it. `others` take the place of those versions. */
export function freshSteps(steps: readonly Step[], ...others: readonly ApiObject[]): Step[] {
  const last = new Map([...objectsIn(steps), ...others].map(object => [keyOf(object), object as KubernetesObject]))
  const take = (key: string): KubernetesObject | [] => {
    const object = last.get(key)
    last.delete(key)
    return object ?? []
  }
  return steps.flatMap(step => {
    if (!('objects' in step)) return step
    const objects = step.objects.map(keyOf).flatMap(take)
    return objects.length === 0 ? [] : deepEqual(objects, step.objects) ? step : { name: step.name, objects }
  })
}

/** The updated run goes from the first version to the second and back. */
export function routesBetween(steps: readonly Step[], [first, second]: Versions, more: Partial<UpdateSteps> = {}): Routes {
  const patching = (name: string, from: ApiObject, to: ApiObject): Step => ({
    name,
    run: ({ client }) => client.patch(mergePatchOf(from, to) as KubernetesObject)
  })
  const fresh = freshSteps(steps, second)
  return {
    fresh,
    updated: [...freshSteps(steps, first), patching(update, first, second), patching(undo, second, first)],
    steps: { ...more, update, undo, fresh: fresh.at(-1)?.name ?? '' }
  }
}

/**
 * Returns a plan for each step that changes an object of an earlier step. There are no plans from the first `run` step
 * on, because its effect on the specs is unknown.
 */
export function updatePlansOf(steps: readonly Step[]): UpdatePlan[] {
  return steps.flatMap(({ name }, at): UpdatePlan | [] => {
    const updated = steps.slice(0, at + 1)
    if (updated.some(step => 'run' in step)) return []
    const earlier = new Map(objectsIn(steps.slice(0, at)).map(object => [keyOf(object), object]))
    const changes = objectsIn(updated.slice(at)).flatMap((object): Versions[] => {
      const before = earlier.get(keyOf(object))
      return before === undefined || deepEqual(before, object) ? [] : [[before, object]]
    })
    const [change, ...others] = changes
    if (change === undefined) return []
    const fresh = freshSteps(updated)
    const sample = { versions: () => change, routesFor: (versions: Versions) => routesBetween(updated, versions) }
    return {
      id: `update:${name}`,
      text: `step ${name} updates ${changes.map(([{ kind, metadata }]) => `${kind} ${metadata.name}`).join(', ')}`,
      step: name,
      routes: () => ({ fresh, updated, steps: { update: name, fresh: fresh.at(-1)?.name ?? '' } }),
      ...(others.length === 0 && isCustom(change[0]) && { sample })
    }
  })
}
