// A source that streams from a running cluster. It shows the present first, and then loads the past.
//
// After an interruption it reconnects and resumes where it stopped. A hidden tab closes its connection, because browsers allow only a few
// connections per server and a cluster without viewers records less.

import { TraceError } from '../../runtime/trace/index.js'
import type { Action } from '../actions/index.js'
import { Lag, lagMsMax, StreamReader, type Whole } from '../stream/index.js'
import { Backfill } from './backfill.js'
import { beganMsOf } from './clock.js'
import type { FaultsNow, Source, SourceListener } from './source.js'

const silenceMsMax = 10_000 // A healthy server sends data twice a second.
const lagCheckMs = 500
/** If the dashboard was up to date and then falls this far behind, it reconnects and restarts from the present. */
const behindMsMax = 30_000
const hiddenMsMax = 30_000
const retryMsMax = 3_000
const retryMsFirst = 100
const patienceMs = 1_500 // Interruptions shorter than this are not reported to the user.
const charactersAtOnce = 256 << 10 // The browser gets a chance to handle input after each chunk of this many characters.
const recordsAtOnce = 2_000

const interrupted = 'The cluster is not responding. The dashboard will reconnect when it does.'

/** The server rejected the request, and a retry would not help. */
class Refused extends Error {}

export class LiveSource implements Source {
  readonly kind = 'live'
  readonly view = 'objects'
  title = 'a running cluster'
  beganMs: number | undefined
  #mark = ''
  readonly #lag = new Lag()
  #lagTimer: ReturnType<typeof setInterval> | undefined
  #wasLive = false // Whether the current connection has caught up with the cluster at least once.
  #backfill: Backfill | undefined
  #heardMs = performance.now()
  #isTold = false
  #isStopped = false
  #ending = new AbortController()

  start(listener: SourceListener): void {
    this.#lagTimer = setInterval(() => this.#reportLag(listener), lagCheckMs)
    void this.#follow(listener)
  }

  stop(): void {
    this.#isStopped = true
    this.#ending.abort()
    this.#backfill?.cancel()
    clearInterval(this.#lagTimer)
  }

  readonly perform = (action: Action): Promise<string> => askCluster('deed', action)

  async faults(): Promise<FaultsNow> {
    return { list: JSON.parse(await askCluster('faults')), nowMs: Date.now() }
  }

  async #follow(listener: SourceListener): Promise<void> {
    for (let retryMs = retryMsFirst; !this.#isStopped; retryMs = Math.min(retryMsMax, retryMs * 2)) {
      const heardMs = this.#heardMs
      try {
        await this.#listen(listener)
      } catch (error) {
        if (error instanceof Refused || error instanceof TraceError) return listener.ended(error.message)
      }
      if (document.hidden) await visible()
      else {
        if (performance.now() - this.#heardMs > patienceMs) this.#tell(listener, interrupted)
        if (this.#heardMs > heardMs) retryMs = retryMsFirst
        await new Promise(resolve => setTimeout(resolve, retryMs))
      }
    }
  }

  /** Reads the stream until the connection closes, the server stays silent for too long, or the tab stays hidden for too long. */
  async #listen(listener: SourceListener): Promise<void> {
    const ending = new AbortController()
    this.#ending = ending
    this.#wasLive = false
    const stop = (): void => ending.abort()
    let silence = setTimeout(stop, silenceMsMax)
    let hidden: ReturnType<typeof setTimeout> | undefined
    const looked = (): void => {
      clearTimeout(hidden)
      if (document.hidden) hidden = setTimeout(stop, hiddenMsMax)
    }
    looked()
    document.addEventListener('visibilitychange', looked)
    try {
      const reader = new StreamReader()
      for await (const text of piecesOf(`since=now&after=${encodeURIComponent(this.#mark)}`, ending.signal)) {
        clearTimeout(silence)
        silence = setTimeout(stop, silenceMsMax)
        const wholes = reader.take(text)
        this.title = reader.head?.title ?? this.title
        this.beganMs = beganMsOf(reader.head) ?? this.beganMs
        for (const whole of wholes) await this.#take(whole, listener)
        const lagMs = this.#reportLag(listener)
        if (this.#wasLive && lagMs !== undefined && lagMs > behindMsMax) return
        this.#wasLive ||= lagMs === 0
      }
    } finally {
      clearTimeout(silence)
      clearTimeout(hidden)
      document.removeEventListener('visibilitychange', looked)
      stop()
    }
  }

  async #take(whole: Whole, listener: SourceListener): Promise<void> {
    const { records, mark, isAnew, sinceUs = 0 } = whole
    const endsSnapshot = this.#mark === '' && mark !== ''
    this.#heardMs = performance.now()
    this.#mark = mark
    if (isAnew) this.#backfill?.cancel()
    if (isAnew) listener.restarted(sinceUs)
    this.#tell(listener, '')
    for (let at = 0; at < records.length && !this.#isStopped; at += recordsAtOnce) {
      if (at > 0) await pause()
      const some = records.slice(at, at + recordsAtOnce)
      listener.records(some)
      this.#backfill?.addLive(some)
    }
    this.#lag.take(whole, performance.now())
    if (endsSnapshot) void this.#loadPast(mark, listener)
  }

  async #loadPast(before: string, listener: SourceListener): Promise<void> {
    const backfill = new Backfill()
    this.#backfill = backfill
    try {
      const reader = new StreamReader()
      for await (const text of piecesOf(`before=${encodeURIComponent(before)}`, backfill.signal)) {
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
    const shownMs = ms === undefined ? undefined : ms > lagMsMax ? Math.round(ms / 1000) * 1000 : 0
    listener.lagged(shownMs)
    return shownMs
  }

  #tell(listener: SourceListener, text: string): void {
    if (this.#isTold !== (text !== '')) listener.told(text)
    this.#isTold = text !== ''
  }
}

/** Yields the text of a stream in chunks, and lets the browser handle input between them. */
async function* piecesOf(query: string, signal: AbortSignal): AsyncGenerator<string> {
  const answer = await fetch(`stream?${query}`, { signal })
  if (answer.status === 401 || answer.status === 403) throw new Refused(refusalOf(answer.status))
  if (!answer.ok || answer.body === null) throw new Error(refusalOf(answer.status))
  for await (const text of answer.body.pipeThrough(new TextDecoderStream()) as unknown as AsyncIterable<string>) {
    for (let at = 0; at < text.length; at += charactersAtOnce) {
      if (at > 0) await pause()
      signal.throwIfAborted()
      yield text.slice(at, at + charactersAtOnce)
    }
  }
}

/**
 * Sends a request to the dashboard's server and returns the response text. It uses POST if there is a body. On failure
 * it rejects with a message for the user.
 */
export async function askCluster(route: string, body?: object): Promise<string> {
  const answer = await fetch(route, body && { method: 'POST', body: JSON.stringify(body) }).catch(() => {
    throw new Error(body === undefined ? interrupted : 'The cluster is not responding. The action may or may not have been applied.')
  })
  const text = (await answer.text()).trim()
  if (!answer.ok) throw new Error(text || refusalOf(answer.status))
  return text
}

const refusalOf = (status: number): string =>
  status === 401 ? 'This URL has expired. Run `kabuki dashboard` to open the current one.' : `The cluster rejected the request (${status}).`

/** Yields to the event loop. It uses a message channel because browsers throttle timers in hidden tabs. */
const pause = (): Promise<void> =>
  new Promise(resolve => {
    const { port1, port2 } = new MessageChannel()
    port1.onmessage = () => resolve(port1.close())
    port2.postMessage(null)
  })

const visible = (): Promise<void> =>
  new Promise(resolve => {
    const look = (): void => {
      if (document.hidden) return
      document.removeEventListener('visibilitychange', look)
      resolve()
    }
    document.addEventListener('visibilitychange', look)
    look()
  })
