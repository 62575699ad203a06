// Keeps client-go's metrics for the attempts of one flood. The label `fault` has the flood's ID.

import {
  CounterVector,
  counterFamily,
  HistogramVector,
  histogramFamily,
  type MetricFamily
} from '../../runtime/std/index.js'
import type { AttemptResult } from './attempt.js'

interface Destination {
  readonly host: string
  readonly method: string
}

const durationBoundsSeconds = [0.005, 0.025, 0.1, 0.25, 0.5, 1, 2, 4, 8, 15, 30, 60]

export class FloodMeter {
  readonly requests = new CounterVector()
  readonly retries = new CounterVector()
  readonly durations = new HistogramVector(durationBoundsSeconds)
  readonly #fault: string

  constructor(fault: string) {
    this.#fault = fault
  }

  observe({ host, method }: Destination, result: AttemptResult, tookMs: number, isRetry: boolean, count = 1): void {
    const code = result.code === 0 ? '<error>' : String(result.code)
    const fault = this.#fault
    this.requests.add({ code, fault, host, method }, count)
    this.durations.observe({ fault, host, verb: method }, tookMs, count)
    if (isRetry) this.retries.add({ code, fault, host, verb: method }, count)
  }
}

export const floodMetrics = (meters: readonly FloodMeter[]): MetricFamily[] => [
  counterFamily(
    'rest_client_requests_total',
    'Requests that were sent, by their result.',
    meters.flatMap(({ requests }) => requests.samples())
  ),
  counterFamily(
    'rest_client_request_retries_total',
    'Requests that repeated an earlier one, by their result.',
    meters.flatMap(({ retries }) => retries.samples())
  ),
  histogramFamily(
    'rest_client_request_duration_seconds',
    'The time until a request had its result.',
    meters.flatMap(({ durations }) => durations.samples())
  )
]
