// Formats metrics in the Prometheus text exposition format, version 0.0.4.

export interface MetricFamily {
  readonly name: string
  readonly type: 'counter' | 'gauge' | 'histogram'
  readonly help: string
  readonly samples: readonly MetricSample[]
}

export interface MetricSample {
  /** For a histogram: `_bucket`, `_sum` or `_count`. */
  readonly suffix?: string
  readonly labels: MetricLabels
  readonly value: number
}

export type MetricLabels = Readonly<Record<string, string>>

export const prometheusContentType = 'text/plain; version=0.0.4; charset=utf-8'

/** Formats metric families sorted by name. Families without samples are omitted. */
export function formatFamilies(families: readonly MetricFamily[]): string {
  const sorted = families.filter(({ samples }) => samples.length > 0).sort((a, b) => (a.name < b.name ? -1 : 1))
  return sorted.map(formatFamily).join('')
}

function formatFamily({ name, type, help, samples }: MetricFamily): string {
  const lines = samples.map(({ suffix = '', labels, value }) => `${name}${suffix}${formatLabels(labels)} ${value}\n`)
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join('')}`
}

function formatLabels(labels: MetricLabels): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escapeLabelValue(value)}"`)
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`
}

const escapeLabelValue = (value: string): string => value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')

/** A histogram of durations, with the same buckets as upstream's latency metrics. */
export class DurationHistogram {
  readonly #counts = new Uint32Array(bucketBoundsSeconds.length + 1)
  #sumMs = 0

  observe(ms: number): void {
    let bucket = 0
    while (bucket < bucketBoundsSeconds.length && ms > (bucketBoundsSeconds[bucket] as number) * 1000) bucket++
    this.#counts[bucket] = (this.#counts[bucket] as number) + 1
    this.#sumMs += ms
  }

  samples(labels: MetricLabels): MetricSample[] {
    let count = 0
    const buckets = [...this.#counts].map((bucketCount, bucket): MetricSample => {
      count += bucketCount
      return { suffix: '_bucket', labels: { ...labels, le: String(bucketBoundsSeconds[bucket] ?? '+Inf') }, value: count }
    })
    return [...buckets, { suffix: '_sum', labels, value: this.#sumMs / 1000 }, { suffix: '_count', labels, value: count }]
  }
}

const bucketBoundsSeconds = [0.005, 0.025, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60]
