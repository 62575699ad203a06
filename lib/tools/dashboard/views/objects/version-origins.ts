// Says how a version of an object got into the record. Only the time of a written version is that of its write.

import { historyNameOf, parseTime } from '../../../../kubernetes/object/index.js'
import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { type Change, isRemoval, isWrite, lastRestoreOf } from '../../../../observability/history/why/index.js'
import type { ObjectRecord, TracedObject } from '../../../../runtime/trace/index.js'

/**
 * An `earlier` version was stored before the cluster was started, and has the time 0. A `restored` one has the time of
 * the restore that brought it back, or that removed the object.
 */
export type VersionOrigin = 'written' | 'earlier' | 'restored'

/** `object` is the version's object, or the last one before a removal. */
export function originOf(history: ClusterHistory, version: ObjectRecord, object: TracedObject): VersionOrigin {
  if (version.atUs === 0 && isOlderThanRecord(history, object)) return 'earlier'
  return isRestored(history, version, object) ? 'restored' : 'written'
}

/** A timestamp is cut off to the second. */
function isOlderThanRecord({ time }: ClusterHistory, { metadata }: TracedObject): boolean {
  const createdMs = parseTime(String(metadata.creationTimestamp))
  return time.isKnown && createdMs !== undefined && createdMs + 1000 <= time.msAt(0)
}

function isRestored(history: ClusterHistory, version: ObjectRecord, object: TracedObject): boolean {
  const causes = history.causes.at()
  const restore = causes.timelines.restoreAt(version.atUs)
  if (restore === undefined) return false
  if (version.revision <= restore.entry.revision) return true
  if (version.object !== null) return false
  // The removal is noticed at a later revision, if the store has been written since.
  const name = historyNameOf(object)
  const removal = lastRestoreOf(causes, name, restore.position + 1)
  const isWritten = causes.write(version.revision, version.atUs)?.entry.object === name
  return !isWritten && removal?.isRemoval === true && removal.position === restore.position
}

/** Whether the first version of an object that the record has, or the first after a removal, is its creation. */
export function isCreation(history: ClusterHistory, { revision, atUs }: ObjectRecord, object: TracedObject): boolean {
  const causes = history.causes.at()
  const name = historyNameOf(object)
  const write = causes.write(revision, atUs)
  if (write?.entry.object === name) return write.entry.previous === 0
  // An API server that dies just after the commit records nothing.
  const isEarlier = (change: Change): boolean => change.atUs < atUs && (isWrite(change) || change.isRemoval === true)
  const earlier = causes.changesOf(name).findLast(isEarlier)
  if (earlier !== undefined) return isRemoval(earlier)
  return !isOlderThanRecord(history, object) && (history.sinceUs === 0 || atUs > history.sinceUs)
}
