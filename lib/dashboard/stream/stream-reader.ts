// Parses the stream of a running cluster, which is a trace with marks in it.
//
// The records before a mark are delivered together or not at all. A client that resumes after its last mark gets each record exactly once.

import { type TraceHead, TraceReader, type TraceRecord } from '../../runtime/trace/index.js'

/** All are moments of the trace. */
export interface MarkTimes {
  /** When the mark was sent. */
  readonly sentUs?: number
  /** The reader now has every state up to this moment. It is absent within a snapshot. */
  readonly untilUs?: number
  /** With `isAnew`: the snapshot that follows says nothing about earlier moments. */
  readonly sinceUs?: number
}

interface Mark extends MarkTimes {
  readonly what: 'mark'
  readonly at: string
  readonly isAnew?: boolean
}

const markStart = '{"what":"mark"'

/** `isAnew`: what follows does not go on from anything; what was told before may lack what happened since. */
export const markLine = (at: string, isAnew = false, times: MarkTimes = {}): string =>
  `${JSON.stringify({ what: 'mark', at, ...(isAnew ? { isAnew } : {}), ...times } satisfies Mark)}\n`

/** All that stood between two marks. */
export interface Whole extends MarkTimes {
  readonly records: readonly TraceRecord[]
  /** To go on from there. */
  readonly mark: string
  readonly isAnew: boolean
}

/** Use one reader per connection. */
export class StreamReader {
  readonly #trace = new TraceReader()
  #rest = ''
  #records: TraceRecord[] = []

  get head(): TraceHead | undefined {
    return this.#trace.head
  }

  /** What is whole by now. Throws a TraceError. */
  take(text: string): Whole[] {
    const lines = (this.#rest + text).split('\n')
    this.#rest = lines.pop() ?? ''
    const wholes: Whole[] = []
    for (const line of lines) {
      if (!line.startsWith(markStart)) {
        // At once: all that is known of a large cluster would take seconds when its mark comes.
        for (const record of this.#trace.take(`${line}\n`)) this.#records.push(record)
        continue
      }
      const { what: _, at, isAnew = false, ...times } = JSON.parse(line) as Mark
      wholes.push({ records: this.#records, mark: at, isAnew, ...times })
      this.#records = []
    }
    return wholes
  }
}
