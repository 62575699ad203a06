// Flow control metrics under upstream's names. They report the request outcomes of each flow schema and the seat limits
// of each priority level.

import type { Family, Sample } from '../../../runtime/std/index.js'
import type { Share } from './shares.js'

export type Refused = 'queue-full' | 'concurrency-limit' | 'time-out'

/** Request counters for one flow schema. */
export class Counts {
  served = 0
  waiting = 0
  readonly refused = new Map<Refused, number>()
  readonly #labels: Readonly<Record<string, string>>

  constructor(schema: string, level: string) {
    this.#labels = { priority_level: level, flow_schema: schema }
  }

  refuse(why: Refused): void {
    this.refused.set(why, (this.refused.get(why) ?? 0) + 1)
  }

  sample(value: number): Sample {
    return { labels: this.#labels, value }
  }

  refusals(): Sample[] {
    return [...this.refused].map(([reason, value]) => ({ labels: { ...this.#labels, reason }, value }))
  }
}

export interface Seats extends Share {
  readonly name: string
  readonly limit: number
}

const prefix = 'apiserver_flowcontrol_'

export function flowFamilies(counts: readonly Counts[], levels: readonly Seats[]): Family[] {
  const seats = (name: string, help: string, seatsOf: (level: Seats) => number): Family => ({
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
      samples: counts.map(one => one.sample(one.served))
    },
    {
      name: `${prefix}rejected_requests_total`,
      type: 'counter',
      help: 'Requests that were told to come again.',
      samples: counts.flatMap(one => one.refusals())
    },
    {
      name: `${prefix}current_inqueue_requests`,
      type: 'gauge',
      help: 'Requests that wait for a seat.',
      samples: counts.map(one => one.sample(one.waiting))
    },
    seats('nominal', 'Seats that a level has by its configuration.', ({ nominal }) => nominal),
    seats('lower', 'Seats that a level never lends.', ({ least }) => least),
    seats('upper', 'Seats that a level may have with all it borrows.', ({ most }) => most),
    seats('current', 'Seats that a level has now.', ({ limit }) => limit)
  ]
}
