// Scale entries: who owns the number of replicas, as seen by a scale and by the object it is the scale of.
//
// As k8s.io/apimachinery/pkg/util/managedfields/scalehandler.go.

import { type FieldSet, hasPath, isSameManager, lessened, type ManagedFieldsEntry, sortedEntries } from '../../object/index.js'

const ofScale = ['spec', 'replicas']

/** Where the object keeps the number; the scale itself keeps it in `spec.replicas`. */
export type ReplicasPath = readonly string[]

const setOf = (path: ReplicasPath): FieldSet => path.reduceRight<FieldSet>((inner, name) => ({ [`f:${name}`]: inner }), {})
const owns = ({ fieldsV1 = {} }: ManagedFieldsEntry, path: ReplicasPath): boolean =>
  hasPath(
    fieldsV1,
    path.map(name => `f:${name}`)
  )

export const entriesOfScale = (parent: readonly ManagedFieldsEntry[], path: ReplicasPath = ofScale): ManagedFieldsEntry[] =>
  parent.filter(entry => owns(entry, path)).map(entry => ({ ...entry, apiVersion: 'autoscaling/v1', fieldsV1: setOf(ofScale) }))

/** The parent's entries after its scale's became these. `apiVersion`: the parent's. */
export function entriesOfParent(
  parent: readonly ManagedFieldsEntry[],
  scale: readonly ManagedFieldsEntry[],
  apiVersion: string,
  path: ReplicasPath = ofScale
): ManagedFieldsEntry[] {
  const owners = scale.filter(entry => owns(entry, ofScale)).map(entry => ({ ...entry, apiVersion, fieldsV1: setOf(path) }))
  const kept = parent.flatMap(entry => {
    // As upstream, a manager keeps the replicas while it owns anything of the scale, even an empty spec.
    const keeps = !owns(entry, path) || scale.some(other => isSameManager(other, entry))
    return keeps ? [entry] : lessened(entry, setOf(path))
  })
  // As upstream, an entry that a scale adds has no time.
  const added = owners.filter(owner => !kept.some(entry => isSameManager(owner, entry))).map(({ time: _time, ...entry }) => entry)
  return sortedEntries([...kept, ...added])
}
