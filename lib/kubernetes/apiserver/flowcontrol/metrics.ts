// Flow control metrics under upstream's names. They report the request outcomes of each flow schema and the seat limits
// of each priority level.

import type { MetricFamily, MetricSample } from '../../../runtime/std/index.js'
import type { SeatShare } from './seat-allocation.js'

export type FlowRejectionReason = 'queue-full' | 'concurrency-limit' | 'time-out'

/** Request counters for one flow schema. */
export class FlowSchemaCounters {
  dispatched = 0
  waiting = 0
  readonly rejected = new Map<FlowRejectionReason, number>()
  readonly #labels: Readonly<Record<string, string>>

  constructor(schema: string, level: string) {
    this.#labels = { priority_level: level, flow_schema: schema }
  }

  countRejection(reason: FlowRejectionReason): void {
    this.rejected.set(reason, (this.rejected.get(reason) ?? 0) + 1)
  }

  sample(value: number): MetricSample {
    return { labels: this.#labels, value }
  }

  rejectionSamples(): MetricSample[] {
    return [...this.rejected].map(([reason, value]) => ({ labels: { ...this.#labels, reason }, value }))
  }
}

export interface LevelSeatLimits extends SeatShare {
  readonly name: string
  readonly limit: number
}

const prefix = 'apiserver_flowcontrol_'

export function flowControlMetricFamilies(
  counts: readonly FlowSchemaCounters[],
  levels: readonly LevelSeatLimits[]
): MetricFamily[] {
  const seats = (name: string, help: string, seatsOf: (level: LevelSeatLimits) => number): MetricFamily => ({
    name: `${prefix}${name}_limit_seats`,
    type: 'gauge',
    help,
    samples: levels.map(level => ({ labels: { priority_level: level.name }, value: seatsOf(level) }))
  })
  return [
    {
      name: `${prefix}dispatched_requests_total`,
      type: 'counter',
      help: 'Requests that found a seat.',
      samples: counts.map(counters => counters.sample(counters.dispatched))
    },
    {
      name: `${prefix}rejected_requests_total`,
      type: 'counter',
      help: 'Requests that were told to come again.',
      samples: counts.flatMap(counters => counters.rejectionSamples())
    },
    {
      name: `${prefix}current_inqueue_requests`,
      type: 'gauge',
      help: 'Requests that wait for a seat.',
      samples: counts.map(counters => counters.sample(counters.waiting))
    },
    seats('nominal', 'Seats that a level has by its configuration.', ({ nominal }) => nominal),
    seats('lower', 'Seats that a level never lends.', ({ lowerLimit }) => lowerLimit),
    seats('upper', 'Seats that a level may have with all it borrows.', ({ upperLimit }) => upperLimit),
    seats('current', 'Seats that a level has now.', ({ limit }) => limit)
  ]
}
