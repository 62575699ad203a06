// A client that watches the store. When its stream ends, it resumes from the last revision, possibly on another member.

import { type Flow, open, sleep } from '../../../../runtime/actor/index.js'
import type { Random } from '../../../../runtime/std/index.js'
import { pick } from '../../../../runtime/std/index.js'
import type { StoreHistoryRecorder, StoreMemberRef } from '../store-history-recorder.js'
import { keyEnd, keyPrefix, type RunControl } from './client.js'
import type { WatcherMix } from './run-config.js'

const openTimeoutMs = 500
const pauseMs = 20
const idleMs = 4000
const slowShare = 0.2 // The probability that a slow watcher pauses after a batch.

export interface WatcherOptions {
  readonly name: string
  readonly key: string
  readonly end: string | undefined
  /** The member to watch. If it is undefined, each new watch goes to a random member. */
  readonly member: StoreMemberRef | undefined
  readonly startRevision: number
  readonly window: number
  /** If set, the watcher closes each watch after a random time of up to this long, and opens a new one. */
  readonly roamMs: number | undefined
  /**
   * How long the watcher sometimes stops reading, so that its stream runs out of flow-control credit. With 0, it never
   * pauses.
   */
  readonly slowMs: number
}

export function generateWatcherOptions(
  name: string,
  members: readonly string[],
  mix: WatcherMix,
  random: Random
): WatcherOptions {
  const narrow = random() < mix.narrow
  const roams = random() < mix.roaming
  const slow = random() < mix.slow
  const roamMs = pick(random, [500, 4000])
  return {
    name,
    key: `${keyPrefix}${narrow ? '01' : ''}`,
    end: narrow ? undefined : keyEnd,
    member: roams || random() < 0.5 ? undefined : (pick(random, members) as StoreMemberRef),
    startRevision: random() < mix.fromStart ? 1 : 0,
    window: pick(random, [2, 256]),
    roamMs: roams ? roamMs : undefined,
    slowMs: slow ? pick(random, [50, 200, 2000]) : 0
  }
}

export class StoreWatcher {
  resumed = 0
  compacted = 0
  failed = 0
  roamed = 0
  paused = 0
  readonly #options: WatcherOptions
  readonly #members: readonly string[]
  readonly #random: Random
  readonly #recorder: StoreHistoryRecorder
  readonly #control: RunControl
  #nextRevision: number // The revision at which the next watch starts, or 0 to receive only future events.

  constructor(
    options: WatcherOptions,
    members: readonly string[],
    random: Random,
    recorder: StoreHistoryRecorder,
    control: RunControl
  ) {
    this.#options = options
    this.#members = members
    this.#random = random
    this.#recorder = recorder
    this.#control = control
    this.#nextRevision = options.startRevision
  }

  *run(): Flow<void> {
    for (;;) {
      yield* this.#watchOnce()
      yield* sleep('monotonic', pauseMs)
    }
  }

  *#watchOnce(): Flow<void> {
    const { name, key, end, member, window, slowMs, roamMs } = this.#options
    const to = member ?? (pick(this.#random, this.#members) as StoreMemberRef)
    const request = { key, end, startRevision: this.#nextRevision, prevKv: true }
    const opened = yield* open(to, openTimeoutMs, 'watch', request, window)
    if (!opened.ok) {
      if (opened.error.code !== 'compacted') return
      const record = this.#recorder.watch(name, to, request)
      record.ended = opened.error
      return this.#restartAfterCompaction()
    }
    const record = this.#recorder.watch(name, to, request)
    if (this.#nextRevision > 0) this.resumed++
    const untilUs =
      roamMs === undefined ? Number.POSITIVE_INFINITY : this.#recorder.nowUs + roamMs * 1000 * this.#random()
    for (;;) {
      const batch = yield* opened.value.next(idleMs)
      if (batch.kind === 'items') {
        for (const { revision, events } of batch.items) {
          record.batches.push({ atUs: this.#recorder.nowUs, revision, events })
          this.#nextRevision = Math.max(this.#nextRevision, revision + 1)
        }
        if (slowMs > 0 && this.#random() < slowShare) {
          this.paused++
          yield* sleep('monotonic', slowMs)
        }
      } else if (batch.kind !== 'idle') {
        record.ended = batch.kind === 'failed' ? batch.error : 'closed'
        this.failed++
        if (batch.kind === 'failed' && batch.error.code === 'compacted') this.#restartAfterCompaction()
        return
      }
      if (this.#recorder.nowUs < untilUs || this.#control.stopping) continue
      opened.value.close()
      record.ended = 'closed'
      this.roamed++
      return
    }
  }

  /**
   * Restarts from the current revision, as an etcd client does after a compaction, but without listing the keys first.
   */
  #restartAfterCompaction(): void {
    this.compacted++
    this.#nextRevision = 0
  }
}
