// Lists the recorded writes, and finds the writes that one has set off.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { actorNameOf, isOutsideCluster, machineOf } from '../../../../observability/history/story/index.js'
import {
  authorOf,
  type Change,
  causingWritesOf,
  describeChange,
  type History,
  parseObjectName
} from '../../../../observability/history/why/index.js'
import type { ObjectRecord, TracedObject, WriteEntry } from '../../../../runtime/trace/index.js'
import { originOf } from '../objects/version-origins.js'
import { type ObjectChange, resourceOf } from './watch-query.js'

/** One transaction can write several objects, so a revision alone does not name a write. */
export interface WriteId {
  readonly key: string
  readonly revision: number
}

export interface Write extends WriteId, ObjectChange {
  /** When an API server knew of it. The store committed it a little earlier. */
  readonly atUs: number
  /** The object after the write, or before a deletion. */
  readonly object: TracedObject
  readonly resource: string
  /** Whether the record has the version that this write replaced, if there was one. */
  readonly isBeforeKnown: boolean
  /** This is undefined if the history does not have the write. */
  readonly recorded: (Change & { readonly entry: WriteEntry }) | undefined
}

export interface Effect {
  readonly write: Write
  readonly author: string
  /** Whether the author handled several changes together, any of which may have been the deciding one. */
  readonly isBatch: boolean
}

const routineKinds = new Set(['Lease', 'Event'])
const recentMax = 20_000
/** Effects are searched for among this many later revisions. */
const effectRevisionsMax = 20_000

export class WriteLog {
  readonly #history: ClusterHistory
  readonly #causes: History
  /** All versions of objects but Leases and Events, in the order of their writes. */
  readonly #records: readonly ObjectRecord[]

  constructor(history: ClusterHistory) {
    this.#history = history
    this.#causes = history.causes.at()
    const keys = history.objectRecordsAt(history.untilUs).map(({ key }) => key)
    const versions = keys.filter(key => !/^(leases|events)\//.test(key)).flatMap(key => history.objectVersions(key))
    // A restore repeats the versions that it brings back, and later revisions start anew.
    const written = new Map(versions.toReversed().map(record => [`${record.key} ${record.revision}`, record]))
    const isRestored = this.#causes.timelines.lastRestore !== undefined
    this.#records = [...written.values()].sort((a, b) => (isRestored ? a.atUs - b.atUs : 0) || a.revision - b.revision)
  }

  find({ key, revision }: WriteId): Write | undefined {
    const versions = this.#history.objectVersions(key)
    const index = versions.findLastIndex(
      (version, index) => version.revision === revision && this.#isWritten(version, versions[index - 1])
    )
    const record = versions[index]
    const previous = versions[index - 1]
    const object = record?.object ?? previous?.object
    if (record === undefined || object === undefined || object === null) return undefined
    const recorded = this.#entryOf(record, object)
    const isCreation = recorded?.entry.previous === 0
    const before = isCreation ? undefined : (previous?.object ?? undefined)
    const isBeforeKnown = recorded === undefined || isCreation || recorded.entry.previous === previous?.revision
    const resource = recorded?.entry.resource ?? resourceOf(object.kind)
    const atUs = recorded?.atUs ?? record.atUs
    return { key, revision, atUs, object, before, after: record.object ?? undefined, resource, isBeforeKnown, recorded }
  }

  /** Returns the latest writes up to a moment, newest first. Heartbeats and Events are left out. */
  *recent(us: number): Generator<Write> {
    let count = 0
    for (let index = this.#records.length - 1; index >= 0 && count < recentMax; index--) {
      const record = this.#records[index] as ObjectRecord
      const write = record.atUs <= us ? this.find(record) : undefined
      if (write === undefined || isHeartbeat(write)) continue
      count++
      yield write
    }
  }

  /** Returns the versions of the Lease that was renewed last before a moment, oldest first. */
  latestRenewals(us: number): readonly WriteId[] {
    const latest = this.#history
      .objectRecordsAt(us, 'leases/')
      .sort((a, b) => a.atUs - b.atUs || a.revision - b.revision)
      .at(-1)
    return latest === undefined ? [] : this.#history.objectVersions(latest.key).filter(({ atUs }) => atUs <= us)
  }

  /** Returns the writes that name this one as a cause, directly or through a decision of their author. */
  effectsOf({ revision, recorded }: Write): Effect[] {
    const effects: Effect[] = []
    for (const record of this.#records) {
      if (record.revision <= revision || record.revision > revision + effectRevisionsMax) continue
      const write = this.find(record)
      const change = write?.recorded
      if (write === undefined || change?.entry.why === undefined || !this.#cites(change, recorded)) continue
      effects.push({ write, author: authorOf(change), isBatch: change.entry.why.isBatch === true })
    }
    return effects
  }

  /** Returns the newest write that this one names as a cause. */
  causeOf({ recorded }: Write): Write | undefined {
    if (recorded === undefined) return undefined
    const revisions = causingWritesOf(this.#causes, recorded).map(({ entry }) => entry.revision)
    const causes = this.#records.filter(({ revision }) => revisions.includes(revision)).map(record => this.find(record))
    return causes.findLast(write => this.#cites(recorded, write?.recorded))
  }

  /** Returns a sentence without the author's reason, such as `You scaled Deployment web from 3 to 4.` */
  describe({ recorded, object, before, after }: Write): string {
    if (recorded === undefined) {
      const verb = after === undefined ? 'deleted' : 'changed'
      return `${object.kind} ${object.metadata.name} was ${before === undefined ? 'written' : verb}.`
    }
    const why = { causes: [], author: recorded.entry.why?.author }
    return describeChange(this.#causes, { ...recorded, entry: { ...recorded.entry, why } }, '')
  }

  /** No watcher was sent a version from before the cluster's start, or one that a restore has brought back. */
  #isWritten(version: ObjectRecord, previous: ObjectRecord | undefined): boolean {
    const object = version.object ?? previous?.object ?? undefined
    return object !== undefined && originOf(this.#history, version, object) === 'written'
  }

  #entryOf({ revision, atUs }: ObjectRecord, { kind, metadata }: TracedObject): Write['recorded'] {
    const write = this.#causes.write(revision, atUs)
    const named = write && parseObjectName(write.entry.object)
    return named?.kind === kind && named.name === metadata.name ? write : undefined
  }

  #cites(effect: Change, cause: Write['recorded']): boolean {
    return cause !== undefined && causingWritesOf(this.#causes, effect).includes(cause)
  }
}

/** A kubelet also repeats its node's status from time to time. */
const isHeartbeat = ({ object, recorded }: Write): boolean =>
  routineKinds.has(object.kind) ||
  (object.kind === 'Node' && recorded?.entry.subresource === 'status' && recorded.entry.changes.length === 0)

export function isByUser({ recorded }: Write): boolean {
  if (recorded === undefined) return false
  const { from, user = '' } = recorded.entry
  return from === undefined ? !user.startsWith('system:') : isOutsideCluster(machineOf(from))
}

/** Writes are alike if the same kind of author has changed the same aspects of the same kind of object. */
export function likenessOf({ resource, recorded }: Write): string {
  const { from = '', user, subresource, changes, why } = recorded?.entry ?? {}
  return [why?.author ?? actorNameOf(from), user, resource, subresource, changes].join(' ')
}
