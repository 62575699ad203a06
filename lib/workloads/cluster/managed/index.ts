// The kinds other than Deployments that users create and controllers manage. To add a kind, add one file and one line here.

import type { ApiObject } from '../../../kubernetes/object/index.js'
import { budgets } from './budgets.js'
import { claims, volumes } from './claims.js'
import { daemonSets } from './daemon-sets.js'
import { jobs, passingJobs } from './jobs.js'
import type { Calm, ManagedKind } from './managed-kind.js'
import { statefulSets } from './stateful-sets.js'

const kept = <T extends ApiObject>(one: ManagedKind<T>): ManagedKind => one as unknown as ManagedKind

export const managedKinds: readonly ManagedKind[] = [
  kept(statefulSets),
  kept(daemonSets),
  kept(jobs),
  kept(passingJobs),
  kept(budgets),
  kept(volumes),
  kept(claims)
]

/** The existing objects of each kind, in the order of `managedKinds`. */
export type KeptObjects = readonly (readonly ApiObject[])[]

/** Returns a message for each managed object that has not reached its desired state. */
export const managedMissing = (kept: KeptObjects, calm: Calm): string[] =>
  managedKinds.flatMap((one, at) => ofOne(one, kept[at] ?? []).flatMap(object => one.missing(object, calm)))

/** Several entries can share a Kubernetes kind, so each selects only the objects whose names end with the entry's name. */
const ofOne = ({ name }: ManagedKind, objects: readonly ApiObject[]): readonly ApiObject[] =>
  objects.filter(({ metadata }) => metadata.name?.endsWith(`-${name}`))

export { completions, isComplete } from './jobs.js'
export type { ManagedKind } from './managed-kind.js'
