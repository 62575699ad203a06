// Finds the stored version that each of a user's requests has produced, and so whether and when it took effect.
//
// A response does not tell that. A request can wait through an outage, and be overtaken by a later one. The store can
// even commit it after its API server has given up, and nobody then records who wrote that version.

import { historyNameOf, isMap } from '../../../kubernetes/object/index.js'
import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import { authorOf } from '../../../observability/history/why/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type { ObjectRecord } from '../../../runtime/trace/index.js'
import type { ObjectRef } from '../manifests/index.js'

/** What one action asks of one object. */
export interface ObjectRequest {
  readonly atUs: number
  readonly object: ObjectRef
  /** The fields to set. A deletion has none. */
  readonly fields: object | undefined
  /** Whether a person wrote the fields. The API server may then store them in another form, or remove others. */
  readonly isWritten: boolean
}

/** `requests` are in time order. A request that was rejected, or that changed nothing, is not in the result. */
export function findEffects(
  history: ClusterHistory,
  requests: readonly ObjectRequest[]
): Map<ObjectRequest, ObjectRecord> {
  const keys = keysByName(history)
  const requestsByKey = new Map<string, ObjectRequest[]>()
  for (const request of requests) {
    const key = namesOf(request.object).flatMap(name => keys.get(name) ?? [])[0]
    if (key !== undefined) requestsByKey.getOrInsert(key, []).push(request)
  }
  const effects = new Map<ObjectRequest, ObjectRecord>()
  for (const [key, ofObject] of requestsByKey) {
    const versions = history.objectVersions(key)
    for (const [index, version] of versions.entries()) {
      const open = ofObject.filter(request => request.atUs <= version.atUs && !effects.has(request))
      const request = findRequestOf(history, open, versions[index - 1], version)
      if (request !== undefined) effects.set(request, version)
    }
  }
  return effects
}

/** The last request that fits counts, because the earlier ones have probably failed. */
function findRequestOf(
  history: ClusterHistory,
  open: readonly ObjectRequest[],
  previous: ObjectRecord | undefined,
  version: ObjectRecord
): ObjectRequest | undefined {
  const write = history.causes.at().write(version.revision, version.atUs)
  if (write !== undefined && authorOf(write) !== 'You') return undefined
  const fulfilled = open.findLast(request => isFulfilledBy(version, request) && !isFulfilledBy(previous, request))
  if (fulfilled !== undefined || write === undefined || isDeleted(version)) return fulfilled
  return open.findLast(({ isWritten }) => isWritten)
}

const isDeleted = ({ object }: ObjectRecord): boolean =>
  object === null || object.metadata.deletionTimestamp !== undefined

function isFulfilledBy(version: ObjectRecord | undefined, { fields }: ObjectRequest): boolean {
  if (version === undefined) return false
  return fields === undefined ? isDeleted(version) : contains(version.object, fields)
}

/** As in a patch, null stands for a field that is absent. */
function contains(actual: unknown, wanted: unknown): boolean {
  if (Array.isArray(wanted))
    return Array.isArray(actual) && wanted.every(item => actual.some(candidate => contains(candidate, item)))
  if (!isMap(wanted)) return (actual ?? null) === wanted
  return isMap(actual) && Object.entries(wanted).every(([name, value]) => contains(getOwn(actual, name), value))
}

function keysByName(history: ClusterHistory): Map<string, string> {
  const keys = new Map<string, string>()
  for (const { key } of history.objectRecordsAt(history.untilUs)) {
    const object = history.objectVersions(key).find(version => version.object !== null)?.object
    if (object) keys.set(historyNameOf(object), key)
  }
  return keys
}

/** A manifest does not say whether its kind has namespaces. */
const namesOf = (object: ObjectRef): string[] =>
  [object.metadata.namespace ?? 'default', ''].map(namespace =>
    historyNameOf({ ...object, metadata: { name: object.metadata.name, namespace } })
  )
