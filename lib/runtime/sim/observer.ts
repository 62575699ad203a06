// An observer receives a record of everything that happens in a simulated world. Observing does not change the run or
// its hash.

import type { ActorFacts, Envelope, Tracer, TurnTrigger } from '../actor/index.js'
import {
  type ActorRecord,
  type MessageRecord,
  type NetworkRecord,
  streamOf,
  summarizeJsonMessage,
  summarizeMessage,
  type TraceRecord
} from '../trace/index.js'
import type { SimThread } from './thread.js'
import type { World } from './world.js'

export interface WorldObserver {
  record(record: TraceRecord): void
  /**
   * Called in addition to `record` with the full envelope of a delivered message. The envelope must not be modified.
   */
  message?(record: MessageRecord, envelope: Envelope): void
  /** If set, the observer receives an actor's `details` after each turn that changes them. */
  readonly wantsDetails?: boolean
  /**
   * Called when a message is sent to another thread. Calling `drop` loses the message, which does change the run.
   * `drop` returns false if the message has already arrived.
   */
  readonly onSend?: ((envelope: Envelope, drop: () => boolean) => void) | undefined
}

interface InFlightMessage {
  readonly sentUs: number
  readonly cause: number
}

/**
 * Limits the number of tracked messages, because those left in the mailbox of a dead actor are never reported and would
 * accumulate.
 */
const inFlightMessagesMax = 100_000

/** Converts the events of a world into records for its observer. */
export class ObserverFeed {
  readonly #observer: WorldObserver
  #inFlight = new Map<number, InFlightMessage>() // The messages in flight, by stamp.
  // Older messages, dropped all at once because deleting them one by one makes a Map slow.
  #olderInFlight = new Map<number, InFlightMessage>()
  readonly #causes = new Map<string, number>() // The message that each actor handled last.
  /** For each actor that is about to start, the message that its parent handled last. */
  readonly #spawnCauses = new Map<string, number>()
  readonly #actors = new Map<string, ActorRecord>()
  readonly #details = new Map<string, string>() // The last reported details of each actor, as JSON.
  readonly #world: World
  #lastNetworkJson = ''
  #idLast = 0

  constructor(observer: WorldObserver, world: World) {
    this.#observer = observer
    this.#world = world
    world.trace.listen(({ atUs, address, event, fields }) => {
      if (event !== 'ended') observer.record({ what: 'note', atUs, address, event, fields })
    })
    this.reportClock()
  }

  get #nowUs(): number {
    return this.#world.timeline.nowUs
  }

  /** Creates one thread's tracer. `nowUs` gives the time of its turn, which is also when its messages leave. */
  tracer(nowUs: () => number): Tracer {
    return {
      sent: ({ from, stamp = 0 }) => {
        const id = ++this.#idLast
        if (this.#inFlight.size >= inFlightMessagesMax / 2) {
          this.#olderInFlight = this.#inFlight
          this.#inFlight = new Map()
        }
        this.#inFlight.set(id, { sentUs: nowUs(), cause: stamp > 0 ? stamp : (this.#causes.get(from) ?? 0) })
        return id
      },
      handled: envelope => this.#causes.set(envelope.to, this.#recordMessage(envelope, nowUs(), false)),
      turnStarted: (address, trigger, cause) => this.#handleTurnStart(address, trigger, cause),
      lost: envelope => void this.#recordMessage(envelope, nowUs(), true)
    }
  }

  readonly lost = (envelope: Envelope): void => void this.#recordMessage(envelope, this.#nowUs, true)

  // A `settled` turn keeps the current cause, because it results from the messages that the actor handled in the batch.
  #handleTurnStart(address: string, trigger: TurnTrigger, cause: number): void {
    if (trigger === 'settled') return
    const knownCause = cause > 0 ? cause : trigger === 'start' ? (this.#spawnCauses.get(address) ?? 0) : 0
    this.#spawnCauses.delete(address)
    if (knownCause > 0) this.#causes.set(address, knownCause)
    else this.#causes.delete(address)
  }

  /**
   * Records that an actor will start in another thread, so that its first turn inherits the cause of its parent's turn.
   */
  spawned(parent: string, address: string): void {
    const cause = this.#causes.get(parent)
    if (cause !== undefined) this.#spawnCauses.set(address, cause)
  }

  /** Reports a delivered or lost message and returns its ID. A duplicate is reported separately, with a new ID. */
  #recordMessage(envelope: Envelope, atUs: number, isLost: boolean): number {
    const { from, to, kind, type, id: request, stamp = 0 } = envelope
    const inFlight = this.#inFlight.get(stamp) ?? this.#olderInFlight.get(stamp)
    const id = inFlight === undefined ? ++this.#idLast : stamp
    if (!this.#inFlight.delete(stamp)) this.#olderInFlight.delete(stamp)
    const { sentUs, cause } = inFlight ?? { sentUs: atUs, cause: 0 }
    // An immediate loss can be reported before the message's departure time, so clamp the time.
    const times = { atUs: Math.max(atUs, sentUs), sentUs }
    const text = this.#summarize(envelope)
    const baseRecord = {
      what: 'message',
      ...times,
      id,
      cause,
      from,
      to,
      kind,
      type,
      text,
      ...streamOf(kind, request)
    } as const
    const record: MessageRecord = isLost ? { ...baseRecord, isLost } : baseRecord
    this.#observer.record(record)
    if (!isLost) this.#observer.message?.(record, envelope)
    return id
  }

  #summarize({ from, to, kind, body }: Envelope): string {
    const isBetweenUserActors =
      kind !== 'failure' && [from, to].every(address => this.#actors.get(address)?.actor.startsWith('own:'))
    return isBetweenUserActors ? summarizeJsonMessage(body) : summarizeMessage(body)
  }

  // State changes ---------------------------------------------------------------------------------------

  started(address: string, actor: string, thread: string): void {
    this.#reportActor({
      what: 'actor',
      atUs: this.#nowUs,
      address,
      actor,
      thread,
      state: 'running',
      reason: '',
      facts: {}
    })
  }

  factsPublished(address: string, facts: ActorFacts): void {
    this.#updateActor(address, { facts })
  }

  ended(address: string, reason: string): void {
    this.#updateActor(address, { state: 'down', reason })
    this.#causes.delete(address)
    this.#details.delete(address)
  }

  /** Reports that an actor that was already down will not start again. */
  retired(address: string, reason: string): void {
    const before = this.#actors.get(address)
    if (before?.state === 'down' && before.reason !== reason)
      this.#reportActor({ ...before, reason, atUs: this.#nowUs })
  }

  /** Reports the actor details that have changed. Call this between the thread's turns. */
  reportDetails(thread: SimThread): void {
    if (this.#observer.wantsDetails !== true) return
    thread.dispatcher?.activities.reportDetails((address, details, toHostMs) => {
      const text = JSON.stringify(details)
      if (text === this.#details.get(address)) return
      this.#details.set(address, text)
      const { facts, timeout } = details
      const usOf = (ms: number): number => thread.machine.real.virtualUsOf(toHostMs(ms))
      const span = timeout && {
        timeout: { sinceUs: usOf(timeout.dueMs - timeout.lengthMs), untilUs: usOf(timeout.dueMs) }
      }
      this.#observer.record({ what: 'detail', atUs: thread.departUs(), address, facts, ...span })
    })
  }

  reportClock(): void {
    const { cluster } = this.#world
    this.#observer.record({
      what: 'clock',
      atUs: this.#nowUs,
      clusterMs: cluster.readAt(this.#nowUs),
      scale: cluster.rate
    })
  }

  /** Reports which actors are paused and which links are cut or slow. Call this after a fault starts or ends. */
  reportFaultState(): void {
    for (const { address, state } of [...this.#actors.values()]) {
      if (state === 'down') continue
      const isPaused = this.#isPaused(address)
      if (isPaused !== (state === 'paused')) this.#updateActor(address, { state: isPaused ? 'paused' : 'running' })
    }
    const network = this.#networkSnapshot()
    const text = JSON.stringify([network.cuts, network.slowMs])
    if (text !== this.#lastNetworkJson) this.#observer.record(network)
    this.#lastNetworkJson = text
  }

  #isPaused(address: string): boolean {
    const thread = this.#world.threadOf(address)
    if (thread?.isPaused === true) return true
    return thread?.dispatcher?.metrics().some(actor => actor.address === address && actor.paused) === true
  }

  #networkSnapshot(): NetworkRecord {
    const { network } = this.#world
    const links = Object.entries(network.conditions)
    const cuts = links.flatMap(([linkKey, { cut }]) => (cut === true ? [linkKey] : []))
    const slow = links.flatMap(([linkKey, { delayMs = 0 }]) =>
      delayMs > 0 ? [[linkKey, network.baseDelayUsOf(linkKey) / 1000 + delayMs]] : []
    )
    return { what: 'network', atUs: this.#nowUs, cuts, slowMs: Object.fromEntries(slow) }
  }

  #updateActor(address: string, change: Partial<ActorRecord>): void {
    const before = this.#actors.get(address)
    if (before !== undefined && before.state !== 'down') this.#reportActor({ ...before, ...change, atUs: this.#nowUs })
  }

  #reportActor(record: ActorRecord): void {
    this.#actors.set(record.address, record)
    this.#observer.record(record)
  }
}
