// Counts the results and durations of a node's probes for /metrics/probes.

import {
  DurationHistogram,
  type MetricFamily,
  type MetricLabels,
  type MetricSample
} from '../../../runtime/std/index.js'
import type { Container, Pod } from '../../kinds/index.js'
import type { HandlerOutcome } from './handler-outcome.js'
import type { ProbeKind } from './probe-state.js'

const resultLabels: Readonly<Record<HandlerOutcome['result'], string>> = {
  success: 'successful',
  warning: 'successful',
  failure: 'failed',
  error: 'unknown'
}

interface Row {
  readonly labels: MetricLabels
  readonly counts: Map<string, number> // Keyed by the `result` label.
  readonly durations: DurationHistogram
}

export class ProbeMetrics {
  readonly #rows = new Map<string, Map<string, Row>>() // Keyed by pod UID, and then by container name and probe kind.

  add(
    { metadata }: Pod,
    { name }: Container,
    kind: ProbeKind,
    result: HandlerOutcome['result'],
    durationMs: number
  ): void {
    const { namespace = '', name: pod = '', uid = '' } = metadata
    const rows = this.#rows.getOrInsertComputed(uid, () => new Map())
    const type = kind.slice(0, 1).toUpperCase() + kind.slice(1)
    const row = rows.getOrInsertComputed(`${name}/${kind}`, () => ({
      labels: { probe_type: type, container: name, pod, namespace },
      counts: new Map(),
      durations: new DurationHistogram()
    }))
    row.counts.set(resultLabels[result], (row.counts.get(resultLabels[result]) ?? 0) + 1)
    if (resultLabels[result] === 'successful') row.durations.observe(durationMs)
  }

  forget(uid: string): void {
    this.#rows.delete(uid)
  }

  families(): readonly MetricFamily[] {
    const rows = [...this.#rows].flatMap(([uid, podRows]) => [...podRows.values()].map(row => ({ uid, ...row })))
    const countSamples = rows.flatMap(({ uid, labels, counts }): MetricSample[] =>
      [...counts].map(([result, value]) => ({ labels: { ...labels, result, pod_uid: uid }, value }))
    )
    const help = 'Cumulative number of a liveness, readiness or startup probe for a container by result.'
    return [
      { type: 'counter', name: 'prober_probe_total', help, samples: countSamples },
      {
        type: 'histogram',
        name: 'prober_probe_duration_seconds',
        help: 'Duration in seconds for a probe response.',
        samples: rows.flatMap(({ labels, durations }) => durations.samples(labels))
      }
    ]
  }
}
