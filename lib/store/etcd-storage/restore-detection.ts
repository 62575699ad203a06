// Tracks what this client has observed in etcd, in order to detect a restore from a backup. It performs no I/O.
//
// The layers above assume that revisions only grow, and after a restore they would serve objects that no longer exist.
// The revision alone may not reveal a restore, because other etcd clients advance it. The key of the last observed
// event is therefore read again at that event's revision.

import type { EtcdKeyValue, EtcdRangeResponse, EtcdWatchResponse } from './messages.js'

export interface SeenEvent {
  readonly kv: EtcdKeyValue
  readonly isDeletion: boolean
}

const deleteEvent = 1

export class ObservedHistory {
  /** The highest revision that etcd has reported. */
  revision = 0
  lastEvent: SeenEvent | undefined

  recordRevision(revision: number): void {
    if (revision > this.revision) this.revision = revision
  }

  recordWatchResponse({ events }: EtcdWatchResponse): void {
    const { kv, type } = events.at(-1) ?? {}
    if (kv === undefined || kv.modRevision <= (this.lastEvent?.kv.modRevision ?? 0)) return
    this.recordRevision(kv.modRevision)
    this.lastEvent = { kv, isDeletion: type === deleteEvent }
  }
}

/** Whether a read of the event's key at the event's revision is consistent with the event. */
export function matchesSeenEvent({ kv, isDeletion }: SeenEvent, { kvs: [found] }: EtcdRangeResponse): boolean {
  if (found === undefined || isDeletion) return found === undefined && isDeletion
  const isSameValue = found.value.length === kv.value.length && found.value.every((byte, at) => byte === kv.value[at])
  return found.modRevision === kv.modRevision && isSameValue
}
