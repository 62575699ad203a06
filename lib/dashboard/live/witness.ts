// Records a running cluster's history from its threads' trace buffers and from the objects in its store.
//
// No thread waits for it. If it cannot keep up, it skips records and reports the gap. It records its own messages only if they go to or
// come from the API, because the rest would clutter the diagram and contain the dashboard's token.

import { tracePort } from '../../io/trace/index.js'
import type { ServerProtocol, StoreClient } from '../../kubernetes/apiserver/index.js'
import { ask, type Context, type Flow, ownerOf, type Ref } from '../../runtime/actor/index.js'
import { streamOf, type TraceRecord, tiedMark } from '../../runtime/trace/index.js'
import { History, type ObjectText, saysWarning } from '../stream/index.js'
import { type Named, ObjectFeed } from './object-feed.js'
import { TraceClock } from './trace-clock.js'

export type WitnessContext = Pick<Context<never, 'look'>, 'nowMs' | 'clusterMs' | 'port' | 'tell' | 'run' | 'timer' | 'log'> & {
  readonly self: string
}

const lookMs = 150
const lookUnwatchedMs = 1_000
const recordsMax = 10_000 // Per poll, except the first. Any excess stays in the threads' buffers, which may drop it.
const traceTimeoutMs = 5_000
const watchesTimeoutMs = 5_000
/** The average rate from the threads' buffers is far lower, but a single read can return a burst from many threads. */
const messagesPerSecondMax = 60_000
const limits = { lengthMax: 32 << 20, ageMsMax: 10 * 60_000, messagesPerSecondMax }

export class Witness {
  readonly #self: string
  readonly history = new History(limits)
  readonly clock: TraceClock
  readonly #ctx: WitnessContext
  readonly #feed: ObjectFeed
  readonly #apiservers: readonly Ref<ServerProtocol>[]
  #pending: (TraceRecord | ObjectText)[] = []
  #isWatched = false
  #isLooking = false
  #tracedUs = 0 // The threads' records have been read up to this time.
  #tracingUs: number | undefined // The next value of `#tracedUs`, once the trace port is drained.
  /**
   * Set when a viewer connects. Watch requests are not retained while there is no viewer, so the open watches must be
   * fetched from the apiservers.
   */
  #asksWatches = false
  /** Which objects the history still lacks. */
  awaits: ObjectFeed['awaits'] = 'store'
  /** Whether the first poll has finished. Until then, the recorder has neither the trace time nor any records. */
  hasLooked = false

  constructor(ctx: WitnessContext, store: StoreClient, apiservers: readonly Ref<ServerProtocol>[]) {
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
      run: flow => ctx.run(flow),
      objects: records => this.tell(records),
      unchanged: records => {
        this.history.addUnchanged(records.filter(record => !isWarning(record)))
        this.tell(records.filter(isWarning))
      },
      earlier: records => this.history.addEarlier(records)
    })
  }

  named(key: string): Flow<Named | undefined> {
    return this.#feed.named(key)
  }

  tell(records: readonly (TraceRecord | ObjectText)[]): void {
    for (const record of records) this.#pending.push(record)
  }

  /** Sets whether a dashboard is connected. While one is, the threads record more detail and are polled more often. */
  watch(isWatched: boolean): void {
    if (this.#isWatched === isWatched) return
    this.#isWatched = isWatched
    this.#ctx.tell(this.#ctx.port(tracePort), 'watch', { isWatched })
    if (!isWatched) return
    this.#asksWatches = true
    this.#ctx.timer('look', 'real', 0)
  }

  /** Handles the polling timer. */
  look(): void {
    if (!this.#isLooking) this.#ctx.run(this.#look())
  }

  *#look(): Flow<void> {
    this.#isLooking = true
    while ((yield* this.#read()) && !this.hasLooked);
    this.#isLooking = false
    // The object feed starts after the first poll, because it needs the trace clock for its timestamps.
    if (!this.hasLooked) for (const flow of [this.#feed.follow(), this.#feed.check()]) this.#ctx.run(flow)
    this.hasLooked = true
    if (this.#asksWatches) for (const apiserver of this.#apiservers) this.#ctx.run(this.#meetWatchers(apiserver))
    this.#asksWatches = false
    this.#ctx.timer('look', 'real', this.#isWatched ? lookMs : lookUnwatchedMs)
  }

  *#meetWatchers(to: Ref<ServerProtocol>): Flow<void> {
    const answer = yield* ask(to, watchesTimeoutMs, 'watches')
    if (!answer.ok) return // Clients that reconnect to another apiserver will appear in the trace.
    const { revision, watches } = answer.value
    const atUs = this.clock.nowUs()
    for (const { from, text: asked, isTied, stream = 0 } of watches) {
      const text = isTied === true ? asked + tiedMark : asked
      if (ownerOf(from) !== this.#self) this.tell([{ what: 'watch', atUs, to, revision, from, text, ...streamOf('items', stream) }])
    }
  }

  /** Returns whether the threads' buffers hold more records. */
  *#read(): Flow<boolean> {
    this.#tracingUs ??= this.clock.nowUs()
    const answer = yield* ask(this.#ctx.port(tracePort), traceTimeoutMs, 'next', { recordsMax })
    if (answer.ok) {
      this.clock.learn(answer.value.records)
      for (const record of answer.value.records) this.#witness(record)
      if (!answer.value.isMore) [this.#tracedUs, this.#tracingUs] = [this.#tracingUs, undefined]
    } else this.#ctx.log('no trace', { code: answer.error.code, detail: answer.error.detail })
    const records = this.#pending
    this.#pending = []
    this.history.add(this.#ctx.nowMs, records, Math.min(this.#tracedUs, this.#feed.behindSinceUs ?? this.#tracedUs))
    this.awaits = this.#feed.awaits
    return answer.ok && answer.value.isMore
  }

  #witness(record: TraceRecord): void {
    if (record.what !== 'message') return void this.#pending.push(record)
    const { from, to } = record
    const isOwn = this.#isOwn(from) || this.#isOwn(to)
    if (isOwn && !from.endsWith('/apiserver') && !to.endsWith('/apiserver')) return
    const isSilent = record.text !== '' && silent.some(port => from.endsWith(port) || to.endsWith(port))
    this.#pending.push(isSilent ? { ...record, text: '' } : record)
  }

  #isOwn(address: string): boolean {
    return address.startsWith(this.#self) && ownerOf(address) === this.#self
  }
}

const isWarning = (record: TraceRecord | ObjectText): boolean => record.what === 'object text' && saysWarning(record.text)

/** The text of messages to and from these ports is removed. They handle tokens, passwords, encryption keys and the audit log. */
const silent = [':secrets', ':named-files', ':local-grpc']
