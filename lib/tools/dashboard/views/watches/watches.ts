// Reconstructs from messages who watches what, and how far behind each watcher is.
//
// A watcher is up to date if nothing that it watches has changed since the last revision it received. A watch is open
// until either end closes it or goes down. The closing message may be missing from the recording, so an actor's watch
// that gets no bookmarks counts as closed.

import {
  emptyFieldSelector,
  exactField,
  parseFieldSelector,
  parseLabelSelector
} from '../../../../kubernetes/object/index.js'
import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { percentDecode } from '../../../../runtime/std/index.js'
import {
  type MessageRecord,
  ownershipOnlySuffix,
  parseWatchEventSummary,
  type WatchEventSummary,
  type WatchRecord
} from '../../../../runtime/trace/index.js'
import { ChangeIndex, type FieldTerm, resourceOf, type WatchQuery } from './change-index.js'

export interface Watcher {
  /**
   * The watcher's actor address, or its user agent if it watches over HTTP. `from` is the address of the apiserver that
   * serves it.
   */
  readonly actor: string
  /**
   * Whether the watcher is an HTTP client. Its revision is then the last one sent to it, which it may not have read
   * yet.
   */
  readonly isExternal: boolean
  readonly from: string
  /** The plural resource name, such as "pods". */
  readonly resource: string
  /** A description of the watch's namespace and selectors. It is empty if the watch selects all objects. */
  readonly filterText: string
  /** The last revision that the watcher received, or 0 if it is unknown. */
  readonly revision: number
  /** The number of changed objects that the watcher has not received yet. */
  readonly behind: number
  /** The time of the oldest change that the watcher has not received, or undefined if it is up to date. */
  readonly behindSinceUs: number | undefined
}

export interface WatchedResource {
  readonly resource: string
  /** The revision of the newest change. */
  readonly revision: number
  readonly atUs: number
  /** Only Kubernetes itself has objects of this kind and watches it, and no watcher is stuck. */
  readonly isSystem: boolean
  /** The watchers that are furthest behind come first. */
  readonly watchers: readonly Watcher[]
}

export interface ServerProgress {
  readonly address: string
  readonly revision: number
}

export interface WatchOverview {
  /** The revision of the newest recorded change. */
  readonly revision: number
  readonly servers: readonly ServerProgress[]
  readonly watched: readonly WatchedResource[]
}

const httpTypes = new Set(['httpRequest', 'httpClosed', 'write', 'end', 'abort'])
/** An actor's watch that is silent for this long counts as closed, because bookmarks are sent every minute. */
const silentUsMax = 150_000_000
const stuckUs = 1_000_000

/**
 * Returns whether the watcher has been behind for too long. A brief lag is normal while a change is being delivered.
 */
export const isStuck = ({ behindSinceUs }: Watcher, us: number): boolean => us - (behindSinceUs ?? us) > stuckUs

export function watchesAt(history: ClusterHistory, us: number): WatchOverview {
  const tracker = new WatchStreamTracker()
  const watchRecords = latestWatchRecords(history, us)
  let next = 0
  for (const message of keepLastBatches(history.streamMessages(us))) {
    for (; (watchRecords[next]?.atUs ?? Number.POSITIVE_INFINITY) < message.atUs; next++)
      tracker.addExistingWatch(watchRecords[next] as WatchRecord)
    // An HTTP watch can be silent for a long time, so it counts as open until it is explicitly closed.
    if (message.isLost !== true && (message.atUs > us - silentUsMax || httpTypes.has(message.type)))
      tracker.handleMessage(message)
  }
  for (; next < watchRecords.length; next++) tracker.addExistingWatch(watchRecords[next] as WatchRecord)
  const changes = new ChangeIndex(history, us)
  const since = new Map<string, number>()
  const sinceOf = (address: string): number => {
    const sinceUs = since.get(address) ?? runningSinceUs(history, address, us)
    since.set(address, sinceUs)
    return sinceUs
  }
  const watchers = tracker
    .all()
    .filter(
      ({ actor, isExternal, from, openedUs, lastEventUs }) =>
        (isExternal || us - lastEventUs < silentUsMax) && openedUs >= sinceOf(actor) && openedUs >= sinceOf(from)
    )
    .map((stream): Watcher => {
      const { actor, isExternal, from, watchQuery, revision } = stream
      const { resource, filterText } = watchQuery
      return { actor, isExternal, from, resource, filterText, revision, ...changes.missedBy(watchQuery, revision) }
    })
  const servers = [...tracker.servers]
    .filter(([address]) => sinceOf(address) !== Number.POSITIVE_INFINITY)
    .map(([address, revision]) => ({ address, revision }))
    .sort((a, b) => (a.address < b.address ? -1 : 1))
  return { revision: changes.revision, servers, watched: groupByResource(watchers, changes, us) }
}

/**
 * Drops all but the last batch of items of each stream, because that batch shows how far the watcher has got. Other
 * messages are kept.
 */
function keepLastBatches(messages: readonly MessageRecord[]): MessageRecord[] {
  // The keys are the watcher's address and then the stream number.
  const last = new Map<string, Map<number, MessageRecord>>()
  for (const message of messages) {
    const { kind, to, stream, isLost } = message
    if (kind !== 'items' || stream === undefined || isLost === true) continue
    const streams = last.get(to)
    if (streams === undefined) last.set(to, new Map([[stream, message]]))
    else streams.set(stream, message)
  }
  return messages.filter(message => {
    const { kind, to, stream } = message
    return kind !== 'items' || stream === undefined || last.get(to)?.get(stream) === message
  })
}

/** Returns each apiserver's latest report of its watchers. Every report is a complete list. */
function latestWatchRecords(history: ClusterHistory, us: number): WatchRecord[] {
  const records: WatchRecord[] = []
  const lastUs = new Map<string, number>()
  for (const event of history.eventsBetween(0, us).reverse())
    if (event.what === 'watch' && (lastUs.get(event.to) ?? event.atUs) === event.atUs) {
      lastUs.set(event.to, event.atUs)
      records.push(event)
    }
  return records.reverse()
}

/**
 * Returns the time of the actor's last restart, or infinity if it is down. Returns 0 if the actor never restarted or is
 * unknown.
 */
function runningSinceUs(history: ClusterHistory, address: string, us: number): number {
  const states = history.actorStates(address)
  let sinceUs = 0
  for (const { atUs, state } of states) {
    if (atUs > us) break
    if (state === 'down') sinceUs = Number.POSITIVE_INFINITY
    else if (sinceUs === Number.POSITIVE_INFINITY) sinceUs = atUs
  }
  return sinceUs
}

/**
 * Groups the watchers by resource. Resources with a stuck watcher come first, and a brief lag does not change the
 * order.
 */
function groupByResource(watchers: readonly Watcher[], changes: ChangeIndex, us: number): WatchedResource[] {
  const hasStuck = ({ watchers }: WatchedResource): boolean => watchers.some(watcher => isStuck(watcher, us))
  const groups = new Map<string, Watcher[]>()
  for (const watcher of watchers) groups.set(watcher.resource, [...(groups.get(watcher.resource) ?? []), watcher])
  return [...groups]
    .map(([resource, group]) => {
      const newest = changes.newestOf(resource)
      const sorted = group.sort((a, b) => b.behind - a.behind || (a.actor < b.actor ? -1 : 1))
      const isSystem =
        !changes.hasUserObjects(resource) && !group.some(watcher => watcher.isExternal || isStuck(watcher, us))
      return { resource, revision: newest?.revision ?? 0, atUs: newest?.atUs ?? 0, isSystem, watchers: sorted }
    })
    .sort((a, b) => Number(hasStuck(b)) - Number(hasStuck(a)) || (a.resource < b.resource ? -1 : 1))
}

// Tracking watch streams ------------------------------------------------------------------------------

interface WatchStream {
  readonly actor: string
  readonly isExternal: boolean
  readonly from: string
  readonly watchQuery: WatchQuery
  openedUs: number
  lastEventUs: number
  revision: number
}

const requestPattern = /^GET \/(?:api\/[^/]+|apis\/[^/]+\/[^/]+)\/(?:namespaces\/([^/]+)\/)?([^/?]+)\?([^…\s]*)/
const storeRevisionPattern = /^revision (\d+)/
const clientPattern = / by (\S+) \((\d+)\)$/
const singleWritePattern = /^ids (\d+), bytes /
const lastNumber = /\d+$/

class WatchStreamTracker {
  /** The last revision that each apiserver received from the store. */
  readonly servers = new Map<string, number>()
  /**
   * The streams by watcher, resource and filter. A watcher that repeats a request continues from its previous revision.
   */
  readonly #streams = new Map<string, Map<string, Map<string, WatchStream>>>()
  /**
   * A stream between actors is indexed by the ID of its request until it opens, and then by watcher and stream number.
   */
  readonly #byRequestId = new Map<number, WatchStream>()
  readonly #byStreamNumber = new Map<string, WatchStream>()

  all(): WatchStream[] {
    return [...this.#streams.values()].flatMap(kinds => [...kinds.values()].flatMap(streams => [...streams.values()]))
  }

  /** Adds a watch that an apiserver reported because it was opened before the recording started. */
  addExistingWatch({ from, to, text, atUs, revision, stream: number }: WatchRecord): void {
    const [, agent = '', id = ''] = clientPattern.exec(text) ?? []
    const key = id === '' ? from : `${from} ${id}`
    const watchQuery = parseWatchQuery(text)
    if (watchQuery === undefined) return
    this.#dropGuess(key, watchQuery.resource)
    // Reuse the stream if it is already tracked.
    const existing = this.#streamsFor(key, watchQuery.resource).get(watchQuery.filterText)
    const stream = existing?.from === to ? existing : this.#handleOpen(agent || from, key, to, { text, atUs })
    if (stream === undefined) return
    if (number !== undefined) this.#byStreamNumber.set(`${from} ${number}`, stream)
    advanceRevision(stream, revision, atUs)
  }

  #dropGuess(actor: string, resource: string): void {
    const streams = this.#streamsFor(actor, resource)
    const guess = streams.get('')
    if (guess?.watchQuery.isGuessed !== true) return
    streams.delete('')
    for (const [name, stream] of this.#byStreamNumber) if (stream === guess) this.#byStreamNumber.delete(name)
  }

  handleMessage(message: MessageRecord): void {
    const { kind, type, from, to, text, id, cause, stream } = message
    if (kind === 'open') {
      const requested = this.#handleOpen(from, from, to, message)
      if (requested !== undefined) this.#byRequestId.set(id, requested)
    } else if (kind === 'opened') {
      const requested = this.#byRequestId.get(cause)
      if (requested !== undefined) this.#byStreamNumber.set(`${to} ${stream}`, requested)
      this.#byRequestId.delete(cause)
    } else if (kind === 'end' || kind === 'failure') this.#handleClose(`${to} ${stream}`)
    else if (kind === 'cancel') this.#handleClose(`${from} ${stream}`)
    else if (kind === 'items' && to.endsWith('/apiserver')) this.#handleStoreEvents(to, text)
    else if (kind === 'items') this.#handleActorEvents(to, message)
    else if (type === 'httpRequest') {
      const [, agent = '', id = ''] = clientPattern.exec(text) ?? []
      this.#handleOpen(agent, `${from} ${id}`, to, message)
    } else if (type === 'httpClosed') this.#streams.delete(`${from} ${lastNumber.exec(text)?.[0]}`)
    else if (type === 'end' || type === 'abort') this.#streams.delete(`${to} ${lastNumber.exec(text)?.[0]}`)
    else if (type === 'write') this.#handleHttpWrite(message)
  }

  /** Records the revision that an apiserver received from the store. */
  #handleStoreEvents(address: string, text: string): void {
    const revision = Number(storeRevisionPattern.exec(text)?.[1] ?? 0)
    if (revision === 0) return
    this.servers.set(address, Math.max(this.servers.get(address) ?? 0, revision))
  }

  #handleClose(name: string): void {
    const stream = this.#byStreamNumber.get(name)
    if (stream === undefined) return
    this.#byStreamNumber.delete(name)
    // A newer stream with the same filter may have replaced this one.
    const { actor, watchQuery } = stream
    const streams = this.#streamsFor(actor, watchQuery.resource)
    if (streams.get(watchQuery.filterText) === stream) streams.delete(watchQuery.filterText)
  }

  #handleOpen(
    actor: string,
    key: string,
    to: string,
    { text, atUs }: Pick<MessageRecord, 'text' | 'atUs'>
  ): WatchStream | undefined {
    const watchQuery = parseWatchQuery(text)
    if (watchQuery === undefined) return undefined
    const streams = this.#streamsFor(key, watchQuery.resource)
    const revision = Math.max(
      streams.get(watchQuery.filterText)?.revision ?? 0,
      Number(/resourceVersion=(\d+)/.exec(text)?.[1] ?? 0)
    )
    const stream = {
      actor,
      isExternal: actor !== key,
      from: to,
      watchQuery,
      openedUs: atUs,
      lastEventUs: atUs,
      revision
    }
    streams.set(watchQuery.filterText, stream)
    return stream
  }

  #handleActorEvents(actor: string, { from, text, atUs, stream: number }: MessageRecord): void {
    const events = parseWatchEventSummary(text)
    const unrecorded = text === '' ? this.#byStreamNumber.get(`${actor} ${number}`) : undefined
    if (unrecorded !== undefined) return markRevisionUnknown(unrecorded, atUs)
    const resource = resourceOf(events?.kind ?? '')
    if (events === undefined || resource === '') return
    const existing = this.#byStreamNumber.get(`${actor} ${number}`)
    if (existing !== undefined) return advanceRevision(existing, events.revision, atUs)
    const streams = this.#streamsFor(actor, resource)
    // The watch was opened before the recording started, so its query has to be guessed.
    if (streams.size === 0) {
      const watchQuery = {
        resource,
        namespace: '',
        labels: undefined,
        node: undefined,
        name: undefined,
        filterText: '',
        isGuessed: true
      }
      const stream = { actor, isExternal: false, from, watchQuery, openedUs: atUs, lastEventUs: atUs, revision: 0 }
      streams.set('', stream)
      if (number !== undefined) this.#byStreamNumber.set(`${actor} ${number}`, stream)
    }
    for (const stream of streams.values()) if (stream.from === from) advanceRevision(stream, events.revision, atUs)
  }

  #handleHttpWrite({ from, to, text, atUs }: MessageRecord): void {
    const events = parseWatchEventSummary(text)
    if (events === undefined) {
      // Events that are replayed to a single watcher come without a revision if they cannot be parsed.
      const stream = this.#findHttpStream(to, Number(singleWritePattern.exec(text)?.[1]))
      if (stream !== undefined) markRevisionUnknown(stream, atUs)
      return
    }
    const resource = this.#watchedResourceOf(to, events)
    if (resource !== undefined) this.#advanceHttpStreams(from, resource, events.revision, atUs)
  }

  #watchedResourceOf(port: string, { kind, httpStream }: WatchEventSummary): string | undefined {
    return httpStream === undefined ? resourceOf(kind) : this.#findHttpStream(port, httpStream)?.watchQuery.resource
  }

  /** An HTTP request has at most one watch. */
  #findHttpStream(port: string, id: number): WatchStream | undefined {
    const [streams] = this.#streams.get(`${port} ${id}`)?.values() ?? []
    const [stream] = streams?.values() ?? []
    return stream
  }

  /**
   * Advances all of an apiserver's HTTP watches on the resource. The apiserver sends an event to all matching watches
   * in one turn, so the others have missed nothing.
   */
  #advanceHttpStreams(from: string, resource: string, revision: number, atUs: number): void {
    for (const kinds of this.#streams.values())
      for (const stream of kinds.get(resource)?.values() ?? [])
        if (stream.isExternal && stream.from === from) advanceRevision(stream, revision, atUs)
  }

  #streamsFor(actor: string, resource: string): Map<string, WatchStream> {
    let kinds = this.#streams.get(actor)
    if (kinds === undefined) {
      kinds = new Map()
      this.#streams.set(actor, kinds)
    }
    let streams = kinds.get(resource)
    if (streams === undefined) {
      streams = new Map()
      kinds.set(resource, streams)
    }
    return streams
  }
}

function advanceRevision(stream: WatchStream, revision: number, atUs: number): void {
  stream.revision = Math.max(stream.revision, revision)
  stream.lastEventUs = atUs
}

/**
 * Marks a stream's revision as unknown after a message whose content was not recorded, which happens while no dashboard
 * is open.
 */
function markRevisionUnknown(stream: WatchStream, atUs: number): void {
  stream.revision = 0
  stream.lastEventUs = atUs
}

/** Parsed queries are cached. There are few distinct ones once revisions and timeouts are ignored. */
const queryCache = new Map<string, WatchQuery | undefined>()
const queryCacheMax = 10_000

function parseWatchQuery(text: string): WatchQuery | undefined {
  const [, namespace = '', resource, query = ''] = requestPattern.exec(text) ?? []
  // A long URL may be truncated before `watch=`, because clients sort their parameters.
  if (
    resource === undefined ||
    !(/\bwatch=(?:true|1)/.test(query) || (text.includes('…') && !query.includes('limit=')))
  )
    return undefined
  const labelText = parameterOf(query, 'labelSelector')
  const fieldText = parameterOf(query, 'fieldSelector')
  const isOwnershipOnly = text.endsWith(ownershipOnlySuffix)
  const isGuessed = text.includes('…') && !/(^|&)(resourceVersion|timeoutSeconds|watch)=/.test(query)
  const key = `${namespace} ${resource} ${labelText} ${fieldText} ${isOwnershipOnly} ${isGuessed}`
  if (queryCache.has(key)) return queryCache.get(key)
  const watchQuery = {
    resource,
    namespace,
    ...parseSelectors(labelText, fieldText),
    isOwnershipOnly,
    isGuessed,
    filterText: [
      namespace !== '' && `in ${namespace}`,
      labelText,
      fieldText,
      isOwnershipOnly && 'owners and deletions only'
    ]
      .filter(Boolean)
      .join(', ')
  }
  if (queryCache.size >= queryCacheMax) queryCache.clear()
  queryCache.set(key, watchQuery)
  return watchQuery
}

export function parseSelectors(
  labelText: string,
  fieldText: string
): Pick<WatchQuery, 'labels' | 'node' | 'name' | 'fields'> {
  const labels = labelText === '' ? undefined : parseLabelSelector(labelText)
  const parsed = parseFieldSelector(fieldText, { names: ['spec.nodeName', 'status.phase'], namespaced: true })
  const fields = parsed.ok ? parsed.selector : emptyFieldSelector
  return {
    labels: labels?.ok === true ? labels.selector : undefined,
    node: exactField(fields, 'spec.nodeName'),
    name: exactField(fields, 'metadata.name'),
    fields: parseFieldTerms(fieldText)
  }
}

const parseFieldTerms = (selector: string): FieldTerm[] =>
  [...selector.matchAll(/([^,=!]+)(!=|==?)([^,]*)/g)].map(([, field = '', operator, value = '']) => ({
    path: field.split('.'),
    value,
    isEqual: operator !== '!='
  }))

function parameterOf(query: string, name: string): string {
  const text = query.split('&').find(part => part.startsWith(`${name}=`))
  // The text may be truncated in the middle of a percent-encoded character.
  return percentDecode(text?.slice(name.length + 1) ?? '') ?? ''
}
