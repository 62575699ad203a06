// Describes a kind that a controller manages: what users create, and what must exist once the cluster has settled.

import type { Resource } from '../../../kubernetes/client/index.js'
import type { Node, PersistentVolume, Pod } from '../../../kubernetes/kinds/index.js'
import { type ApiObject, controllerOf, isConditionTrue } from '../../../kubernetes/object/index.js'
import { images } from '../user-objects.js'

/** Returns a random integer that is at least 0 and less than `bound`. */
export type Below = (bound: number) => number

/** Each user creates at most one object per entry, named `<user>-<name>`. */
export interface ManagedKind<T extends ApiObject = ApiObject> {
  readonly resource: Resource<T>
  readonly name: string
  readonly make: (name: string, below: Below) => object
  readonly patch: (below: Below) => object
  /** If set, users never delete the object. Only a controller does. */
  readonly isLeft?: true
  /** If set, the object's pods terminate and are then kept for inspection. */
  readonly isWork?: true
  /** Lists how the object differs from its desired state. An empty list means that it has converged. */
  readonly missing: (object: T, calm: Calm) => readonly string[]
}

export interface Calm {
  readonly nodes: readonly Node[]
  readonly pods: readonly Pod[]
  readonly volumes: readonly PersistentVolume[]
}

export const imageOf = (below: Below): string => images[below(images.length)] as string
export const changedImage = (image: string): object => ({ spec: { template: { spec: { containers: [{ name: 'web', image }] } } } })

export const isPodOf = (pod: Pod, owner: ApiObject): boolean => controllerOf(pod)?.uid === owner.metadata.uid
export const isReady = (pod: Pod): boolean => isConditionTrue(pod.status?.conditions, 'Ready')

/** Returns the owner's Ready pods that run the image of its current template. */
export const goodPods = (
  pods: readonly Pod[],
  owner: ApiObject & { readonly spec: { readonly template: { readonly spec: Pod['spec'] } } }
) =>
  pods.filter(pod => isPodOf(pod, owner) && isReady(pod) && pod.spec.containers[0]?.image === owner.spec.template.spec.containers[0]?.image)

export const sorted = (names: readonly (string | undefined)[]): string => [...names].sort().join(' ')

/** Returns one error message if the two values differ, and none if they are equal. */
export const differing = ({ kind, metadata }: ApiObject, found: string, wanted: string): readonly string[] =>
  found === wanted ? [] : [`${kind ?? ''} ${metadata.name}: ${found}, not ${wanted}`]
