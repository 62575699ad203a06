// Builds update plans. Such a plan injects no fault. It reaches the same spec by two routes, an update and a fresh
// start, so that the results can be compared.

import { type ApiObject, deepEqual, isCustomResource } from '../../../../kubernetes/object/index.js'
import type { KubernetesObject } from '../../../index.js'
import {
  type FieldPlanInfo,
  type FieldSchema,
  mergePatchOf,
  type UpdateSteps,
  type VersionPair
} from '../../analysis/index.js'
import type { WorkloadStep } from '../options-progress-and-result.js'

export interface UpdatePlan extends Partial<FieldPlanInfo> {
  readonly id: string
  readonly text: string
  /** The last of the user's steps that the plan runs. */
  readonly step: string
  /** True for a field plan whose update begins with the user's own objects. */
  readonly startsFromSample?: boolean
  /** True for a field plan that sets several fields at once. */
  readonly isCombined?: boolean
  routes(): UpdateRoutes
  /** Set if the update changes one custom object. */
  readonly sample?: UpdateSample
}

export interface UpdateRoutes {
  readonly fresh: readonly WorkloadStep[]
  readonly updated: readonly WorkloadStep[]
  /** A fresh start with the old spec, if `updated` does not begin with one. */
  readonly oldFresh?: readonly WorkloadStep[]
  readonly steps: UpdateSteps
}

export interface UpdateSample {
  versions(): VersionPair
  readonly schema?: FieldSchema
  /** Returns the routes for other versions of the object. */
  routesFor(versions: VersionPair): UpdateRoutes
}

/** These step names cannot collide with the user's, which contain no spaces. */
const updateStepName = 'with the change'
export const undoStepName = 'without the change'

export const keyOf = ({ apiVersion, kind, metadata }: ApiObject): string =>
  `${apiVersion.replace(/\/?[^/]*$/, '')} ${kind} ${metadata.namespace || 'default'} ${metadata.name}`

export const objectsInSteps = (steps: readonly WorkloadStep[]): KubernetesObject[] =>
  steps.flatMap(step => ('objects' in step ? step.objects : []))

/**
 * Returns steps that create each object in its last version and never update it. `others` take the place of those
 * versions.
 */
export function freshSteps(steps: readonly WorkloadStep[], ...others: readonly ApiObject[]): WorkloadStep[] {
  const last = new Map([...objectsInSteps(steps), ...others].map(object => [keyOf(object), object as KubernetesObject]))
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

/**
 * The updated run goes from the first version to the second and back. Going back never removes the whole spec, with its
 * defaults.
 */
export function routesBetween(
  steps: readonly WorkloadStep[],
  [first, second]: VersionPair,
  more: Partial<UpdateSteps> = {}
): UpdateRoutes {
  const patchStep = (name: string, from: ApiObject, to: ApiObject): WorkloadStep => ({
    name,
    run: ({ client }) =>
      client.patch(
        mergePatchOf(from, name === undoStepName && 'spec' in from ? { spec: {}, ...to } : to) as KubernetesObject
      )
  })
  const fresh = freshSteps(steps, second)
  return {
    fresh,
    updated: [
      ...freshSteps(steps, first),
      patchStep(updateStepName, first, second),
      patchStep(undoStepName, second, first)
    ],
    steps: { ...more, update: updateStepName, undo: undoStepName, fresh: fresh.at(-1)?.name ?? '' }
  }
}

/**
 * Returns a plan for each step that changes an object of an earlier step. There are no plans from the first `run` step
 * on, because its effect on the specs is unknown.
 */
export function buildUpdatePlans(steps: readonly WorkloadStep[]): UpdatePlan[] {
  return steps.flatMap(({ name }, at): UpdatePlan | [] => {
    const updated = steps.slice(0, at + 1)
    if (updated.some(step => 'run' in step)) return []
    const earlier = new Map(objectsInSteps(steps.slice(0, at)).map(object => [keyOf(object), object]))
    const changes = objectsInSteps(updated.slice(at)).flatMap((object): VersionPair[] => {
      const before = earlier.get(keyOf(object))
      return before === undefined || deepEqual(before, object) ? [] : [[before, object]]
    })
    const [change, ...others] = changes
    if (change === undefined) return []
    const fresh = freshSteps(updated)
    const oldFresh = freshSteps(steps.slice(0, at))
    const afterUpdates = !deepEqual(oldFresh, steps.slice(0, at)) && { oldFresh }
    const sample = { versions: () => change, routesFor: (versions: VersionPair) => routesBetween(updated, versions) }
    return {
      id: `update:${name}`,
      text: `step ${name} updates ${changes.map(([{ kind, metadata }]) => `${kind} ${metadata.name}`).join(', ')}`,
      step: name,
      routes: () => ({ fresh, updated, ...afterUpdates, steps: { update: name, fresh: fresh.at(-1)?.name ?? '' } }),
      ...(others.length === 0 && isCustomResource(change[0]) && { sample })
    }
  })
}
