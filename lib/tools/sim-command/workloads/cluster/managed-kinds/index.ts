// The kinds other than Deployments that users create and controllers manage. To add a kind, add one file and one line
// here.

import type { ApiObject } from '../../../../../kubernetes/object/index.js'
import { daemonSets } from './daemon-sets.js'
import { budgets } from './disruption-budgets.js'
import { jobs, ttlJobs } from './jobs.js'
import type { ManagedKind, SettledState } from './managed-kind.js'
import { statefulSets } from './stateful-sets.js'
import { claims, volumes } from './volume-claims.js'

const asManagedKind = <T extends ApiObject>(kind: ManagedKind<T>): ManagedKind => kind as unknown as ManagedKind

export const managedKinds: readonly ManagedKind[] = [
  asManagedKind(statefulSets),
  asManagedKind(daemonSets),
  asManagedKind(jobs),
  asManagedKind(ttlJobs),
  asManagedKind(budgets),
  asManagedKind(volumes),
  asManagedKind(claims)
]

/** The existing objects of each kind, in the order of `managedKinds`. */
export type ManagedObjects = readonly (readonly ApiObject[])[]

/** Returns a message for each managed object that has not reached its desired state. */
export const checkManagedObjects = (objectsByKind: ManagedObjects, state: SettledState): string[] =>
  managedKinds.flatMap((kind, index) =>
    objectsOfEntry(kind, objectsByKind[index] ?? []).flatMap(object => kind.findProblems(object, state))
  )

/**
 * Several entries can share a Kubernetes kind, so each selects only the objects whose names end with the entry's name.
 */
const objectsOfEntry = ({ name }: ManagedKind, objects: readonly ApiObject[]): readonly ApiObject[] =>
  objects.filter(({ metadata }) => metadata.name?.endsWith(`-${name}`))

export { completions, isComplete } from './jobs.js'
export type { ManagedKind } from './managed-kind.js'
