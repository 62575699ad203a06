// A test's handle on an API fault rule. It counts hits, waits for held requests, releases them and ends the rule.

import { setTimeout as sleep } from 'node:timers/promises'
import type { FaultList, FaultRecord } from '../faults/index.js'

interface FaultApi {
  inject(fault: {
    readonly action: 'release' | 'heal'
    readonly targets: readonly string[]
  }): Promise<{ readonly done: string }>
  list(): Promise<FaultList>
}

const heldTimeoutMs = 30_000
const pollIntervalMs = 10

export class RuleHandle {
  /** The rule's name in `kabuki chaos list`. */
  readonly id: string
  readonly #rules: FaultApi

  constructor(id: string, rules: FaultApi) {
    this.id = id
    this.#rules = rules
  }

  /** Counts how often the rule has fired, across all API servers. This also works after the rule has ended. */
  async hits(): Promise<number> {
    return (await this.#fetchRecord()).hits ?? 0
  }

  /**
   * Counts the watches that missed an event because of the rule. A watch with no events counts as a hit, but not as
   * missed.
   */
  async missed(): Promise<number> {
    return (await this.#fetchRecord()).missed ?? 0
  }

  /** Waits until the rule holds at least `count` requests or watches. */
  async held(count = 1, { timeoutMs = heldTimeoutMs }: { readonly timeoutMs?: number } = {}): Promise<void> {
    for (const untilMs = performance.now() + timeoutMs; ; await sleep(pollIntervalMs)) {
      const { text, hits = 0, held = 0, endedMs } = await this.#fetchRecord()
      if (endedMs !== undefined) throw new Error(`${this.id} has ended and no longer holds anything`)
      if (held >= count) return
      const fired = hits === 0 ? 'it never fired' : `hits so far: ${hits}`
      if (performance.now() >= untilMs)
        throw new Error(`${this.id} (${text}) holds ${held} of ${count} after ${timeoutMs / 1_000} s; ${fired}`)
    }
  }

  /** Releases everything that the rule holds now. The rule stays active. */
  async release(): Promise<string> {
    return (await this.#rules.inject({ action: 'release', targets: [this.id] })).done
  }

  /** Ends the rule and releases what it holds. Resolves to a message that says how often it fired. */
  async heal(): Promise<string> {
    return (await this.#rules.inject({ action: 'heal', targets: [this.id] })).done
  }

  async #fetchRecord(): Promise<FaultRecord> {
    const { faults, ended } = await this.#rules.list()
    const record = [...ended, ...faults].findLast(({ id }) => id === this.id)
    if (record === undefined) throw new Error(`${this.id} has ended and is no longer in the list of recent faults`)
    return record
  }
}
