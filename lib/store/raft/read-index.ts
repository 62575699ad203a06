// Tracks reads for the ReadIndex protocol (Raft thesis §6.4). The leader notes its commit index after a read arrives,
// and confirms that it is still the leader. The read is linearizable once the state machine has applied that index.
//
// The confirmation is a heartbeat round that a majority acknowledges. All reads since the last round share the next
// one, and acknowledging a round also confirms earlier rounds. A follower's read request counts as its acknowledgement,
// so a forwarded read needs no round in a group of three (`leader.ts`).
//
// `LeaderReads` holds a leader's rounds, and `ForwardedReads` holds the batches that a follower has sent to the leader.
// Neither reads a clock or knows the membership.

export interface ReadRequest {
  readonly from: string
  readonly token: number // The application's context for a local read, or the batch ID for a forwarded one.
}

interface HeartbeatRound {
  readonly round: number
  readonly index: number
  readonly requests: readonly ReadRequest[]
}

const firstRound = 1 // This round contains no reads. Heartbeats carry it until the leader starts another.

export class LeaderReads {
  #waiting: ReadRequest[] = []
  #rounds: HeartbeatRound[] = []
  #round = firstRound
  #count = 0

  /** The most recently started round, which periodic heartbeats carry. */
  get round(): number {
    return this.#round
  }

  get count(): number {
    return this.#count
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0
  }

  add(request: ReadRequest): void {
    this.#waiting.push(request)
    this.#count++
  }

  /** Starts a round for all waiting reads. `index` is the current commit index. */
  start(index: number): void {
    this.#round++
    this.#rounds.push({ round: this.#round, index, requests: this.#waiting })
    this.#waiting = []
  }

  /** Removes and returns the rounds up to `round`, oldest first. A majority must have acknowledged that round. */
  confirm(round: number): readonly HeartbeatRound[] {
    let done = 0
    while (done < this.#rounds.length && (this.#rounds[done] as HeartbeatRound).round <= round)
      this.#count -= (this.#rounds[done++] as HeartbeatRound).requests.length
    return done === 0 ? [] : this.#rounds.splice(0, done)
  }

  /** Resets the state and returns all pending reads. */
  drop(): readonly ReadRequest[] {
    const dropped = this.#rounds.flatMap(round => round.requests).concat(this.#waiting)
    this.#waiting = []
    this.#rounds = []
    this.#round = firstRound
    this.#count = 0
    return dropped
  }
}

interface ForwardedBatch {
  readonly contexts: readonly number[]
  readonly deadline: number
}

const batchIdRange = 2 ** 48

export class ForwardedReads {
  #waiting: number[] = []
  readonly #sent = new Map<number, ForwardedBatch>() // The batches by ID, in deadline order.
  #batch: number
  #count = 0

  /**
   * Batch IDs start at a random value, so that a response meant for a previous incarnation does not match a new batch.
   */
  constructor(random: number) {
    this.#batch = Math.floor(random * batchIdRange)
  }

  get count(): number {
    return this.#count
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0
  }

  /** The deadline of the oldest forwarded read, or Infinity if there is none. */
  get deadline(): number {
    for (const { deadline } of this.#sent.values()) return deadline
    return Number.POSITIVE_INFINITY
  }

  add(context: number): void {
    this.#waiting.push(context)
    this.#count++
  }

  send(deadline: number): number {
    const batch = ++this.#batch
    this.#sent.set(batch, { contexts: this.#waiting, deadline })
    this.#waiting = []
    return batch
  }

  complete(batch: number): readonly number[] {
    const found = this.#sent.get(batch)
    if (found === undefined) return []
    this.#sent.delete(batch)
    this.#count -= found.contexts.length
    return found.contexts
  }

  expire(now: number): readonly number[] {
    const expired: number[] = []
    for (const [batch, { deadline }] of this.#sent) {
      if (deadline > now) break
      expired.push(...this.complete(batch))
    }
    return expired
  }

  drop(): readonly number[] {
    const dropped = [...this.#sent.values()].flatMap(batch => batch.contexts).concat(this.#waiting)
    this.#sent.clear()
    this.#waiting = []
    this.#count = 0
    return dropped
  }
}
