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

const escapeLabelValue = (value: string): string =>
  value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')

export const counterFamily = (name: string, help: string, samples: readonly MetricSample[]): MetricFamily => ({
  name,
  type: 'counter',
  help,
  samples
})
export const gaugeFamily = (name: string, help: string, samples: readonly MetricSample[]): MetricFamily => ({
  name,
  type: 'gauge',
  help,
  samples
})
export const histogramFamily = (name: string, help: string, samples: readonly MetricSample[]): MetricFamily => ({
  name,
  type: 'histogram',
  help,
  samples
})

/** A histogram of durations. The default buckets are those of the API server's request durations. */
export class DurationHistogram {
  readonly #boundsSeconds: readonly number[]
  readonly #counts: Float64Array
  #sumMs = 0

  constructor(boundsSeconds: readonly number[] = requestBoundsSeconds) {
    this.#boundsSeconds = boundsSeconds
    this.#counts = new Float64Array(boundsSeconds.length + 1)
  }

  observe(ms: number, count = 1): void {
    const bounds = this.#boundsSeconds
    let bucket = 0
    while (bucket < bounds.length && ms > (bounds[bucket] as number) * 1000) bucket++
    this.#counts[bucket] = (this.#counts[bucket] as number) + count
    this.#sumMs += ms * count
  }

  samples(labels: MetricLabels): MetricSample[] {
    let count = 0
    const buckets = [...this.#counts].map((bucketCount, bucket): MetricSample => {
      count += bucketCount
      return { suffix: '_bucket', labels: { ...labels, le: formatBound(this.#boundsSeconds[bucket]) }, value: count }
    })
    return [
      ...buckets,
      { suffix: '_sum', labels, value: this.#sumMs / 1000 },
      { suffix: '_count', labels, value: count }
    ]
  }
}

const requestBoundsSeconds = [
  0.005, 0.025, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60
]

/** Formats a bucket's bound as Go does, because rules may select a bucket by the text of its label. */
function formatBound(bound: number | undefined): string {
  if (bound === undefined) return '+Inf'
  if (bound === 0 || (bound >= 1e-4 && bound < 1e6)) return String(bound)
  return bound.toExponential().replace(/e([+-])(\d)$/, (_, sign: string, digit: string) => `e${sign}0${digit}`)
}

/** Multiplies repeatedly, as Prometheus's Go client does, so that the bounds have the same rounding errors. */
export function exponentialBounds(first: number, factor: number, count: number): number[] {
  const bounds = [first]
  while (bounds.length < count) bounds.push((bounds.at(-1) as number) * factor)
  return bounds
}

const labelSetsMax = 4096

/** The series of one metric. It ignores new combinations of labels beyond `labelSetsMax`. */
class LabelledSeries<V> {
  readonly #series = new Map<string, { readonly labels: MetricLabels; readonly value: V }>()
  readonly #create: () => V

  constructor(create: () => V) {
    this.#create = create
  }

  /** Every call must list the labels in the same order. */
  at(labels: MetricLabels): V | undefined {
    const key = Object.values(labels).join('\n')
    if (!this.#series.has(key) && this.#series.size < labelSetsMax)
      this.#series.set(key, { labels, value: this.#create() })
    return this.#series.get(key)?.value
  }

  get all(): { readonly labels: MetricLabels; readonly value: V }[] {
    return [...this.#series.values()]
  }
}

export class CounterVector {
  readonly #series = new LabelledSeries(() => ({ count: 0 }))

  /** Adding 0 creates the series, so that Prometheus sees its first increase. */
  add(labels: MetricLabels, amount = 1): void {
    const counter = this.#series.at(labels)
    if (counter !== undefined) counter.count += amount
  }

  samples(): MetricSample[] {
    return this.#series.all.map(({ labels, value }) => ({ labels, value: value.count }))
  }
}

export class HistogramVector {
  readonly #series: LabelledSeries<DurationHistogram>

  constructor(boundsSeconds: readonly number[]) {
    this.#series = new LabelledSeries(() => new DurationHistogram(boundsSeconds))
  }

  observe(labels: MetricLabels, ms: number, count = 1): void {
    this.#series.at(labels)?.observe(ms, count)
  }

  samples(): MetricSample[] {
    return this.#series.all.flatMap(({ labels, value }) => value.samples(labels))
  }
}
