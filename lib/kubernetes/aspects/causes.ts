// Builds the causes that a component gives for its decisions. A cause names the state that the decision rested on, so
// it is the same however the component learned of that state.

import type { Cause } from '../../runtime/actor/index.js'
import { type ApiObject, historyNameOf } from '../object/index.js'

/**
 * Returns the write that last changed one of these aspects of the object, or else the one that created it.
 * `values.ts` defines the aspects.
 */
export const lastChangeOf = ({ metadata }: Pick<ApiObject, 'metadata'>, ...aspects: readonly string[]): Cause => ({
  type: 'state',
  revision: Number(metadata.resourceVersion ?? 0),
  aspects
})

/** Returns the last important change of an object of which only the kind and the name are known. */
export const lastChangeOfNamed = (object: ApiObject): Cause => ({ type: 'object', object: historyNameOf(object) })

/** Returns the removal of an object. With a UID in its metadata, only the removal of that very object counts. */
export const deletionOf = (object: ApiObject): Cause => ({
  type: 'deletion',
  object: historyNameOf(object),
  uid: object.metadata.uid
})
