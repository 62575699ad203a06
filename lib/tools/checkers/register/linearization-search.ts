// Searches for an order of one register's operations that respects real time and explains every response.
//
// This is Wing and Gong's search with Lowe's optimisations ("Testing for linearizability", 2017): placed operations are
// unlinked from a list of calls and returns, and a memo ensures that no configuration is visited twice. It is exact,
// because it compares configurations rather than their hashes. It gives up after a given number of steps.

import { assert } from '../../../runtime/std/index.js'
import type { RegisterOperation, RegisterValue } from './history.js'

/** The limit on attempts to place a call, across a whole history. */
export const registerStepsMax = 5_000_000
const placedLastMax = 8
const memoCharactersMax = 1 << 27 // Each character takes two bytes.
const wordBits = 16
const wordsPerCall = 4_096 // The number of arguments to pass to one `String.fromCharCode` call.

export interface RegisterSearchResult {
  readonly verdict: 'passed' | 'violated' | 'unknown'
  readonly steps: number
  /**
   * For the deepest attempt: how many operations were placed, the last few of them, and the first that could not be
   * placed.
   */
  readonly placed: number
  readonly placedLast: readonly RegisterOperation[]
  readonly stuck: RegisterOperation | undefined
}

/** A call or a return of an operation, in a linked list that is sorted by time. */
interface Entry {
  readonly operation: Candidate
  readonly isReturn: boolean
  next: Entry | undefined
  prev: Entry | undefined
}

interface Candidate {
  readonly source: RegisterOperation
  readonly index: number // The index among the definite or the indefinite candidates, which are sorted by call time.
  readonly isDefinite: boolean
  readonly value: number
  readonly expected: number
  /**
   * An earlier indefinite operation with the same effect. It is always placed first, because it explains everything
   * that this one could.
   */
  readonly twin: Candidate | undefined
  call: Entry | undefined
  returnEntry: Entry | undefined
  isPlaced: boolean
}

interface Frame {
  readonly candidate: Candidate
  readonly state: number
  /**
   * Whether the placement has no useful alternative. A read that matches the state changes nothing, so placing it later
   * gains nothing.
   */
  readonly isForced: boolean
}

export function searchRegister(
  operations: readonly RegisterOperation[],
  initial: RegisterValue,
  stepsMax = registerStepsMax
): RegisterSearchResult {
  return new RegisterSearch(operations, initial).run(stepsMax)
}

class RegisterSearch {
  readonly #head: Entry
  readonly #definite: Candidate[] = []
  readonly #indefinite: Candidate[] = []
  /**
   * One bit per indefinite operation. This must be compact, because thousands may be placed and every memo key includes
   * them all.
   */
  readonly #placedIndefinite: Uint16Array
  readonly #values = new Map<RegisterValue, number>()
  readonly #frames: Frame[] = []
  readonly #visited = new Set<string>()
  #memoCharacters = 0
  #state: number
  #definiteRemaining: number
  #prefix = 0 // All definite operations before this index are placed.
  #furthest = 0
  #furthestLast: readonly RegisterOperation[] = []
  #hasFailedCas = false
  #stuck: RegisterOperation | undefined

  constructor(operations: readonly RegisterOperation[], initial: RegisterValue) {
    this.#state = this.#valueId(initial)
    const candidates = this.#buildCandidates(operations)
    this.#placedIndefinite = new Uint16Array(Math.ceil(this.#indefinite.length / wordBits))
    const entries = candidates.flatMap(operation => {
      const call: Entry = { operation, isReturn: false, next: undefined, prev: undefined }
      operation.call = call
      if (!operation.isDefinite) return [call]
      operation.returnEntry = { operation, isReturn: true, next: undefined, prev: undefined }
      return [call, operation.returnEntry]
    })
    const timeOf = ({ operation, isReturn }: Entry): number =>
      isReturn ? operation.source.returnedUs : operation.source.invokedUs
    // At equal times calls sort before returns, so the two operations count as concurrent.
    entries.sort((a, b) => timeOf(a) - timeOf(b) || Number(a.isReturn) - Number(b.isReturn))
    this.#head = { operation: undefined as never, isReturn: false, next: undefined, prev: undefined }
    let last = this.#head
    for (const entry of entries) {
      last.next = entry
      entry.prev = last
      last = entry
    }
    this.#definiteRemaining = this.#definite.length
  }

  #valueId(value: RegisterValue): number {
    return this.#values.getOrInsert(value, this.#values.size)
  }

  /**
   * Selects the operations to search. Failed operations and reads without a response are dropped, because they do not
   * constrain the order.
   */
  #buildCandidates(operations: readonly RegisterOperation[]): Candidate[] {
    const sorted = operations
      .filter(({ outcome, kind }) => outcome !== 'failed' && !(outcome === 'unknown' && kind === 'read'))
      .sort((a, b) => a.invokedUs - b.invokedUs)
    const neededValues = new Set<RegisterValue>()
    for (const { kind, outcome, value, expected } of sorted) {
      if (kind === 'cas') neededValues.add(expected)
      else if (kind === 'read' && outcome === 'ok') neededValues.add(value)
    }
    this.#hasFailedCas = sorted.some(({ outcome }) => outcome === 'differed')
    const twins = new Map<string, Candidate>()
    const candidates: Candidate[] = []
    for (const source of sorted) {
      const isDefinite = source.outcome !== 'unknown'
      // An indeterminate write can be dropped if no operation read or expected its value, unless a compare-and-swap
      // found an unexpected value, which any write may explain.
      if (!isDefinite && !this.#hasFailedCas && !neededValues.has(source.value)) continue
      const list = isDefinite ? this.#definite : this.#indefinite
      const name = `${source.kind} ${this.#valueId(source.value)} ${this.#valueId(source.expected)}`
      const twin = isDefinite ? undefined : twins.get(name)
      const numbers = { value: this.#valueId(source.value), expected: this.#valueId(source.expected) }
      const candidate: Candidate = {
        source,
        index: list.length,
        isDefinite,
        ...numbers,
        twin,
        call: undefined,
        returnEntry: undefined,
        isPlaced: false
      }
      if (!isDefinite) twins.set(name, candidate)
      list.push(candidate)
      candidates.push(candidate)
    }
    return candidates
  }

  run(stepsMax: number): RegisterSearchResult {
    let entry = this.#head.next
    let steps = 0
    while (this.#definiteRemaining > 0) {
      assert(entry !== undefined, 'a search meets a return before the end of its list')
      if (entry.isReturn) {
        this.#recordDeadEnd(entry.operation.source)
        const frame = this.#backtrack()
        if (frame === undefined) return this.#buildResult('violated', steps)
        entry = frame.candidate.call?.next
        continue
      }
      if (++steps > stepsMax || this.#memoCharacters > memoCharactersMax) return this.#buildResult('unknown', steps)
      entry = this.#place(entry.operation) ? this.#head.next : entry.next
    }
    return this.#buildResult('passed', steps)
  }

  #buildResult(verdict: RegisterSearchResult['verdict'], steps: number): RegisterSearchResult {
    return { verdict, steps, placed: this.#furthest, placedLast: this.#furthestLast, stuck: this.#stuck }
  }

  #recordDeadEnd(operation: RegisterOperation): void {
    if (this.#stuck !== undefined && this.#frames.length <= this.#furthest) return
    this.#furthest = this.#frames.length
    this.#furthestLast = this.#frames.slice(-placedLastMax).map(({ candidate }) => candidate.source)
    this.#stuck = operation
  }

  #place(candidate: Candidate): boolean {
    const { source, value, expected, twin, isDefinite } = candidate
    if (twin?.isPlaced === false || (!isDefinite && !this.#isValueNeeded(candidate))) return false
    const before = this.#state
    const isConsistent =
      source.kind === 'write' ||
      (source.kind === 'read' ? before === value : (source.outcome === 'differed') !== (before === expected))
    if (!isConsistent) return false
    const changes = source.kind !== 'read' && source.outcome !== 'differed'
    this.#lift(candidate)
    this.#state = changes ? value : before
    const isForced = !changes && isDefinite
    if (!isForced) {
      const configuration = this.#configurationKey()
      if (this.#visited.has(configuration)) {
        this.#state = before
        this.#unlift(candidate)
        return false
      }
      this.#visited.add(configuration)
      this.#memoCharacters += configuration.length
    }
    this.#frames.push({ candidate, state: before, isForced })
    return true
  }

  /**
   * Whether an operation that may come next reads or expects this value. If not, the next write would overwrite it
   * unseen, so the indeterminate operation need not be placed. The exception is a failed compare-and-swap, which any
   * value may explain.
   */
  #isValueNeeded({ value, call }: Candidate): boolean {
    if (this.#hasFailedCas) return true
    for (let entry = this.#head.next; entry !== undefined && !entry.isReturn; entry = entry.next) {
      const { source, ...other } = entry.operation
      if (
        entry !== call &&
        ((source.kind === 'read' && other.value === value) || (source.kind === 'cas' && other.expected === value))
      )
        return true
    }
    return false
  }

  /** Undoes the last placement that had an alternative, and all placements after it. */
  #backtrack(): Frame | undefined {
    for (let frame = this.#frames.pop(); frame !== undefined; frame = this.#frames.pop()) {
      this.#state = frame.state
      this.#unlift(frame.candidate)
      if (!frame.isForced) return frame
    }
    return undefined
  }

  #lift(candidate: Candidate): void {
    unlink(candidate.call)
    unlink(candidate.returnEntry)
    candidate.isPlaced = true
    if (!candidate.isDefinite) return this.#togglePlacedBit(candidate)
    this.#definiteRemaining--
    while (this.#definite[this.#prefix]?.isPlaced === true) this.#prefix++
  }

  #unlift(candidate: Candidate): void {
    relink(candidate.returnEntry)
    relink(candidate.call)
    candidate.isPlaced = false
    if (!candidate.isDefinite) return this.#togglePlacedBit(candidate)
    this.#definiteRemaining++
    this.#prefix = Math.min(this.#prefix, candidate.index)
  }

  #togglePlacedBit({ index }: Candidate): void {
    const word = Math.floor(index / wordBits)
    this.#placedIndefinite[word] = (this.#placedIndefinite[word] as number) ^ (1 << (index % wordBits))
  }

  /**
   * Returns the memo key for the register's value and the set of placed operations. All definite operations in the
   * prefix are placed, so only the others are listed.
   */
  #configurationKey(): string {
    let name = `${this.#state}:${this.#prefix}`
    let placedAfterPrefix = this.#definite.length - this.#definiteRemaining - this.#prefix
    for (let index = this.#prefix + 1; placedAfterPrefix > 0; index++) {
      if (this.#definite[index]?.isPlaced !== true) continue
      name += `,${index}`
      placedAfterPrefix--
    }
    name += ':'
    for (let index = 0; index < this.#placedIndefinite.length; index += wordsPerCall)
      name += String.fromCharCode(...this.#placedIndefinite.subarray(index, index + wordsPerCall))
    return name
  }
}

function unlink(entry: Entry | undefined): void {
  if (entry === undefined) return
  if (entry.prev !== undefined) entry.prev.next = entry.next
  if (entry.next !== undefined) entry.next.prev = entry.prev
}

/** Restores an entry from its own pointers. Entries must be relinked in the reverse order of unlinking. */
function relink(entry: Entry | undefined): void {
  if (entry === undefined) return
  if (entry.prev !== undefined) entry.prev.next = entry
  if (entry.next !== undefined) entry.next.prev = entry
}
