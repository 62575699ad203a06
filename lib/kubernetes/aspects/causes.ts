// Builds the causes that a component gives for its decisions. A cause names the state that the decision rested on, so
// it is the same however the component learned of that state.

import type { Cause, WriteId } from '../../runtime/actor/index.js'
import { type ApiObject, historyNameOf } from '../object/index.js'

type Version = Pick<ApiObject, 'metadata'>

/** A UID is random, so this much of it tells apart the objects that have had one revision. */
const uidPrefixLength = 8

/** The writer and every reader of a version get the same result, even if they have only its metadata. */
export const stampOf = ({ metadata: { uid = '', generation = 0 } }: Version): string =>
  `${uid.slice(0, uidPrefixLength)}.${generation}`

export const writeIdOf = (object: Version): WriteId => ({
  revision: Number(object.metadata.resourceVersion ?? 0),
  stamp: stampOf(object)
})

/** Returns the write that made this version of an object. */
export const writeOf = (object: Version): Cause => ({ type: 'write', ...writeIdOf(object) })

/**
 * Returns the write that last changed one of these aspects of the object, or else the one that created it.
 * `values.ts` defines the aspects.
 */
export const lastChangeOf = (object: Version, ...aspects: readonly string[]): Cause => ({
  type: 'state',
  ...writeIdOf(object),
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
