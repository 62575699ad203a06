// The invariants that every cluster eventually satisfies once faults and requests stop. Pods may still fail and images may be missing: it
// is enough that the controller responsible for each object has done its work.

import type { ApiObject, OwnerReference } from '../../kubernetes/object/index.js'
import { firstLines } from '../../runtime/std/index.js'
import { type Laws, textOfObject } from './laws.js'
import type { Moment } from './moment.js'

const linesMax = 20

export const standing: Laws = {
  'what is being deleted goes': now =>
    each(now, object => {
      const { deletionTimestamp, finalizers = [] } = object.metadata
      if (deletionTimestamp === undefined) return undefined
      // The list may be empty for a namespace, which has its own finalizer in its spec and waits for its contents to be deleted.
      return `${textOfObject(object)} still exists${finalizers.length === 0 ? '' : `: it waits for ${finalizers.join(', ')}`}`
    }),
  'what has lost all its owners goes': now =>
    each(now, object => {
      const { ownerReferences: owners = [], deletionTimestamp, namespace } = object.metadata
      if (owners.length === 0 || deletionTimestamp !== undefined || owners.some(owner => isThere(now, owner, namespace))) return undefined
      return `${textOfObject(object)} still exists without ${owners.map(({ kind, name }) => `${kind} ${name}`).join(' and ')}`
    }),
  'what was asked of a controller has been seen by it': now =>
    each(now, object => {
      const { status } = object as { status?: { observedGeneration?: unknown } }
      const { generation } = object.metadata
      const seen = status?.observedGeneration
      if (typeof seen !== 'number' || generation === undefined || seen >= generation) return undefined
      return `${textOfObject(object)} has generation ${generation}, but observedGeneration ${seen}`
    })
}

function each(now: Moment, wrong: (object: ApiObject) => string | undefined): string | undefined {
  const lines: string[] = []
  for (const object of now.all()) {
    const line = wrong(object)
    if (line !== undefined) lines.push(line)
  }
  return lines.length === 0 ? undefined : firstLines(lines, linesMax).join('\n')
}

/** Whether the owner exists by the garbage collector's rules: it must be in the same namespace, or be cluster-scoped. */
function isThere(now: Moment, { kind, name, uid }: OwnerReference, namespace: string | undefined): boolean {
  const owner = now.ofUid(uid)
  return (
    owner?.kind === kind &&
    owner.metadata.name === name &&
    (owner.metadata.namespace === undefined || owner.metadata.namespace === namespace)
  )
}
