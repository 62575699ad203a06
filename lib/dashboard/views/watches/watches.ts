// Reconstructs from messages who watches what, and how far behind each watcher is.
//
// A watcher is up to date if nothing that it watches has changed since the last revision it received. A watch is open until either end
// closes it or goes down. The closing message may be missing from the recording, so a watch that gets no bookmarks counts as closed.

import { everyField, exactField, parseFieldSelector, parseLabelSelector } from '../../../kubernetes/object/index.js'
import { percentDecoded } from '../../../runtime/std/index.js'
import { type MessageRecord, readEventText, type ToldEvents, tiedMark, type WatchRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { Changes, type FieldTerm, type Question, resourceOf } from './changes.js'

export interface Watcher {
  /** The watcher's actor address, or its user agent if it watches over HTTP. `from` is the address of the apiserver that serves it. */
  readonly actor: string
  /** Whether the watcher is an HTTP client. Its revision is then the last one sent to it, which it may not have read yet. */
  readonly isOutside: boolean
  readonly from: string
  /** The plural resource name, such as "pods". */
  readonly resource: string
  /** A description of the watch's namespace and selectors. It is empty if the watch selects all objects. */
  readonly which: string
  /** The last revision that the watcher received, or 0 if it is unknown. */
  readonly revision: number
  /** The number of changed objects that the watcher has not received yet. */
  readonly behind: number
  /** The time of the oldest change that the watcher has not received, or undefined if it is up to date. */
  readonly behindSinceUs: number | undefined
}

export interface Watched {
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

export interface Watches {
  /** The revision of the newest recorded change. */
  readonly revision: number
  readonly servers: readonly ServerProgress[]
  readonly watched: readonly Watched[]
}

const httpTypes = new Set(['httpRequest', 'httpClosed', 'write', 'end', 'abort'])
const silentUsMax = 150_000_000 // A watch that is silent for this long counts as closed, because bookmarks are sent every minute.
const stuckUs = 1_000_000

/** Returns whether the watcher has been behind for too long. A brief lag is normal while a change is being delivered. */
export const isStuck = ({ behindSinceUs }: Watcher, us: number): boolean => us - (behindSinceUs ?? us) > stuckUs

export function watchesAt(chronicle: Chronicle, us: number): Watches {
  const found = new Streams()
  const known = metBy(chronicle, us)
  let next = 0
  for (const message of lastOfEach(chronicle.streamMessages(us))) {
    for (; (known[next]?.atUs ?? Number.POSITIVE_INFINITY) < message.atUs; next++) found.meet(known[next] as WatchRecord)
    // An HTTP watch can be silent for a long time, so it counts as open until it is explicitly closed.
    if (message.isLost !== true && (message.atUs > us - silentUsMax || httpTypes.has(message.type))) found.take(message)
  }
  for (; next < known.length; next++) found.meet(known[next] as WatchRecord)
  const changes = new Changes(chronicle, us)
  const since = new Map<string, number>()
  const sinceOf = (address: string): number => {
    const sinceUs = since.get(address) ?? runsSince(chronicle, address, us)
    since.set(address, sinceUs)
    return sinceUs
  }
  const watchers = found
    .all()
    .filter(
      ({ actor, isOutside, from, openedUs, heardUs }) =>
        (isOutside || us - heardUs < silentUsMax) && openedUs >= sinceOf(actor) && openedUs >= sinceOf(from)
    )
    .map((stream): Watcher => {
      const { actor, isOutside, from, question, revision } = stream
      const { resource, which } = question
      return { actor, isOutside, from, resource, which, revision, ...changes.missedBy(question, revision) }
    })
  const servers = [...found.servers]
    .filter(([address]) => sinceOf(address) !== Number.POSITIVE_INFINITY)
    .map(([address, revision]) => ({ address, revision }))
    .sort((a, b) => (a.address < b.address ? -1 : 1))
  return { revision: changes.revision, servers, watched: byResource(watchers, changes, us) }
}

/** Keeps only the last batch of each stream, which shows how far the watcher has got. */
function lastOfEach(messages: readonly MessageRecord[]): MessageRecord[] {
  const last = new Map<string, Map<number, MessageRecord>>() // The keys are the watcher's address and then the stream number.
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
function metBy(chronicle: Chronicle, us: number): WatchRecord[] {
  const met: WatchRecord[] = []
  const lastUs = new Map<string, number>()
  for (const event of chronicle.eventsBetween(0, us).reverse())
    if (event.what === 'watch' && (lastUs.get(event.to) ?? event.atUs) === event.atUs) {
      lastUs.set(event.to, event.atUs)
      met.push(event)
    }
  return met.reverse()
}

/** Returns the time of the actor's last restart, or infinity if it is down. Returns 0 if the actor never restarted or is unknown. */
function runsSince(chronicle: Chronicle, address: string, us: number): number {
  const states = chronicle.actorStates(address)
  let sinceUs = 0
  for (const { atUs, state } of states) {
    if (atUs > us) break
    if (state === 'down') sinceUs = Number.POSITIVE_INFINITY
    else if (sinceUs === Number.POSITIVE_INFINITY) sinceUs = atUs
  }
  return sinceUs
}

/** Groups the watchers by resource. Resources with a stuck watcher come first, and a brief lag does not change the order. */
function byResource(watchers: readonly Watcher[], changes: Changes, us: number): Watched[] {
  const hasStuck = ({ watchers }: Watched): boolean => watchers.some(watcher => isStuck(watcher, us))
  const groups = new Map<string, Watcher[]>()
  for (const watcher of watchers) groups.set(watcher.resource, [...(groups.get(watcher.resource) ?? []), watcher])
  return [...groups]
    .map(([resource, group]) => {
      const newest = changes.newestOf(resource)
      const sorted = group.sort((a, b) => b.behind - a.behind || (a.actor < b.actor ? -1 : 1))
      const isSystem = !changes.hasUserObjects(resource) && !group.some(watcher => watcher.isOutside || isStuck(watcher, us))
      return { resource, revision: newest?.revision ?? 0, atUs: newest?.atUs ?? 0, isSystem, watchers: sorted }
    })
    .sort((a, b) => Number(hasStuck(b)) - Number(hasStuck(a)) || (a.resource < b.resource ? -1 : 1))
}

// Tracking watch streams ------------------------------------------------------------------------------

interface Stream {
  readonly actor: string
  readonly isOutside: boolean
  readonly from: string
  readonly question: Question
  openedUs: number
  heardUs: number
  revision: number
}

const opening = /^GET \/(?:api\/[^/]+|apis\/[^/]+\/[^/]+)\/(?:namespaces\/([^/]+)\/)?([^/?]+)\?([^…\s]*)/
const storeText = /^revision (\d+)/
const asker = / by (\S+) \((\d+)\)$/
const lastNumber = /\d+$/

class Streams {
  /** The last revision that each apiserver received from the store. */
  readonly servers = new Map<string, number>()
  /** The streams by watcher, resource and filter. A watcher that repeats a request continues from its previous revision. */
  readonly #streams = new Map<string, Map<string, Map<string, Stream>>>()
  /** A stream between actors is indexed by the ID of its request until it opens, and then by watcher and stream number. */
  readonly #asked = new Map<number, Stream>()
  readonly #numbered = new Map<string, Stream>()

  all(): Stream[] {
    return [...this.#streams.values()].flatMap(kinds => [...kinds.values()].flatMap(streams => [...streams.values()]))
  }

  /** Adds a watch that an apiserver reported because it was opened before the recording started. */
  meet({ from, to, text, atUs, revision, stream: number }: WatchRecord): void {
    const [, agent = '', id = ''] = asker.exec(text) ?? []
    const key = id === '' ? from : `${from} ${id}`
    const question = questionIn(text)
    if (question === undefined) return
    this.#dropGuess(key, question.resource)
    // Reuse the stream if it is already tracked.
    const known = this.#of(key, question.resource).get(question.which)
    const stream = known?.from === to ? known : this.#opened(agent || from, key, to, { text, atUs })
    if (stream === undefined) return
    if (number !== undefined) this.#numbered.set(`${from} ${number}`, stream)
    hear(stream, revision, atUs)
  }

  #dropGuess(actor: string, resource: string): void {
    const streams = this.#of(actor, resource)
    const guess = streams.get('')
    if (guess?.question.isGuessed !== true) return
    streams.delete('')
    for (const [name, stream] of this.#numbered) if (stream === guess) this.#numbered.delete(name)
  }

  take(message: MessageRecord): void {
    const { kind, type, from, to, text, atUs, id, cause, stream } = message
    if (kind === 'open') {
      const asked = this.#opened(from, from, to, message)
      if (asked !== undefined) this.#asked.set(id, asked)
    } else if (kind === 'opened') {
      const asked = this.#asked.get(cause)
      if (asked !== undefined) this.#numbered.set(`${to} ${stream}`, asked)
      this.#asked.delete(cause)
    } else if (kind === 'end' || kind === 'failure') this.#closed(`${to} ${stream}`)
    else if (kind === 'cancel') this.#closed(`${from} ${stream}`)
    else if (kind === 'items' && to.endsWith('/apiserver')) this.#heard(to, text)
    else if (kind === 'items') this.#told(to, message)
    else if (type === 'httpRequest') {
      const [, agent = '', id = ''] = asker.exec(text) ?? []
      this.#opened(agent, `${from} ${id}`, to, message)
    } else if (type === 'httpClosed') this.#streams.delete(`${from} ${lastNumber.exec(text)?.[0]}`)
    else if (type === 'end' || type === 'abort') this.#streams.delete(`${to} ${lastNumber.exec(text)?.[0]}`)
    else if (type === 'write') this.#sent(readEventText(text), from, atUs)
  }

  /** Records the revision that an apiserver received from the store. */
  #heard(address: string, text: string): void {
    const revision = Number(storeText.exec(text)?.[1] ?? 0)
    if (revision === 0) return
    this.servers.set(address, Math.max(this.servers.get(address) ?? 0, revision))
  }

  #closed(name: string): void {
    const stream = this.#numbered.get(name)
    if (stream === undefined) return
    this.#numbered.delete(name)
    // A newer stream with the same filter may have replaced this one.
    const { actor, question } = stream
    const streams = this.#of(actor, question.resource)
    if (streams.get(question.which) === stream) streams.delete(question.which)
  }

  #opened(actor: string, key: string, to: string, { text, atUs }: Pick<MessageRecord, 'text' | 'atUs'>): Stream | undefined {
    const question = questionIn(text)
    if (question === undefined) return undefined
    const streams = this.#of(key, question.resource)
    const revision = Math.max(streams.get(question.which)?.revision ?? 0, Number(/resourceVersion=(\d+)/.exec(text)?.[1] ?? 0))
    const stream = { actor, isOutside: actor !== key, from: to, question, openedUs: atUs, heardUs: atUs, revision }
    streams.set(question.which, stream)
    return stream
  }

  #told(actor: string, { from, text, atUs, stream: number }: MessageRecord): void {
    const told = readEventText(text)
    const unread = text === '' ? this.#numbered.get(`${actor} ${number}`) : undefined
    if (unread !== undefined) return forget(unread, atUs)
    const resource = resourceOf(told?.kind ?? '')
    if (told === undefined || resource === '') return
    const known = this.#numbered.get(`${actor} ${number}`)
    if (known !== undefined) return hear(known, told.revision, atUs)
    const streams = this.#of(actor, resource)
    // The watch was opened before the recording started, so its query has to be guessed.
    if (streams.size === 0) {
      const question = { resource, namespace: '', labels: undefined, node: undefined, name: undefined, which: '', isGuessed: true }
      const stream = { actor, isOutside: false, from, question, openedUs: atUs, heardUs: atUs, revision: 0 }
      streams.set('', stream)
      if (number !== undefined) this.#numbered.set(`${actor} ${number}`, stream)
    }
    for (const stream of streams.values()) if (stream.from === from) hear(stream, told.revision, atUs)
  }

  /**
   * Advances all of an apiserver's HTTP watches on the resource. The apiserver sends an event to all matching watches
   * in one turn, so the others have missed nothing.
   */
  #sent(told: ToldEvents | undefined, from: string, atUs: number): void {
    if (told === undefined) return
    const resource = resourceOf(told.kind)
    for (const kinds of this.#streams.values())
      for (const stream of kinds.get(resource)?.values() ?? [])
        if (stream.isOutside && stream.from === from) hear(stream, told.revision, atUs)
  }

  #of(actor: string, resource: string): Map<string, Stream> {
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

function hear(stream: Stream, revision: number, atUs: number): void {
  stream.revision = Math.max(stream.revision, revision)
  stream.heardUs = atUs
}

/** Marks a stream's revision as unknown after a message whose content was not recorded, which happens while no dashboard is open. */
function forget(stream: Stream, atUs: number): void {
  stream.revision = 0
  stream.heardUs = atUs
}

/** Parsed queries are cached. There are few distinct ones once revisions and timeouts are ignored. */
const questions = new Map<string, Question | undefined>()
const questionsMax = 10_000

function questionIn(text: string): Question | undefined {
  const [, namespace = '', resource, query = ''] = opening.exec(text) ?? []
  // A long URL may be truncated before `watch=`, because clients sort their parameters.
  if (resource === undefined || !(/\bwatch=(?:true|1)/.test(query) || (text.includes('…') && !query.includes('limit=')))) return undefined
  const labelText = parameterOf(query, 'labelSelector')
  const fieldText = parameterOf(query, 'fieldSelector')
  const isTied = text.endsWith(tiedMark)
  const isGuessed = text.includes('…') && !/(^|&)(resourceVersion|timeoutSeconds|watch)=/.test(query)
  const key = `${namespace} ${resource} ${labelText} ${fieldText} ${isTied} ${isGuessed}`
  if (questions.has(key)) return questions.get(key)
  const labels = labelText === '' ? undefined : parseLabelSelector(labelText)
  const parsed = parseFieldSelector(fieldText, { names: ['spec.nodeName', 'status.phase'], namespaced: true })
  const fields = parsed.ok ? parsed.selector : everyField
  const question = {
    resource,
    namespace,
    labels: labels?.ok === true ? labels.selector : undefined,
    node: exactField(fields, 'spec.nodeName'),
    name: exactField(fields, 'metadata.name'),
    fields: termsOf(fieldText),
    isTied,
    isGuessed,
    which: [namespace !== '' && `in ${namespace}`, labelText, fieldText, isTied && 'owners and deletions only'].filter(Boolean).join(', ')
  }
  if (questions.size >= questionsMax) questions.clear()
  questions.set(key, question)
  return question
}

const termsOf = (selector: string): FieldTerm[] =>
  [...selector.matchAll(/([^,=!]+)(!=|==?)([^,]*)/g)].map(([, field = '', operator, value = '']) => ({
    path: field.split('.'),
    value,
    isEqual: operator !== '!='
  }))

function parameterOf(query: string, name: string): string {
  const text = query.split('&').find(part => part.startsWith(`${name}=`))
  // The text may be truncated in the middle of a percent-encoded character.
  return percentDecoded(text?.slice(name.length + 1) ?? '') ?? ''
}
