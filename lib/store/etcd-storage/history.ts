// History: what this client has seen of an etcd, by which it notices that the etcd was put back to a backup. Pure.
//
// Everybody above takes revisions for ever growing, and would serve objects that are gone. The revision alone may not show a restore, since
// other users of the etcd move it on. So the last event that was seen is read again, as of its revision.

import type { EtcdKeyValue, EtcdRangeResponse, EtcdWatchResponse } from './messages.js'

export interface SeenEvent {
  readonly kv: EtcdKeyValue
  readonly isDeletion: boolean
}

const deleteEvent = 1

export class History {
  /** The highest that etcd has told. */
  revision = 0
  lastEvent: SeenEvent | undefined

  told(revision: number): void {
    if (revision > this.revision) this.revision = revision
  }

  watched({ events }: EtcdWatchResponse): void {
    const { kv, type } = events.at(-1) ?? {}
    if (kv === undefined || kv.modRevision <= (this.lastEvent?.kv.modRevision ?? 0)) return
    this.told(kv.modRevision)
    this.lastEvent = { kv, isDeletion: type === deleteEvent }
  }
}

/** Whether a read of the event's key, as of the event's revision, shows what the event said. */
export function agrees({ kv, isDeletion }: SeenEvent, { kvs: [found] }: EtcdRangeResponse): boolean {
  if (found === undefined || isDeletion) return found === undefined && isDeletion
  const isSameValue = found.value.length === kv.value.length && found.value.every((byte, at) => byte === kv.value[at])
  return found.modRevision === kv.modRevision && isSameValue
}
