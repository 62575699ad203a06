// Collects the reads and writes that a user's clients record, and checks that they are linearizable.

import { type RegisterOperation, searchRegister } from '../checkers/index.js'
import type { RunFailure } from './run-checker.js'
import type { RunEvent } from './run-events.js'

/**
 * Here `invokedUs` and `returnedUs` hold event sequence numbers, not times. One turn may end an operation and start the
 * next at the same timestamp, and their order must be preserved.
 */
interface Operation extends RegisterOperation {
  readonly fromUs: number
  readonly untilUs: number
}

const operationsMax = 200_000
const precedingOperationsMax = 3
const neverWritten = 'null'

export const formatSeconds = (us: number): string => `${(us / 1e6).toFixed(3)}s`

export class OperationHistory {
  /** Whether at least one operation succeeded. */
  hasSuccess = false
  readonly #operations = new Map<string, Operation>()
  #eventCount = 0
  #isTruncated = false

  get count(): number {
    return this.#operations.size
  }

  handleEvent(event: RunEvent & { readonly what: 'invoked' | 'returned' }): void {
    const { address: client, atUs, value } = event
    const name = `${client} ${event.id}`
    this.#isTruncated ||= this.#operations.size >= operationsMax
    if (this.#isTruncated) return
    if (event.what === 'invoked') {
      const { key, kind } = event
      const [invokedUs, returnedUs] = [++this.#eventCount, Number.POSITIVE_INFINITY]
      this.#operations.set(name, {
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
    const started = this.#operations.get(name)
    if (started === undefined || event.outcome === 'unknown') return
    this.hasSuccess ||= event.outcome === 'ok'
    Object.assign(
      started,
      { outcome: event.outcome, returnedUs: ++this.#eventCount, untilUs: atUs },
      started.kind === 'read' && { value }
    )
  }

  check(): { readonly failure: RunFailure | undefined; readonly unknown: string | undefined } {
    const byKey = Map.groupBy(this.#operations.values(), operation => operation.key)
    let unknown = this.#isTruncated
      ? `only the first ${operationsMax} operations were checked: record fewer`
      : undefined
    let failure: RunFailure | undefined
    for (const [key, operations] of byKey) {
      const { verdict, stuck, placedLast } = searchRegister(operations, neverWritten)
      if (verdict === 'unknown')
        unknown ??= `the ${operations.length} operations on ${key} have too many orders to try: use more keys, or fewer clients`
      const last = stuck as Operation | undefined
      if (verdict !== 'violated' || last === undefined || (failure !== undefined && failure.atUs <= last.untilUs))
        continue
      const before = (placedLast as readonly Operation[]).slice(-precedingOperationsMax).map(formatOperation)
      const excerpt = [...before, `${formatOperation(last)}: no order of the operations explains this`].join('\n')
      failure = { atUs: last.untilUs, guarantee: 'reads and writes are linearizable', excerpt }
    }
    return { failure, unknown }
  }
}

function formatOperation({ client, kind, key, value, outcome, fromUs, untilUs }: Operation): string {
  const until = outcome === 'unknown' ? 'no response' : formatSeconds(untilUs)
  return `${formatSeconds(fromUs)} to ${until}  ${client} ${kind === 'read' ? 'read' : 'wrote'} ${key} = ${value}`
}
