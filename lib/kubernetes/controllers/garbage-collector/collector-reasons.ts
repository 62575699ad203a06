// Says why the garbage collector deletes an object or removes one of its owners.

import type { Cause } from '../../../runtime/actor/index.js'
import { deletionOf, type Hold, lastChangeOf, nameInSentence } from '../../client/index.js'
import type { ApiObject, OwnerReference } from '../../object/index.js'
import { objectOf, type Why } from '../reasons.js'
import type { GraphNode, OwnerRecord } from './owner-graph.js'

/** What the collector knows of an owner that does not keep its dependent alive. */
export interface LostOwner {
  readonly reference: OwnerReference
  /** The namespace in which the owner was expected. A cluster-scoped owner has none. */
  readonly namespace: string | undefined
  /** The owner, if it is being deleted in the foreground. */
  readonly found: ApiObject | undefined
  /** The object with the owner's UID, if the graph has one. */
  readonly node: GraphNode | undefined
  readonly ownerRecord: OwnerRecord | undefined
}

const ownersMax = 3

export const objectOfNode = ({ resource, namespace = '', name, uid }: GraphNode): ApiObject =>
  objectOf(resource, { namespace, name, uid })

export function explainLostOwners(dependent: ApiObject, owners: readonly LostOwner[]): Why {
  const losses = owners.slice(0, ownersMax).map(owner => explainLoss(dependent, owner))
  return { reason: losses.map(({ reason }) => reason).join(', and '), causes: losses.map(({ cause }) => cause) }
}

function explainLoss(dependent: ApiObject, lost: LostOwner): { readonly reason: string; readonly cause: Cause } {
  const { namespace = '', found, node, ownerRecord } = lost
  const { apiVersion, kind, name, uid } = lost.reference
  const owner = { apiVersion, kind, metadata: { namespace, name, uid } }
  const subject = `its owner ${nameInSentence(owner)}`
  if (found !== undefined)
    return { reason: `${subject} was being deleted in the foreground`, cause: lastChangeOf(found, 'terminating') }
  if (node?.namespace !== undefined && node.namespace !== namespace) {
    const reason = `${subject} was in the namespace ${node.namespace}, and an owner must be in the same one`
    return { reason, cause: lastChangeOf(dependent, 'owner') }
  }
  if (ownerRecord?.hasNamesake === true)
    return {
      reason: `the UID in its owner reference was not that of the present ${nameInSentence(owner)}`,
      cause: deletionOf(owner)
    }
  return {
    reason: `${subject} ${ownerRecord?.isOwnerDeleted === true ? 'was gone' : 'did not exist'}`,
    cause: deletionOf(owner)
  }
}

export const explainOrphaning = (owner: GraphNode): Why => ({
  reason: `${nameInSentence(objectOfNode(owner))} was being deleted with the propagation policy Orphan`
})

/** The hold names the newest dependent, which is usually the last to go, so that it seldom changes. */
export function holdOfForegroundDeletion(blocking: readonly GraphNode[]): Hold | undefined {
  const dependent = blocking.at(-1)
  if (dependent === undefined) return undefined
  const object = objectOfNode(dependent)
  return {
    text: `deletes the dependents of {} first, and waits until ${nameInSentence(object)} is gone`,
    waitsFor: [object]
  }
}
