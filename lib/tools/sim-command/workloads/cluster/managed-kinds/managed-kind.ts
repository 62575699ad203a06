// Describes a kind that a controller manages: what users create, and what must exist once the cluster has settled.

import type { Resource } from '../../../../../kubernetes/client/index.js'
import type { Node, PersistentVolume, Pod } from '../../../../../kubernetes/kinds/index.js'
import { type ApiObject, controllerOf, isConditionTrue } from '../../../../../kubernetes/object/index.js'
import { images } from '../user-objects.js'

/** Returns a random integer that is at least 0 and less than `bound`. */
export type RandomBelow = (bound: number) => number

/** Each user creates at most one object per entry, named `<user>-<name>`. */
export interface ManagedKind<T extends ApiObject = ApiObject> {
  readonly resource: Resource<T>
  readonly name: string
  readonly make: (name: string, randomBelow: RandomBelow) => object
  readonly patch: (randomBelow: RandomBelow) => object
  /** If set, users never delete the object. Only a controller does. */
  readonly isNeverDeleted?: true
  /** If set, the object's pods terminate and are then kept for inspection. */
  readonly runsToCompletion?: true
  /** Lists how the object differs from its desired state. An empty list means that it has converged. */
  readonly findProblems: (object: T, state: SettledState) => readonly string[]
}

export interface SettledState {
  readonly nodes: readonly Node[]
  readonly pods: readonly Pod[]
  readonly volumes: readonly PersistentVolume[]
}

export const randomImage = (randomBelow: RandomBelow): string => images[randomBelow(images.length)] as string
export const imagePatch = (image: string): object => ({
  spec: { template: { spec: { containers: [{ name: 'web', image }] } } }
})

export const isPodOf = (pod: Pod, owner: ApiObject): boolean => controllerOf(pod)?.uid === owner.metadata.uid
export const isReady = (pod: Pod): boolean => isConditionTrue(pod.status?.conditions, 'Ready')

/** Returns the owner's Ready pods that run the image of its current template. */
export const readyUpdatedPods = (
  pods: readonly Pod[],
  owner: ApiObject & { readonly spec: { readonly template: { readonly spec: Pod['spec'] } } }
) =>
  pods.filter(
    pod =>
      isPodOf(pod, owner) &&
      isReady(pod) &&
      pod.spec.containers[0]?.image === owner.spec.template.spec.containers[0]?.image
  )

export const formatSortedNames = (names: readonly (string | undefined)[]): string => names.toSorted().join(' ')

/** Returns one error message if the two values differ, and none if they are equal. */
export const describeMismatch = ({ kind, metadata }: ApiObject, actual: string, expected: string): readonly string[] =>
  actual === expected ? [] : [`${kind ?? ''} ${metadata.name}: ${actual}, not ${expected}`]
