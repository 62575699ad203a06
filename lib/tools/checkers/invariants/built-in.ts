// The invariants that every cluster eventually satisfies once faults and requests stop. Pods may still fail and images
// may be missing: it is enough that the controller responsible for each object has done its work.

import type { ApiObject, OwnerReference } from '../../../kubernetes/object/index.js'
import { firstLines } from '../../../runtime/std/index.js'
import type { ClusterSnapshot } from './cluster-snapshot.js'
import { describeObject, type Invariants } from './invariant-checker.js'

const linesMax = 20

export const builtInInvariants: Invariants = {
  'what is being deleted goes': snapshot =>
    checkEachObject(snapshot, object => {
      const { deletionTimestamp, finalizers = [] } = object.metadata
      if (deletionTimestamp === undefined) return undefined
      // `finalizers` may be empty for a namespace, which has its own finalizer in its spec and waits for its contents
      // to be deleted.
      return `${describeObject(object)} still exists${finalizers.length === 0 ? '' : `: it waits for ${finalizers.join(', ')}`}`
    }),
  'what has lost all its owners goes': snapshot =>
    checkEachObject(snapshot, object => {
      const { ownerReferences: owners = [], deletionTimestamp, namespace } = object.metadata
      if (
        owners.length === 0 ||
        deletionTimestamp !== undefined ||
        owners.some(owner => ownerExists(snapshot, owner, namespace))
      )
        return undefined
      return `${describeObject(object)} still exists without ${owners.map(({ kind, name }) => `${kind} ${name}`).join(' and ')}`
    }),
  'what was asked of a controller has been seen by it': snapshot =>
    checkEachObject(snapshot, object => {
      const { status } = object as { status?: { observedGeneration?: unknown } }
      const { generation } = object.metadata
      const observedGeneration = status?.observedGeneration
      if (typeof observedGeneration !== 'number' || generation === undefined || observedGeneration >= generation)
        return undefined
      return `${describeObject(object)} has generation ${generation}, but observedGeneration ${observedGeneration}`
    })
}

function checkEachObject(
  snapshot: ClusterSnapshot,
  findProblem: (object: ApiObject) => string | undefined
): string | undefined {
  const lines: string[] = []
  for (const object of snapshot.all()) {
    const line = findProblem(object)
    if (line !== undefined) lines.push(line)
  }
  return lines.length === 0 ? undefined : firstLines(lines, linesMax).join('\n')
}

/**
 * Whether the owner exists by the garbage collector's rules: it must be in the same namespace, or be cluster-scoped.
 */
function ownerExists(
  snapshot: ClusterSnapshot,
  { kind, name, uid }: OwnerReference,
  namespace: string | undefined
): boolean {
  const owner = snapshot.ofUid(uid)
  return (
    owner?.kind === kind &&
    owner.metadata.name === name &&
    (owner.metadata.namespace === undefined || owner.metadata.namespace === namespace)
  )
}
