// Reconstructs from the recorded messages who watches what, and which messages belong to which watch.
//
// A watcher outlasts its streams: it opens a new one when the last has ended, perhaps on another API server. An API
// server is a watcher too, of the store. Any message may be missing from the record, or may lack its contents.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { type MessageRecord, parseWatchEventSummary, type WatchRecord } from '../../../../runtime/trace/index.js'
import { selectStoreStreams } from './store-streams.js'
import { parseWatchRequest, resourceOf, type WatchQuery, type WatchRequest, watchQueryOf } from './watch-query.js'

export interface WatchStream {
  /** The address of the API server or the store member that serves it. */
  readonly server: string
  /** When it was requested. If the record lacks the request, this is when the stream first appears. */
  readonly openedUs: number
  readonly request: MessageRecord | undefined
  /** It asks for the changes after this revision, or 0. */
  afterRevision: number
  /** The messages with its events, in the order of their arrival. The HTTP streams of a resource share them. */
  readonly batches: MessageRecord[]
  /** The server's reports that it has sent everything up to a revision. */
  readonly reports: WatchRecord[]
  /** The watcher ignores the events that arrive before the server's acceptance, which it gets at this time. */
  acceptedUs: number
  /** When the watcher gave it up. */
  cancelledUs: number | undefined
  /** When the watcher learned that the server had rejected or ended it. */
  endedUs: number | undefined
}

export interface Watcher {
  /** An actor's address, or the user agent of a client that watches over HTTP. */
  readonly name: string
  readonly isExternal: boolean
  readonly query: WatchQuery
  /** The oldest comes first. */
  readonly streams: WatchStream[]
  /** When the actor's incarnation ended. */
  readonly diedUs: number
}

/** A stream between actors, which belongs to a watcher once its request or its kind is known. */
interface ActorStream extends WatchStream {
  readonly consumer: string
  query: WatchQuery | undefined
}

const storeQuery = watchQueryOf({ resource: '' })
const clientPattern = / by (\S+) \((\d+)\)$/
const lastNumber = /\d+$/

export const isApiserver = (address: string): boolean => address.endsWith('/apiserver')
export const isStoreMember = (address: string): boolean => /\/(store|etcd-storage)$/.test(address)

export class WatchIndex {
  readonly #history: ClusterHistory
  readonly #actorStreams: ActorStream[] = []
  /** A stream between actors is indexed by the ID of its request, and then by its consumer and its number. */
  readonly #byRequest = new Map<number, ActorStream>()
  readonly #byNumber = new Map<string, Map<number, ActorStream>>()
  /** The keys are a port and the ID of a request. */
  readonly #httpWatchers = new Map<string, Watcher>()
  /** The keys are an API server and a resource. */
  readonly #httpBatches = new Map<string, MessageRecord[]>()
  readonly #byResource = new Map<string, Watcher[]>()
  /** For each actor, the times of the messages that may belong to any of its watches. */
  readonly #unassignedUs = new Map<string, number[]>()

  constructor(history: ClusterHistory) {
    this.#history = history
    const reports = history.events.filter(event => event.what === 'watch')
    let next = 0
    for (const message of history.streamMessages(history.untilUs)) {
      for (; (reports[next]?.atUs ?? Number.POSITIVE_INFINITY) < message.atUs; next++)
        this.#handleReport(reports[next] as WatchRecord)
      this.#handleMessage(message)
    }
    for (const report of reports.slice(next)) this.#handleReport(report)
    this.#assignStreams()
  }

  get resources(): string[] {
    return [...this.#byResource.keys()].filter(resource => resource !== storeQuery.resource)
  }

  watchersOf(resource: string): readonly Watcher[] {
    return this.#byResource.get(resource) ?? []
  }

  /** Returns an API server as a watcher of one key in the store, with the streams of all its incarnations. */
  storeWatcherOf(server: string, key: string): Watcher {
    const all = this.watchersOf(storeQuery.resource).flatMap(({ name, streams }) => (name === server ? streams : []))
    const streams = selectStoreStreams(all, `/registry/${key}`)
    return { name: server, isExternal: false, query: storeQuery, streams, diedUs: Number.POSITIVE_INFINITY }
  }

  /** Whether an actor got or requested events in this period that the record cannot assign to a watch. */
  hasUnassigned(actor: string, fromUs: number, toUs: number): boolean {
    return this.#unassignedUs.get(actor)?.some(us => us >= fromUs && us <= toUs) === true
  }

  #handleMessage(message: MessageRecord): void {
    const { kind, type, from, to, text, stream: number } = message
    if (kind === 'open') return this.#handleOpen(message)
    if (kind === 'opened') return this.#handleOpened(message)
    if (kind === 'items') return void this.#streamOf(to, number ?? -1, from, message.sentUs).batches.push(message)
    if (kind === 'cancel') return cancel(this.#byNumber.get(from)?.get(number ?? -1), message.sentUs)
    if (kind === 'end' || kind === 'failure') return this.#handleEnd(message)
    if (type === 'httpRequest') return void this.#openHttp(from, to, text, message.atUs, message)
    if (type === 'write') return this.#handleHttpWrite(message)
    if (!['httpClosed', 'end', 'abort'].includes(type)) return
    const port = type === 'httpClosed' ? from : to
    cancel(this.#httpWatchers.get(`${port} ${lastNumber.exec(text)?.[0]}`)?.streams[0], message.atUs)
  }

  // Streams between actors ----------------------------------------------------------------------------

  #handleOpen(request: MessageRecord): void {
    const { id, type, from, to, text, sentUs } = request
    if (type !== 'watch') return
    const stream = this.#addStream(from, to, sentUs, request)
    this.#byRequest.set(id, stream)
    if (!isStoreMember(to)) return describe(stream, parseWatchRequest(text))
    const startRevision = Number(/startRevision (\d+)/.exec(text)?.[1] ?? 1)
    stream.afterRevision = startRevision - 1
  }

  #handleOpened({ from, to, cause, sentUs, atUs, isLost, stream: number = -1 }: MessageRecord): void {
    const numbers = this.#numbersOf(to)
    const stream = this.#byRequest.get(cause) ?? this.#addStream(to, from, sentUs)
    const known = numbers.get(number)
    if (known === stream) return
    // Events may have overtaken this message.
    if (known?.server === from && known.openedUs >= sentUs) stream.batches.push(...known.batches.splice(0))
    stream.acceptedUs = isLost === true ? Number.POSITIVE_INFINITY : atUs
    numbers.set(number, stream)
  }

  #handleEnd({ to, cause, atUs, isLost, stream: number = -1 }: MessageRecord): void {
    const stream = this.#byNumber.get(to)?.get(number) ?? this.#byRequest.get(cause)
    if (stream?.consumer === to && isLost !== true) stream.endedUs ??= atUs
  }

  /** Handles a watch that an API server has reported, because it may be older than the record. */
  #handleReport(report: WatchRecord): void {
    const { from, to, text, atUs, stream: number = -1 } = report
    if (clientPattern.test(text)) return void this.#openHttp(from, to, text, atUs)?.reports.push(report)
    const stream = this.#streamOf(from, number, to, atUs)
    describe(stream, parseWatchRequest(text))
    stream.reports.push(report)
  }

  #streamOf(consumer: string, number: number, server: string, us: number): ActorStream {
    const numbers = this.#numbersOf(consumer)
    const known = numbers.get(number)
    if (known?.server === server) return known
    const stream = this.#addStream(consumer, server, us)
    numbers.set(number, stream)
    return stream
  }

  #numbersOf(consumer: string): Map<number, ActorStream> {
    return this.#byNumber.getOrInsertComputed(consumer, () => new Map())
  }

  #addStream(consumer: string, server: string, openedUs: number, request?: MessageRecord): ActorStream {
    const stream: ActorStream = { ...newStream(server, openedUs, request, []), consumer, query: undefined }
    if (!isStoreMember(server) && !isApiserver(server)) return stream
    if (isStoreMember(server) && !isApiserver(consumer)) return stream
    if (isStoreMember(server)) stream.query = storeQuery
    this.#actorStreams.push(stream)
    return stream
  }

  /** The streams of one incarnation with the same query are one watcher. */
  #assignStreams(): void {
    const watchers = new Map<string, Watcher>()
    /** The keys are an incarnation and a resource. */
    const siblings = new Map<string, Watcher[]>()
    const described = this.#actorStreams.filter(({ query }) => query !== undefined)
    const undescribed = this.#actorStreams.filter(({ query }) => query === undefined)
    for (const stream of [...described, ...undescribed]) {
      const { consumer: name, openedUs, batches } = stream
      const diedUs = this.#deathAfter(name, openedUs)
      const resource = stream.query?.resource ?? resourceIn(batches)
      if (resource === undefined) {
        for (const us of [openedUs, ...batches.map(({ atUs }) => atUs)])
          this.#unassignedUs.getOrInsert(name, []).push(us)
        continue
      }
      const siblingKey = `${name} ${diedUs} ${resource}`
      const [only, other] = siblings.get(siblingKey) ?? []
      // Without its request, a stream continues the actor's only watch of that resource.
      const continued = other === undefined ? only?.query : undefined
      const query = stream.query ?? continued ?? watchQueryOf({ resource, isIncomplete: true })
      const key = `${name} ${diedUs} ${query.key}`
      let watcher = watchers.get(key)
      if (watcher === undefined) {
        watcher = { name, isExternal: false, query, streams: [], diedUs }
        watchers.set(key, watcher)
        siblings.getOrInsert(siblingKey, []).push(watcher)
        this.#byResource.getOrInsert(resource, []).push(watcher)
      }
      watcher.streams.push(stream)
    }
    for (const { streams } of watchers.values()) streams.sort((a, b) => a.openedUs - b.openedUs)
  }

  #deathAfter(address: string, us: number): number {
    const death = this.#history.actorStates(address).find(({ atUs, state }) => state === 'down' && atUs >= us)
    return death?.atUs ?? Number.POSITIVE_INFINITY
  }

  // Streams over HTTP ---------------------------------------------------------------------------------

  /** Nothing connects the requests of an HTTP client, so each is a watcher, and ends with its server. */
  #openHttp(port: string, server: string, text: string, us: number, message?: MessageRecord): WatchStream | undefined {
    const [, name, id] = clientPattern.exec(text) ?? []
    const request = parseWatchRequest(text)
    if (name === undefined || request === undefined || !isApiserver(server)) return undefined
    const known = this.#httpWatchers.get(`${port} ${id}`)
    if (message === undefined && known !== undefined && known.diedUs > us) return known.streams[0]
    const { query, afterRevision } = request
    const stream = { ...newStream(server, us, message, this.#httpBatchesOf(server, query.resource)), afterRevision }
    const watcher = { name, isExternal: true, query, streams: [stream], diedUs: this.#deathAfter(server, us) }
    this.#httpWatchers.set(`${port} ${id}`, watcher)
    this.#byResource.getOrInsert(query.resource, []).push(watcher)
    return stream
  }

  /** A summary does not name all its streams, but a server writes an event to all that select it in one turn. */
  #handleHttpWrite(message: MessageRecord): void {
    const { from, to, text } = message
    const events = parseWatchEventSummary(text)
    if (events === undefined) return
    const { kind, httpStream } = events
    const named = this.#httpWatchers.get(`${to} ${httpStream}`)
    const resource = httpStream === undefined ? resourceOf(kind) : named?.query.resource
    if (resource !== undefined) this.#httpBatchesOf(from, resource).push(message)
  }

  #httpBatchesOf(server: string, resource: string): MessageRecord[] {
    const key = `${server} ${resource}`
    return this.#httpBatches.getOrInsert(key, [])
  }
}

const newStream = (
  server: string,
  openedUs: number,
  request: MessageRecord | undefined,
  batches: MessageRecord[]
): WatchStream => ({
  server,
  openedUs,
  request,
  afterRevision: 0,
  batches,
  reports: [],
  acceptedUs: 0,
  cancelledUs: undefined,
  endedUs: undefined
})

function describe(stream: ActorStream, request: WatchRequest | undefined): void {
  if (request === undefined) return
  stream.query = request.query
  stream.afterRevision = request.afterRevision
}

function cancel(stream: WatchStream | undefined, us: number): void {
  if (stream !== undefined) stream.cancelledUs ??= us
}

function resourceIn(batches: readonly MessageRecord[]): string | undefined {
  for (const { text } of batches) {
    const kind = parseWatchEventSummary(text)?.kind ?? ''
    if (kind !== '' && kind !== 'Status') return resourceOf(kind)
  }
  return undefined
}

/** Returns the stream that a watcher had requested last at a moment, or else its first. */
export const streamAt = ({ streams }: Watcher, us: number): WatchStream | undefined =>
  streams.findLast(({ openedUs }) => openedUs <= us) ?? streams[0]

/** An actor's watch that is silent for this long has ended, because bookmarks are sent every minute. */
const silentUsMax = 150_000_000

/** Returns when a watcher stopped watching, or infinity. The message that says so may be missing from the record. */
export function endOf(history: ClusterHistory, { name, isExternal, streams, diedUs }: Watcher): number {
  const last = streams.at(-1)
  if (last === undefined) return diedUs
  const lastBatch = last.batches.at(-1)
  // After an error or a gap in its events, an informer gives up the stream, and opens another after a wait.
  const willRetry = !isExternal && last.batches.some(({ isLost, text }) => isLost === true || text.includes(': ERROR '))
  if (last.cancelledUs !== undefined && !willRetry) return Math.min(diedUs, last.cancelledUs)
  if (isExternal) return diedUs
  const silentUs = Math.max(last.openedUs, lastBatch?.atUs ?? 0, last.reports.at(-1)?.atUs ?? 0) + silentUsMax
  return history.actorAt(name, silentUs)?.state === 'paused' ? diedUs : Math.min(diedUs, silentUs)
}
