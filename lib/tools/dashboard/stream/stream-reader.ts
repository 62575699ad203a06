// Parses the stream of a running cluster, which is a trace with resume points (marks) in it.
//
// The records before a mark are delivered together or not at all. A client that resumes after its last mark gets each
// record exactly once.

import { type TraceHeader, TraceReader, type TraceRecord } from '../../../runtime/trace/index.js'

/** All fields are in trace time. */
export interface MarkTimes {
  /** When the mark was sent. */
  readonly sentUs?: number
  /** The time up to which the reader has received all state changes. It is absent within a snapshot. */
  readonly untilUs?: number
  /** Set together with `isAnew`. The snapshot that follows has no data from before this time. */
  readonly sinceUs?: number
}

interface Mark extends MarkTimes {
  readonly what: 'mark'
  readonly at: string
  readonly isAnew?: boolean
}

const markPrefix = '{"what":"mark"'

/**
 * Serializes a mark. `isAnew` means that the stream starts over, so the records that the reader already has may be out
 * of date.
 */
export const markLine = (at: string, isAnew = false, times: MarkTimes = {}): string =>
  `${JSON.stringify({ what: 'mark', at, ...(isAnew ? { isAnew } : {}), ...times } satisfies Mark)}\n`

/** The records between two marks. */
export interface StreamSegment extends MarkTimes {
  readonly records: readonly TraceRecord[]
  /** The mark at which the client can resume after this segment. */
  readonly mark: string
  readonly isAnew: boolean
}

/** Use one reader per connection. */
export class StreamReader {
  readonly #trace = new TraceReader()
  #partialLine = ''
  #records: TraceRecord[] = []

  get head(): TraceHeader | undefined {
    return this.#trace.head
  }

  /** Consumes a chunk of text and returns the segments that it completes. Throws a `TraceError` for invalid input. */
  take(text: string): StreamSegment[] {
    const lines = (this.#partialLine + text).split('\n')
    this.#partialLine = lines.pop() ?? ''
    const segments: StreamSegment[] = []
    for (const line of lines) {
      if (!line.startsWith(markPrefix)) {
        // Parse each line as it arrives. Parsing a large cluster's whole snapshot at its mark would block for seconds.
        for (const record of this.#trace.parseChunk(`${line}\n`)) this.#records.push(record)
        continue
      }
      const { what: _, at, isAnew = false, ...times } = JSON.parse(line) as Mark
      segments.push({ records: this.#records, mark: at, isAnew, ...times })
      this.#records = []
    }
    return segments
  }
}
