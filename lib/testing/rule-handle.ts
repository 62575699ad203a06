// RuleHandle: what a test keeps of a rule of the API: to count its hits, wait until it holds a request, let go, and end it.

import { setTimeout as sleep } from 'node:timers/promises'
import type { FaultList, FaultRecord } from '../faults/index.js'

interface Rules {
  inject(fault: { readonly action: 'release' | 'heal'; readonly targets: readonly string[] }): Promise<{ readonly done: string }>
  list(): Promise<FaultList>
}

const heldTimeoutMs = 30_000
const lookMs = 10

export class RuleHandle {
  /** Its name in `kabuki chaos list`. */
  readonly id: string
  readonly #rules: Rules

  constructor(id: string, rules: Rules) {
    this.id = id
    this.#rules = rules
  }

  /** How often it has fired, on all apiservers. It answers after the rule has ended too. */
  async hits(): Promise<number> {
    return (await this.#record()).hits ?? 0
  }

  /** From how many watches it has kept an event. A watch on which nothing happens is a hit, but misses nothing. */
  async missed(): Promise<number> {
    return (await this.#record()).missed ?? 0
  }

  /** Resolves when it holds at least so many requests or watches. */
  async held(count = 1, { timeoutMs = heldTimeoutMs }: { readonly timeoutMs?: number } = {}): Promise<void> {
    for (const untilMs = performance.now() + timeoutMs; ; await sleep(lookMs)) {
      const { text, hits = 0, held = 0, endedMs } = await this.#record()
      if (endedMs !== undefined) throw new Error(`${this.id} has ended and no longer holds anything`)
      if (held >= count) return
      const fired = hits === 0 ? 'it never fired' : `hits so far: ${hits}`
      if (performance.now() >= untilMs)
        throw new Error(`${this.id} (${text}) holds ${held} of ${count} after ${timeoutMs / 1_000} s; ${fired}`)
    }
  }

  /** Lets go of what it holds now. The rule stays in force. */
  async release(): Promise<string> {
    return (await this.#rules.inject({ action: 'release', targets: [this.id] })).done
  }

  /** Ends the rule, and lets go of what it holds. Says how often it fired. */
  async heal(): Promise<string> {
    return (await this.#rules.inject({ action: 'heal', targets: [this.id] })).done
  }

  async #record(): Promise<FaultRecord> {
    const { faults, ended } = await this.#rules.list()
    const record = [...ended, ...faults].findLast(({ id }) => id === this.id)
    if (record === undefined) throw new Error(`${this.id} has ended and is no longer in the list of recent faults`)
    return record
  }
}
