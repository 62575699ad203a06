// Assembles the tail of a container's log from timestamped `pods/log` responses, which may overlap.
//
// A line that appears in two responses is kept once, and a note separates responses that do not overlap. The oldest lines are dropped
// first.

export interface LogLine {
  /** An increasing sequence number. */
  readonly id: number
  /**
   * An RFC 3339 timestamp with nine decimal places, so that string order is time order. It is empty for notes that the
   * dashboard inserts.
   */
  readonly time: string
  readonly text: string
}

export const logLinesMax = 2_000
export const logLineLengthMax = 16 << 10
export const logLengthMax = 1 << 20

/** Matches the ANSI sequences for colours and bold type. All other escape sequences are kept and shown as text. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: that is what it looks for.
const colours = /\u001b\[[\d;:]*m/g

export class LogLines {
  #lines: LogLine[] = []
  #length = 0
  #idLast = 0
  /** The start of a line whose newline has not arrived yet. */
  #rest = ''
  /**
   * The container runs of the current response and of the last stored line. They come from the pod's status at the
   * start of each response, which may be stale.
   */
  #run = ''
  #lastRun = ''
  /** Whether the response ended after the last stored line, which means that the container or its kubelet stopped. */
  #hasEnded = false
  /** Whether the next line is the first of the current response. */
  #isFirst = true
  /** The number of stored lines per timestamp. It is set only while a response may still overlap the stored lines. */
  #known: Map<string, number> | undefined

  get lines(): readonly LogLine[] {
    return [...this.#lines]
  }

  begin(run: string): void {
    this.#run = run
    this.#rest = ''
    this.#isFirst = true
    this.#known = new Map()
    for (const { time } of this.#lines) this.#known.set(time, (this.#known.get(time) ?? 0) + 1)
  }

  take(text: string): void {
    const parts = (this.#rest + text).split('\n')
    this.#rest = (parts.pop() as string).slice(0, 2 * logLineLengthMax)
    for (const part of parts) this.#takeLine(part)
    let gone = 0
    while (this.#lines.length - gone > logLinesMax || this.#length > logLengthMax) this.#length -= this.#lines[gone++]?.text.length ?? 0
    this.#lines.splice(0, gone)
  }

  /** Finishes the response and flushes the last line, which need not end with a newline. */
  end(): void {
    if (this.#rest !== '') this.take('\n')
    this.#hasEnded = true
  }

  #takeLine(line: string): void {
    const space = line.indexOf(' ')
    const time = line.slice(0, Math.max(0, space))
    const isKnown = this.#isKnown(time)
    if (this.#isFirst && !isKnown && this.#lines.length > 0) {
      this.#push('', this.#hasEnded || this.#lastRun !== this.#run ? 'The container restarted.' : 'Some lines are missing.')
    }
    this.#isFirst = false
    if (isKnown) return
    this.#known = undefined
    this.#lastRun = this.#run
    this.#hasEnded = false
    const text = line.slice(space + 1).replace(/\r$/, '')
    this.#push(time, (text.length > logLineLengthMax ? `${text.slice(0, logLineLengthMax)}… (truncated)` : text).replace(colours, ''))
  }

  /** An earlier timestamp marks a duplicate only within one container run, because the node's clock may have been set back. */
  #isKnown(time: string): boolean {
    if (this.#known === undefined) return false
    const count = this.#known.get(time) ?? 0
    if (count > 0) this.#known.set(time, count - 1)
    return count > 0 || (this.#lastRun === this.#run && time < (this.#lines.at(-1)?.time ?? ''))
  }

  #push(time: string, text: string): void {
    this.#lines.push({ id: ++this.#idLast, time, text })
    this.#length += text.length
  }
}
