// A chart of the Load view, and the time buckets that all charts share.

import { formatDurationUs } from '../../../../observability/history/story/index.js'
import { formatThousands } from '../formatting.js'

export type ChartUnit = 'time' | 'rate' | 'share' | 'count' | 'bytes'

export interface ChartLine {
  readonly name: string
  /** One value per time bucket, or undefined if the bucket has no data. */
  readonly values: readonly (number | undefined)[]
}

export interface Chart {
  readonly title: string
  readonly unit: ChartUnit
  /** A line has no value in a gap. */
  readonly lines: readonly ChartLine[]
  /** This is absent if the chart's records are complete. */
  readonly gaps?: ChartGaps | undefined
  /** Describes the whole time range. */
  readonly summary: string
}

export interface ChartGaps {
  /** Whether each bucket lacks records. */
  readonly isGap: readonly boolean[]
  /** What is still known about those buckets. Its name says how it differs from the other lines. */
  readonly line: ChartLine
}

export const bucketCount = 120

export const perBucket = <T>(create: (bucket: number) => T): T[] =>
  Array.from({ length: bucketCount }, (_, bucket) => create(bucket))

export class TimeBuckets {
  readonly fromUs: number
  readonly toUs: number
  readonly bucketUs: number

  constructor(fromUs: number, toUs: number) {
    this.fromUs = fromUs
    this.toUs = toUs
    this.bucketUs = Math.max(1, (toUs - fromUs) / bucketCount)
  }

  /** Returns -1 if the time is outside the range. */
  bucketOf(us: number): number {
    if (us < this.fromUs || us > this.toUs) return -1
    return Math.min(Math.floor((us - this.fromUs) / this.bucketUs), bucketCount - 1)
  }

  /** Yields each bucket that the period touches, with the time that they have in common. */
  *overlaps(sinceUs: number, untilUs: number): Generator<{ readonly bucket: number; readonly overlapUs: number }> {
    if (untilUs < this.fromUs || sinceUs > this.toUs) return
    const first = this.bucketOf(Math.max(sinceUs, this.fromUs))
    const last = this.bucketOf(Math.min(untilUs, this.toUs))
    for (let bucket = first; bucket <= last; bucket++) {
      const startUs = this.fromUs + bucket * this.bucketUs
      const overlapUs = Math.min(untilUs, startUs + this.bucketUs) - Math.max(sinceUs, startUs)
      yield { bucket, overlapUs: Math.max(0, overlapUs) }
    }
  }

  perSecond(count: number): number {
    return (count * 1_000_000) / this.bucketUs
  }
}

const mebibyte = 2 ** 20

export function formatChartValue(value: number, unit: ChartUnit): string {
  switch (unit) {
    case 'time':
      return formatDurationUs(value)
    case 'rate':
      return `${formatThousands(Math.round(value))} per second`
    case 'share':
      return `${Math.round(value * 100)} %`
    case 'bytes':
      return `${formatThousands(Math.round(value / mebibyte))} MiB`
    case 'count':
      return formatThousands(Math.round(value))
  }
}
