// Collects the reads and writes that a user's clients record, and checks that they are linearizable.

import { type RegisterOperation, searchRegister } from '../checkers/index.js'
import { addTo } from '../runtime/std/index.js'
import type { Failure } from './judge.js'
import type { RunEvent } from './run.js'

/**
 * Here `invokedUs` and `returnedUs` hold event sequence numbers, not times. One turn may end an operation and start the
 * next at the same timestamp, and their order must be preserved.
 */
interface Operation extends RegisterOperation {
  readonly fromUs: number
  readonly untilUs: number
}

const operationsMax = 200_000
const beforeMax = 3
const neverWritten = 'null'

export const secondsOf = (us: number): string => `${(us / 1e6).toFixed(3)}s`

export class Operations {
  /** Whether at least one operation succeeded. */
  hasAnswer = false
  readonly #all = new Map<string, Operation>()
  #events = 0
  #isCutShort = false

  get count(): number {
    return this.#all.size
  }

  hear(event: RunEvent & { readonly what: 'invoked' | 'returned' }): void {
    const { address: client, atUs, value } = event
    const name = `${client} ${event.id}`
    this.#isCutShort ||= this.#all.size >= operationsMax
    if (this.#isCutShort) return
    if (event.what === 'invoked') {
      const { key, kind } = event
      const [invokedUs, returnedUs] = [++this.#events, Number.POSITIVE_INFINITY]
      this.#all.set(name, {
        client,
        key,
        kind,
        value,
        expected: null,
        outcome: 'unknown',
        invokedUs,
        returnedUs,
        fromUs: atUs,
        untilUs: atUs
      })
      return
    }
    const begun = this.#all.get(name)
    if (begun === undefined || event.outcome === 'unknown') return
    this.hasAnswer ||= event.outcome === 'ok'
    Object.assign(begun, { outcome: event.outcome, returnedUs: ++this.#events, untilUs: atUs }, begun.kind === 'read' && { value })
  }

  check(): { readonly failure: Failure | undefined; readonly unknown: string | undefined } {
    const byKey = new Map<string, Operation[]>()
    for (const operation of this.#all.values()) addTo(byKey, operation.key, operation)
    let unknown = this.#isCutShort ? `only the first ${operationsMax} operations were checked: record fewer` : undefined
    let failure: Failure | undefined
    for (const [key, operations] of byKey) {
      const { verdict, stuck, placedLast } = searchRegister(operations, neverWritten)
      if (verdict === 'unknown')
        unknown ??= `the ${operations.length} operations on ${key} have too many orders to try: use more keys, or fewer clients`
      const last = stuck as Operation | undefined
      if (verdict !== 'violated' || last === undefined || (failure !== undefined && failure.atUs <= last.untilUs)) continue
      const before = (placedLast as readonly Operation[]).slice(-beforeMax).map(lineOf)
      const excerpt = [...before, `${lineOf(last)}: no order of the operations explains this`].join('\n')
      failure = { atUs: last.untilUs, guarantee: 'reads and writes are linearizable', excerpt }
    }
    return { failure, unknown }
  }
}

function lineOf({ client, kind, key, value, outcome, fromUs, untilUs }: Operation): string {
  const until = outcome === 'unknown' ? 'no response' : secondsOf(untilUs)
  return `${secondsOf(fromUs)} to ${until}  ${client} ${kind === 'read' ? 'read' : 'wrote'} ${key} = ${value}`
}
