// A source that streams from a running cluster. It shows the present first, and then loads the past.
//
// After an interruption it reconnects and resumes where it stopped. A hidden tab closes its connection, because
// browsers allow only a few connections per server and a cluster without viewers records less.

import { signal } from '@preact/signals'
import type { ActorInspection } from '../../../runtime/actor/index.js'
import { TraceError } from '../../../runtime/trace/index.js'
import type { Action } from '../actions/index.js'
import { LagTracker, lagMsMax, StreamReader, type StreamSegment } from '../stream/index.js'
import { traceStartMsOf } from './format-time.js'
import { Backfill } from './history-backfill.js'
import {
  type ActionReply,
  type AdvanceResult,
  type DashboardSource,
  type FaultsSnapshot,
  type SourceListener,
  UnreachableError
} from './trace-source.js'

const silenceMsMax = 10_000 // A healthy server sends data twice a second.
const lagCheckMs = 500
const advancePollMs = 200
/** If the dashboard was up to date and then falls this far behind, it reconnects and restarts from the present. */
const behindMsMax = 30_000
const hiddenMsMax = 30_000
const retryMsMax = 3_000
const retryMsFirst = 100
const interruptionGraceMs = 1_500 // Interruptions shorter than this are not reported to the user.
const chunkLength = 256 << 10 // The browser gets a chance to handle input after each chunk of this many characters.
const recordsPerChunk = 2_000

// These are in the past tense, because a form may still show them when the cluster is back.
const unansweredRead = 'The cluster did not respond. Try again when it runs.'
const unansweredAction = 'The cluster did not respond, so the action may or may not have been applied.'

const readRoutes = ['object', 'inspect']

/** The server rejected the request, and a retry would not help. */
class RequestRejectedError extends Error {}

/** `advanceMs` is the length of the whole advance. */
interface AdvanceProgress extends AdvanceResult {
  readonly advanceMs: number
  readonly isOver: boolean
  readonly error?: string
}

export class LiveSource implements DashboardSource {
  readonly kind = 'live'
  readonly view = 'objects'
  /** This is true from an interruption of the stream until the next records arrive. */
  readonly isInterrupted = signal(false)
  title = 'a running cluster'
  startedMs: number | undefined
  #cursor = ''
  /** The running advance that the next call of `advanceClock` follows, instead of starting one. */
  #foundAdvance: AdvanceProgress | undefined
  readonly #lag = new LagTracker()
  #lagTimer: ReturnType<typeof setInterval> | undefined
  #wasLive = false // Whether the current connection has caught up with the cluster at least once.
  #backfill: Backfill | undefined
  #lastReceivedMs = performance.now()
  #isStopped = false
  #abortController = new AbortController()

  start(listener: SourceListener): void {
    this.#lagTimer = setInterval(() => this.#reportLag(listener), lagCheckMs)
    void this.#streamWithRetries(listener)
  }

  stop(): void {
    this.#isStopped = true
    this.#abortController.abort()
    this.#backfill?.cancel()
    clearInterval(this.#lagTimer)
  }

  readonly perform = async (action: Action): Promise<ActionReply> => ({ text: await fetchFromCluster('deed', action) })

  async faults(): Promise<FaultsSnapshot> {
    return { list: JSON.parse(await fetchFromCluster('faults')), nowMs: Date.now() }
  }

  async inspect(address: string): Promise<ActorInspection | undefined> {
    return JSON.parse(await fetchFromCluster('inspect', { address })).inspection
  }

  /** If an advance is running, as after a reload, this calls `follow`, whose call of `advanceClock` joins it. */
  async findAdvance(follow: (advanceMs: number) => Promise<void>): Promise<void> {
    const progress = await fetchProgress('advance').catch(() => undefined)
    if (progress === undefined || progress.isOver) return
    this.#foundAdvance = progress
    await follow(progress.advanceMs)
    this.#foundAdvance = undefined
  }

  async advanceClock(advanceMs: number, onProgress: (doneMs: number) => boolean): Promise<AdvanceResult> {
    let progress = this.#foundAdvance ?? (await fetchProgress('advance/start', { advanceMs }))
    for (;;) {
      const { doneMs, isOver, error } = progress
      if (error !== undefined) throw new Error(error)
      if (isOver) return { doneMs }
      await new Promise(resolve => setTimeout(resolve, advancePollMs))
      progress = await (onProgress(doneMs) ? fetchProgress('advance') : fetchProgress('advance/stop', {}))
    }
  }

  async #streamWithRetries(listener: SourceListener): Promise<void> {
    for (let retryMs = retryMsFirst; !this.#isStopped; retryMs = Math.min(retryMsMax, retryMs * 2)) {
      const lastReceivedMs = this.#lastReceivedMs
      try {
        await this.#readStream(listener)
      } catch (error) {
        if (error instanceof RequestRejectedError || error instanceof TraceError) {
          this.isInterrupted.value = true
          return listener.ended(error.message)
        }
      }
      if (document.hidden) await waitUntilVisible()
      else {
        if (performance.now() - this.#lastReceivedMs > interruptionGraceMs) this.isInterrupted.value = true
        if (this.#lastReceivedMs > lastReceivedMs) retryMs = retryMsFirst
        await new Promise(resolve => setTimeout(resolve, retryMs))
      }
    }
  }

  /**
   * Reads the stream until the connection closes, the server stays silent for too long, or the tab stays hidden for too
   * long.
   */
  async #readStream(listener: SourceListener): Promise<void> {
    const abortController = new AbortController()
    this.#abortController = abortController
    this.#wasLive = false
    const stop = (): void => abortController.abort()
    let silenceTimer = setTimeout(stop, silenceMsMax)
    let hiddenTimer: ReturnType<typeof setTimeout> | undefined
    const handleVisibilityChange = (): void => {
      clearTimeout(hiddenTimer)
      if (document.hidden) hiddenTimer = setTimeout(stop, hiddenMsMax)
    }
    handleVisibilityChange()
    document.addEventListener('visibilitychange', handleVisibilityChange)
    try {
      const reader = new StreamReader()
      for await (const text of streamChunks(
        `since=now&after=${encodeURIComponent(this.#cursor)}`,
        abortController.signal
      )) {
        clearTimeout(silenceTimer)
        silenceTimer = setTimeout(stop, silenceMsMax)
        const batches = reader.take(text)
        this.title = reader.head?.title ?? this.title
        this.startedMs = traceStartMsOf(reader.head) ?? this.startedMs
        for (const batch of batches) await this.#handleBatch(batch, listener)
        const lagMs = this.#reportLag(listener)
        if (this.#wasLive && lagMs !== undefined && lagMs > behindMsMax) return
        this.#wasLive ||= lagMs === 0
      }
    } finally {
      clearTimeout(silenceTimer)
      clearTimeout(hiddenTimer)
      document.removeEventListener('visibilitychange', handleVisibilityChange)
      stop()
    }
  }

  async #handleBatch(batch: StreamSegment, listener: SourceListener): Promise<void> {
    const { records, mark, isAnew, sinceUs = 0 } = batch
    const endsSnapshot = this.#cursor === '' && mark !== ''
    this.#lastReceivedMs = performance.now()
    this.#cursor = mark
    if (isAnew) this.#backfill?.cancel()
    if (isAnew) listener.restarted(sinceUs)
    if (this.isInterrupted.value) listener.reconnected()
    this.isInterrupted.value = false
    for (let at = 0; at < records.length && !this.#isStopped; at += recordsPerChunk) {
      if (at > 0) await yieldToBrowser()
      const chunk = records.slice(at, at + recordsPerChunk)
      listener.records(chunk)
      this.#backfill?.addLive(chunk)
    }
    this.#lag.handleMark(batch, performance.now())
    if (endsSnapshot) void this.#loadPast(mark, listener)
  }

  async #loadPast(before: string, listener: SourceListener): Promise<void> {
    const backfill = new Backfill()
    this.#backfill = backfill
    try {
      const reader = new StreamReader()
      for await (const text of streamChunks(`before=${encodeURIComponent(before)}`, backfill.signal)) {
        for (const { records, mark } of reader.take(text)) {
          backfill.addPast(records)
          if (mark === before) return listener.backfilled(backfill.finish())
        }
      }
    } catch {
      // If the past cannot be loaded, the timeline starts at the snapshot.
    } finally {
      if (this.#backfill === backfill) this.#backfill = undefined
    }
  }

  #reportLag(listener: SourceListener): number | undefined {
    const ms = this.#lag.msAt(performance.now())
    const displayedMs = ms === undefined ? undefined : ms > lagMsMax ? Math.round(ms / 1000) * 1000 : 0
    listener.lagChanged(displayedMs)
    return displayedMs
  }
}

/** Yields the text of a stream in chunks, and lets the browser handle input between them. */
async function* streamChunks(query: string, abortSignal: AbortSignal): AsyncGenerator<string> {
  const response = await fetch(`stream?${query}`, { signal: abortSignal })
  if (response.status === 401 || response.status === 403)
    throw new RequestRejectedError(rejectionMessage(response.status))
  if (!response.ok || response.body === null) throw new Error(rejectionMessage(response.status))
  for await (const text of response.body.pipeThrough(new TextDecoderStream()) as unknown as AsyncIterable<string>) {
    for (let at = 0; at < text.length; at += chunkLength) {
      if (at > 0) await yieldToBrowser()
      abortSignal.throwIfAborted()
      yield text.slice(at, at + chunkLength)
    }
  }
}

/**
 * Sends a request to the dashboard's server and returns the response text. It uses POST if there is a body. On failure
 * it rejects with a message for the user.
 */
export async function fetchFromCluster(route: string, body?: object): Promise<string> {
  const response = await fetch(route, body && { method: 'POST', body: JSON.stringify(body) }).catch(() => {
    throw new UnreachableError(body === undefined || readRoutes.includes(route) ? unansweredRead : unansweredAction)
  })
  const text = (await response.text()).trim()
  if (!response.ok) throw new Error(text || rejectionMessage(response.status))
  return text
}

const fetchProgress = async (route: string, body?: object): Promise<AdvanceProgress> =>
  JSON.parse(await fetchFromCluster(route, body))

const rejectionMessage = (status: number): string =>
  status === 401
    ? 'This URL has expired. Run `kabuki dashboard` to open the current one.'
    : `The cluster rejected the request (${status}).`

/** Yields to the event loop. It uses a message channel because browsers throttle timers in hidden tabs. */
const yieldToBrowser = (): Promise<void> =>
  new Promise(resolve => {
    const { port1, port2 } = new MessageChannel()
    port1.onmessage = () => resolve(port1.close())
    port2.postMessage(null)
  })

const waitUntilVisible = (): Promise<void> =>
  new Promise(resolve => {
    const check = (): void => {
      if (document.hidden) return
      document.removeEventListener('visibilitychange', check)
      resolve()
    }
    document.addEventListener('visibilitychange', check)
    check()
  })
