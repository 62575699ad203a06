// Converts trace time, which is real time on threads, to the time that the cluster experienced.
//
// The cluster's clock jumps at each step of an advance, and runs at a constant speed in between. A duration therefore
// includes exactly the steps that it spans. Without clock records, the two times are the same.

import { type ClockRecord, readClockMs, thinClockRecords } from '../../../runtime/trace/index.js'
import { countUpTo } from './versioned-map.js'

/** Steps of the clock that followed each other closely, as those of one `kabuki clock advance` do. */
export interface ClockAdvance {
  /** The trace times of its start and its end. A trace before format 5 has those of the first and the last step. */
  readonly sinceUs: number
  readonly untilUs: number
  /** How far the clock has moved: by the steps, and by the real time between them. */
  readonly byUs: number
}

interface Run extends ClockAdvance {
  readonly steppedUs: number
}

/** The clock from one record to the next. */
interface Segment extends ClockRecord {
  /** The sum of all steps up to this record. */
  readonly steppedUs: number
  /** The cluster time that has passed since trace time 0. Setting the clock back does not reduce it. */
  readonly elapsedUs: number
}

/** A record reads two clocks one after the other, so a smaller difference is not a step. */
const stepUsMin = 500
/** Steps that are further apart in trace time belong to different advances. */
const stepGapUsMax = 2_000_000
const advanceUsMin = 100_000
const identity: Segment = { what: 'clock', atUs: 0, clusterMs: 0, scale: 1, steppedUs: 0, elapsedUs: 0 }

export class ClusterTime {
  #records: ClockRecord[] = []
  /** The segments and the runs of steps are built on demand, and cover a prefix of the records. */
  #segments: Segment[] = []
  #runs: Run[] = []

  constructor(records: readonly ClockRecord[] = []) {
    for (const record of records) this.add(record)
  }

  copy(): ClusterTime {
    return new ClusterTime(this.#records)
  }

  /** Whether there is a record, without which `msAt` gives no time of day. */
  get isKnown(): boolean {
    return this.#records.length > 0
  }

  /** The advances in time order. The last one may still be going on. */
  get advances(): readonly ClockAdvance[] {
    this.#extendIndex()
    const runs = this.#runs.filter(({ steppedUs }) => steppedUs >= advanceUsMin)
    return runs.map(({ sinceUs, untilUs, byUs }) => ({ sinceUs, untilUs, byUs }))
  }

  /** Records may arrive in any order. */
  add(record: ClockRecord): void {
    const { length } = this.#records
    const at = countUpTo(this.#records, record.atUs)
    this.#records.splice(at, 0, record)
    this.#records = thinClockRecords(this.#records)
    const isAppended = at === length && this.#records.length === length + 1
    if (!isAppended) this.#dropIndex()
  }

  /** Discards the records after this time. */
  truncate(us: number): void {
    this.#records.length = countUpTo(this.#records, us)
    this.#dropIndex()
  }

  /** Returns what the cluster's clock showed at a trace time, in milliseconds since 1970. */
  msAt(us: number): number {
    return readClockMs(this.#segmentAt(us), us)
  }

  /** Returns the cluster time that passed between two trace times. */
  elapsedUs(fromUs: number, toUs: number): number {
    return Math.round(elapsedUsAt(this.#segmentAt(toUs), toUs) - elapsedUsAt(this.#segmentAt(fromUs), fromUs))
  }

  /** Returns how long a message or a request took. Steps count, but a faster clock does not make work slower. */
  latencyUs(fromUs: number, toUs: number): number {
    return toUs - fromUs + this.#segmentAt(toUs).steppedUs - this.#segmentAt(fromUs).steppedUs
  }

  #segmentAt(us: number): Segment {
    this.#extendIndex()
    return this.#segments[Math.max(0, countUpTo(this.#segments, us) - 1)] ?? identity
  }

  #dropIndex(): void {
    this.#segments = []
    this.#runs = []
  }

  #extendIndex(): void {
    while (this.#segments.length < this.#records.length) {
      const previous = this.#segments.at(-1)
      const segment = segmentAfter(previous, this.#records[this.#segments.length] as ClockRecord)
      this.#segments.push(segment)
      this.#addToRuns(previous ?? identity, segment)
    }
  }

  #addToRuns(previous: Segment, { atUs, steppedUs, elapsedUs, isAdvancing }: Segment): void {
    const stepUs = steppedUs - previous.steppedUs
    if (stepUs === 0 && isAdvancing !== true && previous.isAdvancing !== true) return
    const last = this.#runs.at(-1)
    if (last === undefined || (previous.isAdvancing !== true && atUs - last.untilUs > stepGapUsMax))
      return void this.#runs.push({ sinceUs: atUs, untilUs: atUs, byUs: stepUs, steppedUs: stepUs })
    const lastSegment = this.#segments[countUpTo(this.#segments, last.untilUs) - 1] as Segment
    this.#runs[this.#runs.length - 1] = {
      sinceUs: last.sinceUs,
      untilUs: atUs,
      byUs: last.byUs + Math.round(elapsedUs - lastSegment.elapsedUs),
      steppedUs: last.steppedUs + stepUs
    }
  }
}

const elapsedUsAt = ({ atUs, elapsedUs, scale }: Segment, us: number): number => elapsedUs + (us - atUs) * scale

function segmentAfter(previous: Segment | undefined, record: ClockRecord): Segment {
  if (previous === undefined) return { ...record, steppedUs: 0, elapsedUs: record.atUs * record.scale }
  const jumpUs = Math.round((record.clusterMs - readClockMs(previous, record.atUs)) * 1000)
  const stepUs = jumpUs >= stepUsMin ? jumpUs : 0
  return { ...record, steppedUs: previous.steppedUs + stepUs, elapsedUs: elapsedUsAt(previous, record.atUs) + stepUs }
}
