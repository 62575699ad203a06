// Records a running cluster's history from its threads' trace buffers, from its recorded causes and from the objects in
// its store.
//
// No thread waits for the recorder. If the recorder cannot keep up, it skips records and reports the gap. The dashboard
// actor's own messages are recorded only if they go to or come from an apiserver, because the rest would clutter the
// diagram and contain the dashboard's token.

import { tracePort } from '../../../io/trace/index.js'
import type { ServerProtocol, StoreClient } from '../../../kubernetes/apiserver/index.js'
import { RevisionTimes } from '../../../observability/history/cluster/index.js'
import { ask, type Context, type Flow, ownerOf, type Ref } from '../../../runtime/actor/index.js'
import { type HistoryRecord, redactRecord, streamOf, type TraceRecord } from '../../../runtime/trace/index.js'
import { HistoryBuffer, isWarningLine, type ObjectText } from '../stream/index.js'
import { ObjectFeed } from './object-feed.js'
import { TraceClock } from './trace-clock.js'

export type RecorderContext = Pick<
  Context<never, 'look'>,
  'nowMs' | 'clusterMs' | 'port' | 'tell' | 'run' | 'timer' | 'log'
> & {
  readonly self: string
}

const pollIntervalMs = 150
const unwatchedPollIntervalMs = 1_000
/**
 * The limit for one read of the trace. Each poll reads once, except that the first repeats until the threads' buffers
 * are empty. Any excess stays in those buffers, which may drop it.
 */
const recordsMax = 10_000
const traceTimeoutMs = 5_000
const causesTimeoutMs = 30_000
const watchesTimeoutMs = 5_000
/** The average rate from the threads' buffers is far lower, but a single read can return a burst from many threads. */
const messagesPerSecondMax = 60_000
const limits = { lengthMax: 32 << 20, ageMsMax: 10 * 60_000, messagesPerSecondMax }

export class ClusterRecorder {
  readonly #self: string
  readonly history = new HistoryBuffer(limits)
  readonly clock: TraceClock
  readonly #ctx: RecorderContext
  readonly #feed: ObjectFeed
  readonly #apiservers: readonly Ref<ServerProtocol>[]
  #pending: (TraceRecord | ObjectText)[] = []
  readonly #revisionTimes = new RevisionTimes()
  #causeCount = 0
  #isWatched = false
  #isPolling = false
  #tracedUs = 0 // The threads' records have been read up to this time.
  #tracingUs: number | undefined // The next value of `#tracedUs`, once the trace port is drained.
  /**
   * Set when a viewer connects. Watch requests are not retained while there is no viewer, so the open watches must be
   * fetched from the apiservers.
   */
  #needsWatchList = false
  /** Which objects the history still lacks. */
  waitingFor: ObjectFeed['waitingFor'] = 'store'
  /** Whether the first poll has finished. Until then, the recorder has neither the trace time nor any records. */
  hasPolled = false

  constructor(ctx: RecorderContext, store: StoreClient, apiservers: readonly Ref<ServerProtocol>[]) {
    this.#apiservers = apiservers
    this.#ctx = ctx
    this.#self = ctx.self
    this.clock = new TraceClock(ctx)
    this.#feed = new ObjectFeed(store, {
      get nowMs() {
        return ctx.nowMs
      },
      nowUs: () => this.clock.nowUs(),
      usAt: clusterMs => this.clock.usAt(clusterMs),
      readWrites: () => this.#readCauses(),
      usOfRevision: (revision, estimateUs) => this.#revisionTimes.usOf(revision, estimateUs),
      run: flow => ctx.run(flow),
      onChanges: records => this.#addRecords(records),
      onUnchanged: records => {
        this.history.addUnchanged(records.filter(record => !isWarning(record)))
        this.#addRecords(records.filter(isWarning))
      },
      onEarlierVersions: (records, sinceUs) => this.history.addEarlier(records, sinceUs)
    })
  }

  /**
   * Returns the entries that were recorded before a batch, as far as the cluster still has them. Returns undefined on
   * failure.
   */
  *causesBefore(batch: number, sinceUs: number): Flow<readonly HistoryRecord[] | undefined> {
    const count = this.history.causeCountBefore(batch)
    const reply = yield* ask(this.#ctx.port(tracePort), causesTimeoutMs, 'pastHistory', { count, sinceUs })
    return reply.ok ? reply.value : undefined
  }

  #addRecords(records: readonly (TraceRecord | ObjectText)[]): void {
    for (const record of records) this.#pending.push(record)
  }

  /** Sets whether a dashboard is connected. While one is, the threads record more detail and are polled more often. */
  setWatched(isWatched: boolean): void {
    if (this.#isWatched === isWatched) return
    this.#isWatched = isWatched
    this.#ctx.tell(this.#ctx.port(tracePort), 'watch', { isWatched })
    if (!isWatched) return
    this.#needsWatchList = true
    this.#ctx.timer('look', 'monotonic', 0)
  }

  /** Handles the polling timer. */
  poll(): void {
    if (!this.#isPolling) this.#ctx.run(this.#poll())
  }

  *#poll(): Flow<void> {
    this.#isPolling = true
    while ((yield* this.#readTrace()) && !this.hasPolled);
    this.#isPolling = false
    // The object feed starts after the first poll, because it needs the trace clock for its timestamps.
    if (!this.hasPolled) for (const flow of [this.#feed.follow(), this.#feed.pollRevision()]) this.#ctx.run(flow)
    this.hasPolled = true
    if (this.#needsWatchList)
      for (const apiserver of this.#apiservers) this.#ctx.run(this.#recordOpenWatches(apiserver))
    this.#needsWatchList = false
    this.#ctx.timer('look', 'monotonic', this.#isWatched ? pollIntervalMs : unwatchedPollIntervalMs)
  }

  *#recordOpenWatches(to: Ref<ServerProtocol>): Flow<void> {
    const reply = yield* ask(to, watchesTimeoutMs, 'watches')
    if (!reply.ok) return // Clients that reconnect to another apiserver will appear in the trace.
    const { revision, watches } = reply.value
    const atUs = this.clock.nowUs()
    for (const { from, text, stream = 0 } of watches) {
      if (ownerOf(from) !== this.#self)
        this.#addRecords([{ what: 'watch', atUs, to, revision, from, text, ...streamOf('items', stream) }])
    }
  }

  *#readCauses(): Flow<void> {
    const reply = yield* ask(this.#ctx.port(tracePort), causesTimeoutMs, 'nextHistory')
    if (!reply.ok) return this.#ctx.log('no history', { code: reply.error.code, detail: reply.error.detail })
    const { records, count, nowUs } = reply.value
    this.clock.synchronize(nowUs)
    this.#revisionTimes.add(records)
    if (records.some(({ entry }) => entry.type === 'restore')) this.#feed.reload()
    this.#causeCount = count
    // No stream has begun before the first poll. Each one reads the earlier entries from the cluster's own memory.
    if (this.hasPolled) this.#addRecords(records)
  }

  /** Returns whether the threads' buffers hold more records. */
  *#readTrace(): Flow<boolean> {
    yield* this.#readCauses()
    this.#tracingUs ??= this.clock.nowUs()
    const reply = yield* ask(this.#ctx.port(tracePort), traceTimeoutMs, 'next', { recordsMax })
    if (reply.ok) {
      this.clock.update(reply.value.records)
      for (const record of reply.value.records) this.#addTraceRecord(record)
      if (!reply.value.isMore) [this.#tracedUs, this.#tracingUs] = [this.#tracingUs, undefined]
    } else this.#ctx.log('no trace', { code: reply.error.code, detail: reply.error.detail })
    const records = this.#pending
    this.#pending = []
    this.history.add(
      this.#ctx.nowMs,
      records,
      Math.min(this.#tracedUs, this.#feed.behindSinceUs ?? this.#tracedUs),
      this.#causeCount
    )
    this.waitingFor = this.#feed.waitingFor
    return reply.ok && reply.value.isMore
  }

  #addTraceRecord(record: TraceRecord): void {
    if (record.what !== 'message') return void this.#pending.push(record)
    const { from, to } = record
    const isOwn = this.#isOwn(from) || this.#isOwn(to)
    if (isOwn && !from.endsWith('/apiserver') && !to.endsWith('/apiserver')) return
    this.#pending.push(redactRecord(record))
  }

  #isOwn(address: string): boolean {
    return address.startsWith(this.#self) && ownerOf(address) === this.#self
  }
}

const isWarning = (record: TraceRecord | ObjectText): boolean =>
  record.what === 'object text' && isWarningLine(record.text)
