// Describes a kind that a controller manages: what users create, and what must exist once the cluster has settled.

import type { Resource } from '../../../kubernetes/client/index.js'
import type { Node, PersistentVolume, Pod } from '../../../kubernetes/kinds/index.js'
import { type ApiObject, controllerOf, isConditionTrue } from '../../../kubernetes/object/index.js'
import { images } from '../user-objects.js'

/** Draws a number below a bound. */
export type Below = (bound: number) => number

/** One of each user's, called `USER-name`. */
export interface ManagedKind<T extends ApiObject = ApiObject> {
  readonly resource: Resource<T>
  readonly name: string
  readonly make: (name: string, below: Below) => object
  readonly patch: (below: Below) => object
  /** Nobody but controllers deletes it. */
  readonly isLeft?: true
  /** Its pods are over one day, and stay to be looked at. */
  readonly isWork?: true
  /** Empty: it is as asked for. */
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

/** Ready pods of its newest template. */
export const goodPods = (
  pods: readonly Pod[],
  owner: ApiObject & { readonly spec: { readonly template: { readonly spec: Pod['spec'] } } }
) =>
  pods.filter(pod => isPodOf(pod, owner) && isReady(pod) && pod.spec.containers[0]?.image === owner.spec.template.spec.containers[0]?.image)

export const sorted = (names: readonly (string | undefined)[]): string => [...names].sort().join(' ')

/** A complaint, unless both say the same. */
export const differing = ({ kind, metadata }: ApiObject, found: string, wanted: string): readonly string[] =>
  found === wanted ? [] : [`${kind ?? ''} ${metadata.name}: ${found}, not ${wanted}`]
