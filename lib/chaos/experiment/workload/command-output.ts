// Interprets the output of any client program, without knowing its format.
//
// The values of one run are numbers of nine digits with a common prefix. They fit a 32-bit column, and they can be found among log
// lines, in a table or in JSON. Some programs exit with 0 after an error, so output is also compared with that of commands that worked.

import { toPrintableLine, truncateToWidth } from '../../../runtime/std/index.js'

export interface CommandOutput {
  readonly stdout: string
  readonly stderr: string
  /** The exit code. It is absent if the command did not end by itself, or if some of its output is missing. */
  readonly code?: number
  /** Why the command failed. It is empty if the command exited with 0. */
  readonly failure: string
}

const excerptLengthMax = 160
const [prefixMin, prefixCount] = [1_000, 9_000]
const counterDigits = 5

/** Returns the trimmed lines that are not empty, without colour codes. */
export const linesOf = (text: string): string[] =>
  text
    .replace(/\p{Cc}\[[\d;]*m/gu, '')
    .split(/[\r\n]+/)
    .map(line => line.trim())
    .filter(line => line !== '')

/** Returns the last unindented line, which is usually the error message, in a form that is safe to print. */
export function excerptOf(text: string): string {
  const line = linesOf(text.replace(/^[ \t].*/gm, '')).at(-1) ?? linesOf(text).at(-1) ?? ''
  return truncateToWidth(toPrintableLine(line), excerptLengthMax)
}

/** Generates the values of one run, and finds them in output. */
export class ValueSequence {
  readonly #prefix: string
  readonly #pattern: RegExp
  #count = 0

  /** Avoids the values in `existing`, which is the output of a read before the first write. */
  constructor(runNumber: number, existing = '') {
    const used = new Set(existing.match(/\d{4}(?=\d{5}(?!\d))/g))
    const prefixes = Array.from({ length: prefixCount }, (_, index) => String(prefixMin + ((runNumber + index) % prefixCount)))
    this.#prefix = prefixes.find(prefix => !used.has(prefix)) ?? String(prefixMin)
    this.#pattern = new RegExp(`${this.#prefix}\\d{${counterDigits}}`, 'g')
  }

  next(): string {
    return this.#prefix + String(++this.#count).padStart(counterDigits, '0')
  }

  /**
   * Returns each occurrence of a generated value as `written`. `other` has the remaining numbers of lines that hold only numbers.
   * `embedded` has the remaining nine-digit numbers among text, which may be values or IDs.
   */
  find(stdout: string): { readonly written: string[]; readonly other: string[]; readonly embedded: string[] } {
    const [written, other, embedded]: [string[], string[], string[]] = [[], [], []]
    for (const line of linesOf(stdout)) {
      const hasOnlyNumbers = /^[\d\s,"'[\]]+$/.test(line)
      for (const number of line.match(/\d+(?:\.\d*[1-9]\d*)?/g) ?? []) {
        // Some consumers of queues print messages without a separator.
        const values = number.match(this.#pattern) ?? []
        if (values.join('') === number) for (const value of values) (this.#isGenerated(value) ? written : other).push(value)
        else if (hasOnlyNumbers) other.push(number)
        else if (/^\d{9}$/.test(number)) embedded.push(number)
      }
    }
    return { written, other, embedded }
  }

  #isGenerated(value: string): boolean {
    const count = Number(value.slice(-counterDigits))
    return count >= 1 && count <= this.#count
  }
}

/** Reduces a line to its words without digits, because counters, times, IDs and addresses differ between calls. */
const wordsOf = (line: string): string =>
  (line.match(/[\p{L}\d]+/gu) ?? [])
    .filter(word => !/\d/.test(word))
    .join(' ')
    .replace(/s\b/g, '')

/** The lines that a command printed when it was known to have worked. */
export class UsualOutput {
  readonly #lines = new Set<string>([''])
  readonly #lastLines = new Set<string>()

  learn({ stdout, stderr }: CommandOutput): void {
    for (const line of linesOf(`${stdout}\n${stderr}`)) this.#lines.add(wordsOf(line))
    this.#lastLines.add(linesOf(stdout).at(-1) ?? '')
  }

  unusualLines(text: string): string[] {
    return linesOf(text).filter(line => !this.#lines.has(wordsOf(line)))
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
