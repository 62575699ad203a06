// Makes single attempts at the final read of a set, and notices when the `read` command itself may be why values are missing.

import { formatCount } from '../../../runtime/std/index.js'
import type { Task } from '../cluster-interface.js'
import { excerptOf } from './command-output.js'
import { isAcknowledgedWrite } from './history.js'
import type { ReadOutput, WorkloadClient, WorkloadContext } from './workload-client.js'

interface MarkedRead {
  readonly missing: readonly string[]
  readonly unexpected: readonly string[]
  readonly output: ReadOutput
}

export class SetReader {
  readonly #context: WorkloadContext
  readonly #client: WorkloadClient
  readonly #deadlineMs: number
  readonly #acknowledged: readonly string[]
  readonly #markers = new Set<string>()
  readonly #consumedUnexpected = new Set<string>()
  #previous = new Set<string>()
  #isPaged = false
  /** The failure of a read that may have consumed values. */
  #interruption = ''
  /** The failure of a read that seemed to find the queue empty. */
  #emptyFailure = ''

  constructor(context: WorkloadContext, client: WorkloadClient, deadlineMs: number) {
    this.#context = context
    this.#client = client
    this.#deadlineMs = deadlineMs
    this.#acknowledged = client.history.filter(isAcknowledgedWrite).map(({ value }) => value as string)
  }

  /** Writes a marker and reads the set. Returns the reason if the read does not count. */
  *read(node: string): Task<MarkedRead | string> {
    const { operation: marker, output: write } = yield* this.#client.write(node)
    this.#markers.add(marker.value)
    const writeFailure = marker.failure && `it needs a new write, but ${marker.failure}`
    if (this.#context.workload.consumes) return write.failure === '' ? yield* this.#drain(node, writeFailure) : writeFailure
    const output = yield* this.#client.read(node)
    if (!this.#isMarked(output)) return describeUnmarked(output, writeFailure)
    const present = new Set(output.written)
    // After a real loss, each marker makes the set larger. In a page of the newest values, it displaces another value.
    if (output.written.some(value => !this.#previous.has(value))) this.#isPaged = present.size === this.#previous.size
    this.#previous = present
    return { missing: this.#missingFrom(present), unexpected: this.#unexpectedIn(output), output }
  }

  /** Returns why the values may not be lost, or an empty string. */
  doubtAbout(missing: readonly string[]): string {
    if (missing.length === 0) return ''
    if (this.#isPaged)
      return `the final read stays at ${formatCount(this.#previous.size, 'value')} as more are written: make \`read\` print all pages`
    return (
      this.#interruption && `a failed read may have consumed the ${formatCount(missing.length, 'missing value')}: ${this.#interruption}`
    )
  }

  pagingWarnings(missing: readonly string[]): string[] {
    return missing.length > 0 && missing.every((value, index) => value === this.#acknowledged[index])
      ? ['the lost writes are the oldest ones, so check that `read` prints all values and not only recent ones']
      : []
  }

  /** Reads until the queue is empty or nothing is missing. A marker does not show the end, because a stack returns it first. */
  *#drain(node: string, writeFailure: string): Task<MarkedRead | string> {
    const { consumed } = this.#client
    for (let marked: ReadOutput | undefined; ; yield) {
      const countBefore = consumed.size
      const output: ReadOutput = yield* this.#consume(node, marked !== undefined)
      if (this.#isMarked(output)) marked = output
      const [missing, isEmpty] = [this.#missingFrom(consumed), consumed.size === countBefore]
      if (marked !== undefined && (isEmpty || missing.length === 0))
        return { missing, unexpected: [...this.#consumedUnexpected], output: marked }
      if (isEmpty) return describeUnmarked(output, writeFailure)
      if (this.#context.host.nowMs() >= this.#deadlineMs) return 'the queue is not empty yet: raise `within`'
    }
  }

  *#consume(node: string, mayBeEmpty: boolean): Task<ReadOutput> {
    const output = yield* this.#client.read(node)
    const seemsEmpty = mayBeEmpty && output.written.length === 0
    if (seemsEmpty && output.failure === this.#client.initialReadFailure) this.#emptyFailure = output.failure
    else this.#interruption ||= output.failure
    if (output.written.some(value => !this.#markers.has(value))) this.#interruption ||= this.#emptyFailure
    if (!seemsEmpty) for (const number of this.#unexpectedIn(output)) this.#consumedUnexpected.add(number)
    return output
  }

  #isMarked({ failure, written }: ReadOutput): boolean {
    return failure === '' && written.some(value => this.#markers.has(value))
  }

  #missingFrom(present: ReadonlySet<string>): string[] {
    return this.#acknowledged.filter(value => !present.has(value))
  }

  #unexpectedIn({ other }: ReadOutput): string[] {
    return other.filter(number => !this.#client.preexisting.has(number))
  }
}

const describeUnmarked = ({ failure, stdout, stderr }: ReadOutput, writeFailure: string): string =>
  failure || writeFailure || `it lacks the newest values, and ends with "${excerptOf(stderr) || excerptOf(stdout)}"`
