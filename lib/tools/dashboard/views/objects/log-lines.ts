// Assembles the tail of a container's log from timestamped `pods/log` responses, which may overlap.
//
// A line that appears in two responses is kept once, and a note separates responses that do not overlap. The oldest
// lines are dropped first.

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
const colourSequences = /\u001b\[[\d;:]*m/g

export class LogLines {
  #lines: LogLine[] = []
  #length = 0
  #lastId = 0
  /** The start of a line whose newline has not arrived yet. */
  #partialLine = ''
  /**
   * The container runs of the current response and of the last stored line. They come from the pod's status at the
   * start of each response, which may be stale.
   */
  #run = ''
  #lastRun = ''
  /** Whether the response ended after the last stored line, which means that the container or its kubelet stopped. */
  #hasEnded = false
  /** Whether the next line is the first of the current response. */
  #isFirstLine = true
  /** The number of stored lines per timestamp. It is set only while a response may still overlap the stored lines. */
  #overlapCounts: Map<string, number> | undefined

  get lines(): readonly LogLine[] {
    return [...this.#lines]
  }

  startResponse(run: string): void {
    this.#run = run
    this.#partialLine = ''
    this.#isFirstLine = true
    this.#overlapCounts = new Map()
    for (const { time } of this.#lines) this.#overlapCounts.set(time, (this.#overlapCounts.get(time) ?? 0) + 1)
  }

  take(text: string): void {
    const parts = (this.#partialLine + text).split('\n')
    this.#partialLine = (parts.pop() as string).slice(0, 2 * logLineLengthMax)
    for (const part of parts) this.#addLine(part)
    let dropped = 0
    while (this.#lines.length - dropped > logLinesMax || this.#length > logLengthMax)
      this.#length -= this.#lines[dropped++]?.text.length ?? 0
    this.#lines.splice(0, dropped)
  }

  /** Finishes the response and flushes the last line, which need not end with a newline. */
  endResponse(): void {
    if (this.#partialLine !== '') this.take('\n')
    this.#hasEnded = true
  }

  #addLine(line: string): void {
    const space = line.indexOf(' ')
    const time = line.slice(0, Math.max(0, space))
    const isDuplicate = this.#isDuplicate(time)
    if (this.#isFirstLine && !isDuplicate && this.#lines.length > 0) {
      this.#push(
        '',
        this.#hasEnded || this.#lastRun !== this.#run ? 'The container restarted.' : 'Some lines are missing.'
      )
    }
    this.#isFirstLine = false
    if (isDuplicate) return
    this.#overlapCounts = undefined
    this.#lastRun = this.#run
    this.#hasEnded = false
    const text = line.slice(space + 1).replace(/\r$/, '')
    this.#push(
      time,
      (text.length > logLineLengthMax ? `${text.slice(0, logLineLengthMax)}… (truncated)` : text).replace(
        colourSequences,
        ''
      )
    )
  }

  /**
   * An earlier timestamp marks a duplicate only within one container run, because the node's clock may have been set
   * back.
   */
  #isDuplicate(time: string): boolean {
    if (this.#overlapCounts === undefined) return false
    const count = this.#overlapCounts.get(time) ?? 0
    if (count > 0) this.#overlapCounts.set(time, count - 1)
    return count > 0 || (this.#lastRun === this.#run && time < (this.#lines.at(-1)?.time ?? ''))
  }

  #push(time: string, text: string): void {
    this.#lines.push({ id: ++this.#lastId, time, text })
    this.#length += text.length
  }
}
