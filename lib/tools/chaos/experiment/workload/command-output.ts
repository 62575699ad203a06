// Interprets the output of any client program, without knowing its format.
//
// The values of one run are consecutive numbers of nine digits. They fit a 32-bit column, and they can be found among
// log lines, in a table or in JSON. Some programs exit with 0 after an error, so output is also compared with that of
// commands that worked.

import { toPrintableLine, truncateToWidth } from '../../../../runtime/std/index.js'
import { markPrivate } from '../../../../runtime/trace/index.js'
import { operationsMax } from './history.js'

export interface CommandOutput {
  readonly stdout: string
  readonly stderr: string
  /** The exit code. It is absent if the command did not end by itself, or if some of its output is missing. */
  readonly code?: number
  /** Why the command failed. It is empty if the command exited with 0. */
  readonly failure: string
}

const excerptLengthMax = 160
const blockSize = 100_000
/** A run may need this many blocks of values, with its markers. */
const blocksPerRun = operationsMax / blockSize + 1
const [blockMin, blockCount] = [1_000, 9_000 - blocksPerRun]

/** Returns the trimmed lines that are not empty, without colour codes. */
export const linesOf = (text: string): string[] =>
  text
    .replace(/\p{Cc}\[[\d;]*m/gu, '')
    .split(/[\r\n]+/)
    .map(line => line.trim())
    .filter(line => line !== '')

/** Returns the last unindented line, which is usually the error message, in a form that is safe to print. */
export function lastLineOf(text: string): string {
  const line = linesOf(text.replace(/^[ \t].*/gm, '')).at(-1) ?? linesOf(text).at(-1) ?? ''
  return truncateToWidth(toPrintableLine(line), excerptLengthMax)
}

/** Quotes what a client has printed. That is private, unless it is a small number such as an HTTP status. */
export function excerptOf(text: string): string {
  const line = lastLineOf(text)
  return /^\d{0,3}$/.test(line) ? line : markPrivate(line)
}

/** Quotes a value that a read has returned. Numbers are the evidence of a check, and anything else is private. */
export const formatValue = (value: string): string => markUnlessNumber(lastLineOf(value))

const markUnlessNumber = (text: string): string => (/^[\d,.-]*$/.test(text) ? text : markPrivate(text))

export interface PrintedValues {
  /** Each occurrence of a value of this run. */
  readonly written: number[]
  /** The remaining numbers of lines that hold only numbers. */
  readonly other: string[]
  /** The remaining nine-digit numbers among text, which may be values or IDs. */
  readonly embedded: string[]
}

/** Generates the values of one run, and finds them in output. */
export class ValueSequence {
  #base: number
  #count = 0

  constructor(runNumber: number) {
    this.#base = (blockMin + (runNumber % blockCount)) * blockSize
  }

  /** Skips the values in `existing`, which is the output of a read before the first write. */
  avoid(existing: string): void {
    const used = [...new Set(existing.match(/\d{4}(?=\d{5}(?!\d))/g))].map(Number)
    const blocks = Array.from(
      { length: blockCount },
      (_, index) => blockMin + ((this.#base / blockSize - blockMin + index) % blockCount)
    )
    this.#base =
      (blocks.find(block => !used.some(other => other >= block && other < block + blocksPerRun)) ?? blockMin) *
      blockSize
  }

  next(): number {
    return this.#base + ++this.#count
  }

  find(stdout: string): PrintedValues {
    const found: PrintedValues = { written: [], other: [], embedded: [] }
    const isNear = (text: string): boolean =>
      Number(text) >= this.#base && Number(text) < this.#base + this.#count + blockSize
    for (const line of linesOf(stdout)) {
      const hasOnlyNumbers = /^[\d\s,"'[\]]+$/.test(line)
      for (const number of line.match(/\d+(?:\.\d*[1-9]\d*)?/g) ?? []) {
        // Some consumers of queues print messages without a separator.
        const values = number.match(/.{1,9}/g) ?? []
        if (values.every(isNear)) this.classify(values, found)
        else if (hasOnlyNumbers) found.other.push(number)
        else if (/^\d{9}$/.test(number)) found.embedded.push(number)
      }
    }
    return found
  }

  /** Accepts a value as a number or as a string. */
  classify(values: readonly unknown[], found: PrintedValues = { written: [], other: [], embedded: [] }): PrintedValues {
    for (const value of values) {
      const number = typeof value === 'object' ? Number.NaN : Number(value)
      if (Number.isInteger(number) && number > this.#base && number <= this.#base + this.#count)
        found.written.push(number)
      else
        found.other.push(
          markUnlessNumber(typeof value === 'string' && value.trim() !== '' ? value : JSON.stringify(value))
        )
    }
    return found
  }
}

/** Reduces a line to its words without digits, because counters, times, IDs and addresses differ between calls. */
export const wordsOf = (line: string): string =>
  (line.match(/[\p{L}\d]+/gu) ?? [])
    .filter(word => !/\d/.test(word))
    .join(' ')
    .replace(/s\b/g, '')

const errorPattern =
  /\b((?<!(^| )(no|0) )err|fail(?!(ed|ing)?.?over)|fatal|refused|denied|timeout|timed out|unavailable|unreachable|unable|cannot|can't|could not|not (the )?(leader|master|primary)|no (route|leader|such)|bad (address|gateway)|read.?only|loading|moved|misconf|noreplicas|oom|\w+down)|connection (reset|closed)|exception|^(0|[0345]\d\d)$/im

/** The lines that a command printed when it was known to have worked. */
export class UsualOutput {
  readonly #lines = new Set<string>([''])
  readonly #lastLines = new Set<string>()
  #words: readonly string[] = []

  learn({ stdout, stderr }: CommandOutput): void {
    for (const line of linesOf(`${stdout}\n${stderr}`)) this.#lines.add(wordsOf(line))
    this.#words = wordsOf(stdout).split(' ')
    this.#lastLines.add(linesOf(stdout).at(-1) ?? '')
  }

  unusualLines(text: string): string[] {
    return linesOf(text).filter(line => !this.#lines.has(wordsOf(line)))
  }

  /**
   * Whether output that differs is empty or has an error message instead of the usual words. Anything else may mean
   * success.
   */
  isError({ stdout, stderr }: CommandOutput): boolean {
    const [text, words] = [linesOf(`${stdout}\n${stderr}`).join('\n'), wordsOf(stdout).split(' ')]
    return text === '' || (errorPattern.test(text) && !this.#words.every(word => word !== '' && words.includes(word)))
  }

  /** Describes how the output differs from the usual one. Returns an empty string if it does not. */
  difference({ stdout, stderr }: CommandOutput): string {
    const [line] = this.unusualLines(`${stdout}\n${stderr}`)
    if (line !== undefined) return describeUnusualOutput(line)
    const last = linesOf(stdout).at(-1) ?? ''
    // A small number that never changed is a result, such as an HTTP status or a count of replicas.
    const hasStatus = this.#lastLines.size === 1 && /^\d{1,3}$/.test([...this.#lastLines].join(''))
    return (last === '' || hasStatus) && !this.#lastLines.has(last) ? describeUnusualOutput(last) : ''
  }
}

export const describeUnusualOutput = (text: string): string =>
  `it exited with 0, but printed ${text.trim() === '' ? 'nothing' : `"${excerptOf(text)}"`}`
