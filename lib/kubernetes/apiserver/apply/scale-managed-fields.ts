// Translates the ownership of the replicas field between a Scale and its parent object.
//
// This follows k8s.io/apimachinery/pkg/util/managedfields/scalehandler.go.

import {
  type FieldSet,
  hasPath,
  isSameManager,
  type ManagedFieldsEntry,
  sortedEntries,
  withoutLostFields
} from '../../object/index.js'

const scaleReplicasPath = ['spec', 'replicas']

/** The path of the replicas field in the parent object. In a Scale it is always `spec.replicas`. */
export type ReplicasPath = readonly string[]

const setOf = (path: ReplicasPath): FieldSet =>
  path.reduceRight<FieldSet>((inner, name) => ({ [`f:${name}`]: inner }), {})
const owns = ({ fieldsV1 = {} }: ManagedFieldsEntry, path: ReplicasPath): boolean =>
  hasPath(
    fieldsV1,
    path.map(name => `f:${name}`)
  )

export const entriesOfScale = (
  parent: readonly ManagedFieldsEntry[],
  path: ReplicasPath = scaleReplicasPath
): ManagedFieldsEntry[] =>
  parent
    .filter(entry => owns(entry, path))
    .map(entry => ({ ...entry, apiVersion: 'autoscaling/v1', fieldsV1: setOf(scaleReplicasPath) }))

/** Returns the parent's managedFields, updated from those of its Scale. `apiVersion` is the parent's version. */
export function entriesOfParent(
  parent: readonly ManagedFieldsEntry[],
  scale: readonly ManagedFieldsEntry[],
  apiVersion: string,
  path: ReplicasPath = scaleReplicasPath
): ManagedFieldsEntry[] {
  const owners = scale
    .filter(entry => owns(entry, scaleReplicasPath))
    .map(entry => ({ ...entry, apiVersion, fieldsV1: setOf(path) }))
  const retained = parent.flatMap(entry => {
    // As upstream, a manager keeps the replicas field as long as it owns any field of the Scale, even an empty spec.
    const keeps = !owns(entry, path) || scale.some(other => isSameManager(other, entry))
    return keeps ? [entry] : withoutLostFields(entry, setOf(path))
  })
  // As upstream, an entry that is added through the Scale has no timestamp.
  const added = owners
    .filter(owner => !retained.some(entry => isSameManager(owner, entry)))
    .map(({ time: _time, ...entry }) => entry)
  return sortedEntries([...retained, ...added])
}
