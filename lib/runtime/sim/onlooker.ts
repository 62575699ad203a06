// An observer receives a record of everything that happens in a simulated world. Observing does not change the run or its hash.

import type { Envelope, Facts, Occasion, Tracer } from '../actor/index.js'
import {
  type ActorRecord,
  digest,
  literalDigest,
  type MessageRecord,
  type NetworkRecord,
  streamOf,
  type TraceRecord
} from '../trace/index.js'
import type { WorldChange } from './change.js'
import { changeSentence, isHarmful } from './change-sentence.js'
import type { SimThread } from './thread.js'
import type { World } from './world.js'

export interface Onlooker {
  record(record: TraceRecord): void
  /** Called in addition to `record` with the full envelope of a delivered message. The envelope must not be modified. */
  message?(record: MessageRecord, envelope: Envelope): void
  /** If set, the observer receives an actor's `details` after each turn that changes them. */
  readonly wantsDetails?: boolean
  /**
   * Called when a message is sent to another thread. Calling `drop` loses the message, which does change the run.
   * `drop` returns false if the message has already arrived.
   */
  readonly leaves?: ((envelope: Envelope, drop: () => boolean) => void) | undefined
}

interface Flight {
  readonly sentUs: number
  readonly cause: number
}

/** Limits the number of tracked messages, because those left in the mailbox of a dead actor are never reported and would accumulate. */
const flightsMax = 100_000

/** Converts the events of a world into records for its observer. */
export class Observation {
  readonly #onlooker: Onlooker
  #flights = new Map<number, Flight>() // The messages in flight, by stamp.
  #former = new Map<number, Flight>() // Older messages, dropped all at once because deleting them one by one makes a Map slow.
  readonly #causes = new Map<string, number>() // The message that each actor handled last.
  readonly #spawned = new Map<string, number>() // For each actor that is about to start, the message that its parent handled last.
  readonly #actors = new Map<string, ActorRecord>()
  readonly #details = new Map<string, string>() // The last reported details of each actor, as JSON.
  readonly #world: World
  #network = ''
  #idLast = 0

  constructor(onlooker: Onlooker, world: World) {
    this.#onlooker = onlooker
    this.#world = world
    world.trace.listen(({ atUs, address, event, fields }) => {
      if (address !== 'nemesis' && event !== 'ended') onlooker.record({ what: 'note', atUs, address, event, fields })
    })
    this.clock()
  }

  get #nowUs(): number {
    return this.#world.timeline.nowUs
  }

  /** Creates one thread's tracer. `nowUs` gives the time of its turn, which is also when its messages leave. */
  tracer(nowUs: () => number): Tracer {
    return {
      sent: ({ from, stamp = 0 }) => {
        const id = ++this.#idLast
        if (this.#flights.size >= flightsMax / 2) {
          this.#former = this.#flights
          this.#flights = new Map()
        }
        this.#flights.set(id, { sentUs: nowUs(), cause: stamp > 0 ? stamp : (this.#causes.get(from) ?? 0) })
        return id
      },
      handled: envelope => this.#causes.set(envelope.to, this.#arrived(envelope, nowUs(), false)),
      began: (address, occasion, cause) => this.#began(address, occasion, cause),
      lost: envelope => void this.#arrived(envelope, nowUs(), true)
    }
  }

  readonly lost = (envelope: Envelope): void => void this.#arrived(envelope, this.#nowUs, true)

  // A `settled` turn keeps the current cause, because it results from the messages that the actor handled in the batch.
  #began(address: string, occasion: Occasion, cause: number): void {
    if (occasion === 'settled') return
    const known = cause > 0 ? cause : occasion === 'start' ? (this.#spawned.get(address) ?? 0) : 0
    this.#spawned.delete(address)
    if (known > 0) this.#causes.set(address, known)
    else this.#causes.delete(address)
  }

  /** Records that an actor will start in another thread, so that its first turn inherits the cause of its parent's turn. */
  spawned(parent: string, address: string): void {
    const cause = this.#causes.get(parent)
    if (cause !== undefined) this.#spawned.set(address, cause)
  }

  /** Reports a delivered or lost message and returns its ID. A duplicate is reported separately, with a new ID. */
  #arrived(envelope: Envelope, atUs: number, isLost: boolean): number {
    const { from, to, kind, type, body, id: request, stamp = 0 } = envelope
    const flight = this.#flights.get(stamp) ?? this.#former.get(stamp)
    const id = flight === undefined ? ++this.#idLast : stamp
    if (!this.#flights.delete(stamp)) this.#former.delete(stamp)
    const { sentUs, cause } = flight ?? { sentUs: atUs, cause: 0 }
    // An immediate loss can be reported before the message's departure time, so clamp the time.
    const times = { atUs: Math.max(atUs, sentUs), sentUs }
    const isOwn = kind !== 'failure' && [from, to].every(address => this.#actors.get(address)?.actor.startsWith('own:'))
    const text = isOwn ? literalDigest(body) : digest(body)
    const outline = { what: 'message', ...times, id, cause, from, to, kind, type, text, ...streamOf(kind, request) } as const
    const record: MessageRecord = isLost ? { ...outline, isLost } : outline
    this.#onlooker.record(record)
    if (!isLost) this.#onlooker.message?.(record, envelope)
    return id
  }

  // State changes ---------------------------------------------------------------------------------------

  started(address: string, actor: string, thread: string): void {
    this.#tell({ what: 'actor', atUs: this.#nowUs, address, actor, thread, state: 'running', reason: '', facts: {} })
  }

  shown(address: string, facts: Facts): void {
    this.#change(address, { facts })
  }

  ended(address: string, reason: string): void {
    this.#change(address, { state: 'down', reason })
    this.#causes.delete(address)
    this.#details.delete(address)
  }

  /** Reports the actor details that have changed. Call this between the thread's turns. */
  look(thread: SimThread): void {
    if (this.#onlooker.wantsDetails !== true) return
    thread.dispatcher?.activities.details((address, details, onHostMs) => {
      const text = JSON.stringify(details)
      if (text === this.#details.get(address)) return
      this.#details.set(address, text)
      const { facts, timeout } = details
      const usOf = (ms: number): number => thread.machine.real.when(onHostMs(ms))
      const span = timeout && { timeout: { sinceUs: usOf(timeout.dueMs - timeout.lengthMs), untilUs: usOf(timeout.dueMs) } }
      this.#onlooker.record({ what: 'detail', atUs: thread.departUs(), address, facts, ...span })
    })
  }

  clock(): void {
    const { cluster } = this.#world
    this.#onlooker.record({ what: 'clock', atUs: this.#nowUs, clusterMs: cluster.at(this.#nowUs), scale: cluster.rate })
  }

  injected(fault: WorldChange): void {
    const targets = ['actor', 'thread', 'machine', 'from'].flatMap(name => (name in fault ? [String((fault as never)[name])] : []))
    const deed = 'from' in fault ? `${fault.fault}Way` : fault.fault
    this.deed(deed, changeSentence(fault), targets, isHarmful(fault))
  }

  deed(deed: string, text: string, targets: readonly string[], isHarm: boolean, atUs = this.#nowUs): void {
    this.#onlooker.record({ what: 'deed', atUs, deed, text, targets, isHarm })
  }

  /** Reports which actors are paused and which links are cut or slow. Call this after a fault starts or ends. */
  survey(): void {
    for (const { address, state } of [...this.#actors.values()]) {
      if (state === 'down') continue
      const isPaused = this.#isPaused(address)
      if (isPaused !== (state === 'paused')) this.#change(address, { state: isPaused ? 'paused' : 'running' })
    }
    const network = this.#networkNow()
    const text = JSON.stringify([network.cuts, network.slowMs])
    if (text !== this.#network) this.#onlooker.record(network)
    this.#network = text
  }

  #isPaused(address: string): boolean {
    const thread = this.#world.place(address)
    if (thread?.held === true) return true
    return thread?.dispatcher?.metrics().some(actor => actor.address === address && actor.paused) === true
  }

  #networkNow(): NetworkRecord {
    const lanes = [...this.#world.network.lanes()]
    const cuts = lanes.filter(({ cut }) => cut).map(({ from, to }) => `${from}>${to}`)
    const slow = lanes.filter(lane => lane.slow !== 1).map(({ from, to, slow, baseUs }) => [`${from}>${to}`, (slow * baseUs) / 1000])
    return { what: 'network', atUs: this.#nowUs, cuts, slowMs: Object.fromEntries(slow) }
  }

  #change(address: string, change: Partial<ActorRecord>): void {
    const before = this.#actors.get(address)
    if (before !== undefined && before.state !== 'down') this.#tell({ ...before, ...change, atUs: this.#nowUs })
  }

  #tell(record: ActorRecord): void {
    this.#actors.set(record.address, record)
    this.#onlooker.record(record)
  }
}
