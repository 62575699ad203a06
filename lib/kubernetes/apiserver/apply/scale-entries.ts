// Translates the ownership of the replicas field between a Scale and its parent object.
//
// This follows k8s.io/apimachinery/pkg/util/managedfields/scalehandler.go.

import { type FieldSet, hasPath, isSameManager, lessened, type ManagedFieldsEntry, sortedEntries } from '../../object/index.js'

const ofScale = ['spec', 'replicas']

/** The path of the replicas field in the parent object. In a Scale it is always `spec.replicas`. */
export type ReplicasPath = readonly string[]

const setOf = (path: ReplicasPath): FieldSet => path.reduceRight<FieldSet>((inner, name) => ({ [`f:${name}`]: inner }), {})
const owns = ({ fieldsV1 = {} }: ManagedFieldsEntry, path: ReplicasPath): boolean =>
  hasPath(
    fieldsV1,
    path.map(name => `f:${name}`)
  )

export const entriesOfScale = (parent: readonly ManagedFieldsEntry[], path: ReplicasPath = ofScale): ManagedFieldsEntry[] =>
  parent.filter(entry => owns(entry, path)).map(entry => ({ ...entry, apiVersion: 'autoscaling/v1', fieldsV1: setOf(ofScale) }))

/** Returns the parent's managedFields, updated from those of its Scale. `apiVersion` is the parent's version. */
export function entriesOfParent(
  parent: readonly ManagedFieldsEntry[],
  scale: readonly ManagedFieldsEntry[],
  apiVersion: string,
  path: ReplicasPath = ofScale
): ManagedFieldsEntry[] {
  const owners = scale.filter(entry => owns(entry, ofScale)).map(entry => ({ ...entry, apiVersion, fieldsV1: setOf(path) }))
  const kept = parent.flatMap(entry => {
    // As upstream, a manager keeps the replicas field as long as it owns any field of the Scale, even an empty spec.
    const keeps = !owns(entry, path) || scale.some(other => isSameManager(other, entry))
    return keeps ? [entry] : lessened(entry, setOf(path))
  })
  // As upstream, an entry that is added through the Scale has no timestamp.
  const added = owners.filter(owner => !kept.some(entry => isSameManager(owner, entry))).map(({ time: _time, ...entry }) => entry)
  return sortedEntries([...kept, ...added])
}
