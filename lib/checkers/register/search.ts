// Searches for an order of one register's operations that respects real time and explains every response.
//
// This is Wing and Gong's search with Lowe's optimisations ("Testing for linearizability", 2017): placed operations are unlinked from a
// list of calls and returns, and a memo ensures that no configuration is visited twice. It is exact, because it compares configurations
// rather than their hashes. It gives up after a given number of steps.

import { assert } from '../../runtime/std/index.js'
import type { RegisterOperation, RegisterValue } from './register.js'

/** The limit on attempts to place a call, across a whole history. */
export const registerStepsMax = 5_000_000
const placedLastMax = 8
const memoCharactersMax = 1 << 27 // Each character takes two bytes.
const wordBits = 16
const wordsAtOnce = 4_096 // The number of arguments to pass to one `String.fromCharCode` call.

export interface RegisterFound {
  readonly verdict: 'passed' | 'violated' | 'unknown'
  readonly steps: number
  /** For the deepest attempt: how many operations were placed, the last few of them, and the first that could not be placed. */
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
  readonly of: RegisterOperation
  readonly at: number // The index among the definite or the indefinite candidates, which are sorted by call time.
  readonly isDefinite: boolean
  readonly value: number
  readonly expected: number
  /**
   * An earlier indefinite operation with the same effect. It is always placed first, because it explains everything
   * that this one could.
   */
  readonly twin: Candidate | undefined
  call: Entry | undefined
  back: Entry | undefined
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
): RegisterFound {
  return new RegisterSearch(operations, initial).run(stepsMax)
}

class RegisterSearch {
  readonly #head: Entry
  readonly #definite: Candidate[] = []
  readonly #indefinite: Candidate[] = []
  /** One bit per indefinite operation. This must be compact, because thousands may be placed and every memo key includes them all. */
  readonly #placedInDoubt: Uint16Array
  readonly #values = new Map<RegisterValue, number>()
  readonly #frames: Frame[] = []
  readonly #tried = new Set<string>()
  #characters = 0
  #state: number
  #definiteLeft: number
  #prefix = 0 // All definite operations before this index are placed.
  #furthest = 0
  #furthestLast: readonly RegisterOperation[] = []
  #differs = false
  #stuck: RegisterOperation | undefined

  constructor(operations: readonly RegisterOperation[], initial: RegisterValue) {
    this.#state = this.#number(initial)
    const candidates = this.#candidates(operations)
    this.#placedInDoubt = new Uint16Array(Math.ceil(this.#indefinite.length / wordBits))
    const entries = candidates.flatMap(operation => {
      const call: Entry = { operation, isReturn: false, next: undefined, prev: undefined }
      operation.call = call
      if (!operation.isDefinite) return [call]
      operation.back = { operation, isReturn: true, next: undefined, prev: undefined }
      return [call, operation.back]
    })
    const timeOf = ({ operation, isReturn }: Entry): number => (isReturn ? operation.of.returnedUs : operation.of.invokedUs)
    // At equal times calls sort before returns, so the two operations count as concurrent.
    entries.sort((a, b) => timeOf(a) - timeOf(b) || Number(a.isReturn) - Number(b.isReturn))
    this.#head = { operation: undefined as never, isReturn: false, next: undefined, prev: undefined }
    let last = this.#head
    for (const entry of entries) {
      last.next = entry
      entry.prev = last
      last = entry
    }
    this.#definiteLeft = this.#definite.length
  }

  #number(value: RegisterValue): number {
    const there = this.#values.get(value)
    if (there !== undefined) return there
    this.#values.set(value, this.#values.size)
    return this.#values.size - 1
  }

  /**
   * Selects the operations to search. Failed operations and reads without a response are dropped, because they do not
   * constrain the order.
   */
  #candidates(operations: readonly RegisterOperation[]): Candidate[] {
    const sorted = operations
      .filter(({ outcome, kind }) => outcome !== 'failed' && !(outcome === 'unknown' && kind === 'read'))
      .sort((a, b) => a.invokedUs - b.invokedUs)
    const wanted = new Set<RegisterValue>()
    for (const { kind, outcome, value, expected } of sorted) {
      if (kind === 'cas') wanted.add(expected)
      else if (kind === 'read' && outcome === 'ok') wanted.add(value)
    }
    this.#differs = sorted.some(({ outcome }) => outcome === 'differed')
    const twins = new Map<string, Candidate>()
    const candidates: Candidate[] = []
    for (const of of sorted) {
      const isDefinite = of.outcome !== 'unknown'
      // An indeterminate write can be dropped if no operation read or expected its value.
      if (!isDefinite && !this.#differs && !wanted.has(of.value)) continue
      const list = isDefinite ? this.#definite : this.#indefinite
      const name = `${of.kind} ${this.#number(of.value)} ${this.#number(of.expected)}`
      const twin = isDefinite ? undefined : twins.get(name)
      const numbers = { value: this.#number(of.value), expected: this.#number(of.expected) }
      const candidate: Candidate = { of, at: list.length, isDefinite, ...numbers, twin, call: undefined, back: undefined, isPlaced: false }
      if (!isDefinite) twins.set(name, candidate)
      list.push(candidate)
      candidates.push(candidate)
    }
    return candidates
  }

  run(stepsMax: number): RegisterFound {
    let entry = this.#head.next
    let steps = 0
    while (this.#definiteLeft > 0) {
      assert(entry !== undefined, 'a search meets a return before the end of its list')
      if (entry.isReturn) {
        this.#noteStuck(entry.operation.of)
        const frame = this.#retreat()
        if (frame === undefined) return this.#found('violated', steps)
        entry = frame.candidate.call?.next
        continue
      }
      if (++steps > stepsMax || this.#characters > memoCharactersMax) return this.#found('unknown', steps)
      entry = this.#place(entry.operation) ? this.#head.next : entry.next
    }
    return this.#found('passed', steps)
  }

  #found(verdict: RegisterFound['verdict'], steps: number): RegisterFound {
    return { verdict, steps, placed: this.#furthest, placedLast: this.#furthestLast, stuck: this.#stuck }
  }

  #noteStuck(operation: RegisterOperation): void {
    if (this.#stuck !== undefined && this.#frames.length <= this.#furthest) return
    this.#furthest = this.#frames.length
    this.#furthestLast = this.#frames.slice(-placedLastMax).map(({ candidate }) => candidate.of)
    this.#stuck = operation
  }

  #place(candidate: Candidate): boolean {
    const { of, value, expected, twin, isDefinite } = candidate
    if (twin?.isPlaced === false || (!isDefinite && !this.#isWanted(candidate))) return false
    const before = this.#state
    const isFit = of.kind === 'write' || (of.kind === 'read' ? before === value : (of.outcome === 'differed') !== (before === expected))
    if (!isFit) return false
    const changes = of.kind !== 'read' && of.outcome !== 'differed'
    this.#lift(candidate)
    this.#state = changes ? value : before
    const isForced = !changes && isDefinite
    if (!isForced) {
      const configuration = this.#configuration()
      if (this.#tried.has(configuration)) {
        this.#state = before
        this.#lower(candidate)
        return false
      }
      this.#tried.add(configuration)
      this.#characters += configuration.length
    }
    this.#frames.push({ candidate, state: before, isForced })
    return true
  }

  /**
   * Whether an operation that may come next reads or expects this value. If not, the next write would overwrite it
   * unseen, so the indeterminate operation need not be placed. The exception is a failed compare-and-swap, which any
   * value may explain.
   */
  #isWanted({ value, call }: Candidate): boolean {
    if (this.#differs) return true
    for (let entry = this.#head.next; entry !== undefined && !entry.isReturn; entry = entry.next) {
      const { of, ...other } = entry.operation
      if (entry !== call && ((of.kind === 'read' && other.value === value) || (of.kind === 'cas' && other.expected === value))) return true
    }
    return false
  }

  /** Undoes the last placement that had an alternative, and all placements after it. */
  #retreat(): Frame | undefined {
    for (let frame = this.#frames.pop(); frame !== undefined; frame = this.#frames.pop()) {
      this.#state = frame.state
      this.#lower(frame.candidate)
      if (!frame.isForced) return frame
    }
    return undefined
  }

  #lift(candidate: Candidate): void {
    unlink(candidate.call)
    unlink(candidate.back)
    candidate.isPlaced = true
    if (!candidate.isDefinite) return this.#flip(candidate)
    this.#definiteLeft--
    while (this.#definite[this.#prefix]?.isPlaced === true) this.#prefix++
  }

  #lower(candidate: Candidate): void {
    relink(candidate.back)
    relink(candidate.call)
    candidate.isPlaced = false
    if (!candidate.isDefinite) return this.#flip(candidate)
    this.#definiteLeft++
    this.#prefix = Math.min(this.#prefix, candidate.at)
  }

  #flip({ at }: Candidate): void {
    const word = Math.floor(at / wordBits)
    this.#placedInDoubt[word] = (this.#placedInDoubt[word] as number) ^ (1 << (at % wordBits))
  }

  /**
   * Returns the memo key for the register's value and the set of placed operations. All definite operations in the
   * prefix are placed, so only the others are listed.
   */
  #configuration(): string {
    let name = `${this.#state}:${this.#prefix}`
    let ahead = this.#definite.length - this.#definiteLeft - this.#prefix
    for (let at = this.#prefix + 1; ahead > 0; at++) {
      if (this.#definite[at]?.isPlaced !== true) continue
      name += `,${at}`
      ahead--
    }
    name += ':'
    for (let at = 0; at < this.#placedInDoubt.length; at += wordsAtOnce)
      name += String.fromCharCode(...this.#placedInDoubt.subarray(at, at + wordsAtOnce))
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
