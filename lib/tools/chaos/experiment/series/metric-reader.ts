// Turns the scrapes of a run into the values of one series. It sums over the components and samples that its query
// selects, as `sum` does in Prometheus.
//
// A counter gives its increase in a second, and a histogram the mean or a quantile of what it has observed since the
// last scrape. Each incarnation counts from 0, so a restart makes no value negative.

import { formatSuggestions } from '../../../../faults/index.js'
import type { ActorScrape } from '../../../../runtime/actor/index.js'
import { getOwn, type MetricFamily, type MetricSample, matchesGlob } from '../../../../runtime/std/index.js'
import type { MetricQuery } from '../experiment.js'

/** `value` is the unit of a gauge, which its name gives. */
export type SeriesUnit = 'count' | 'value' | 'perSecond' | 'seconds'

/** The sums of the selected samples. A histogram has `_sum`, `_count` and the bound of each bucket as its keys. */
type Totals = Map<string, number>

interface Baseline {
  readonly incarnation: number
  readonly atMs: number
  readonly totals: Totals
}

const units = { counter: 'perSecond', gauge: 'value', histogram: 'seconds' } as const

const addTo = (totals: Totals, key: string, value: number): void => void totals.set(key, (totals.get(key) ?? 0) + value)

/** The controllers are part of their manager, as upstream. */
function namesOf({ address, actor }: ActorScrape): string[] {
  const [machine = '', name = ''] = address.split('/')
  const role = actor === 'controller' ? 'controller-manager' : actor
  return [role, name, address, `${machine}/${role}`]
}

export class MetricReader {
  /** The names to scrape. The sum and the count of a histogram belong to its family. */
  readonly familyNames: readonly string[]
  readonly #query: MetricQuery
  #type: MetricFamily['type'] | undefined
  #lastScrapeMs: number | undefined
  readonly #baselines = new Map<string, Baseline>()
  /** The components that have missed a scrape without having a baseline. Their counts have an unknown age. */
  readonly #unread = new Set<string>()
  readonly #seenParts = new Set<string>()
  readonly #seenMetrics = new Set<string>()
  readonly #seenLabels = new Map<string, Set<string>>()
  #hasMatched = false

  constructor(query: MetricQuery) {
    this.#query = query
    this.familyNames = [query.metric, query.metric.replace(/_(sum|count)$/, '')]
  }

  get unit(): SeriesUnit | undefined {
    return this.#type && units[this.#type]
  }

  /** Returns null if no selected component has the metric now. */
  read(scrapes: readonly ActorScrape[], atMs: number): number | null {
    const sums: Totals = new Map()
    let hasValue = false
    for (const scrape of scrapes.filter(each => this.#isSelected(each))) {
      const totals = this.#readComponent(scrape, atMs)
      hasValue ||= totals !== undefined
      for (const [key, value] of totals ?? []) addTo(sums, key, value)
    }
    this.#lastScrapeMs = atMs
    if (!hasValue) return null
    if (this.#type !== 'histogram') return sums.get('') ?? 0
    const count = sums.get('_count') ?? 0
    if (count === 0) return null
    const { quantile } = this.#query
    return quantile === undefined ? (sums.get('_sum') ?? 0) / count : quantileOfBuckets(sums, quantile * count)
  }

  /** Makes the next scrape a baseline only, because the time until then is not comparable. */
  restart(): void {
    this.#baselines.clear()
    this.#lastScrapeMs = undefined
  }

  /** Says why the values mean nothing, if the query names something that no component had. */
  findMistake(): string | undefined {
    const { metric, parts, labels, quantile } = this.#query
    if (parts !== '' && !this.#seenParts.has(parts))
      return `no component ${parts} had metrics: ${formatSuggestions(parts, [...this.#seenParts].sort())}`
    if (this.#type === undefined)
      return `no ${parts || 'component'} had the metric ${metric}: ${formatSuggestions(metric, [...this.#seenMetrics].sort())}`
    if (quantile !== undefined && this.#type !== 'histogram') return `${metric} is no histogram: remove \`quantile\``
    if (this.#hasMatched) return undefined
    const known = [...this.#seenLabels.keys()].sort()
    const [unknown] = labels.find(([name]) => !known.includes(name)) ?? []
    if (unknown === undefined || known.length === 0) return undefined
    return `${metric} has no label ${unknown}: its labels are ${known.join(', ')}`
  }

  /** Says which label has never matched. That can be a typo, or a result such as that no request was rejected. */
  findUnmatched(): string | undefined {
    const { metric, labels } = this.#query
    if (this.#hasMatched || labels.length === 0) return undefined
    for (const [name, patterns] of labels) {
      const values = [...(this.#seenLabels.get(name) ?? [])].sort()
      if (values.some(value => matchesAny(patterns, value))) continue
      const [first = ''] = patterns
      const hint = values.length === 0 || /^\d/.test(first) ? '' : `: ${suggestValues(first, values)}`
      return `no sample of ${metric} had ${name}=${patterns.join('|')}${hint}`
    }
    return `no sample of ${metric} had all of these labels`
  }

  #isSelected(scrape: ActorScrape): boolean {
    const names = namesOf(scrape)
    if (scrape.reading !== undefined) for (const name of names) this.#seenParts.add(name)
    return this.#query.parts === '' || names.includes(this.#query.parts)
  }

  /** Returns the values of a gauge, and otherwise the increases in a second. */
  #readComponent({ address, reading }: ActorScrape, atMs: number): Totals | undefined {
    if (reading === undefined) {
      if (!this.#baselines.has(address)) this.#unread.add(address)
      return undefined
    }
    const samples = this.#findSamples(reading.families)
    if (samples === undefined) return undefined
    const totals = this.#sum(samples)
    if (this.#type === 'gauge') return samples.length === 0 ? undefined : totals
    const baseline = this.#baselineOf(address, reading.incarnation)
    this.#baselines.set(address, { incarnation: reading.incarnation, atMs, totals })
    this.#unread.delete(address)
    if (baseline === undefined) return undefined
    // A sum falls if a component drops samples, as when a flood reuses an ID. The increase is then unknown.
    if (baseline.totals.entries().some(([key, total]) => (totals.get(key) ?? 0) < total)) return undefined
    const seconds = (atMs - baseline.atMs) / 1000
    return new Map([...totals].map(([key, total]) => [key, (total - (baseline.totals.get(key) ?? 0)) / seconds]))
  }

  #baselineOf(address: string, incarnation: number): Baseline | undefined {
    const known = this.#baselines.get(address)
    if (known?.incarnation === incarnation) return known
    if (this.#lastScrapeMs === undefined || this.#unread.has(address)) return undefined
    return { incarnation, atMs: this.#lastScrapeMs, totals: new Map() }
  }

  #findSamples(families: readonly MetricFamily[]): readonly MetricSample[] | undefined {
    const { metric } = this.#query
    for (const { name, type, samples } of families) {
      this.#seenMetrics.add(name)
      if (name === metric) {
        this.#type = type
        return samples
      }
      if (type !== 'histogram' || !this.familyNames.includes(name)) continue
      this.#type = 'counter'
      return samples.filter(({ suffix }) => `${name}${suffix}` === metric)
    }
    return undefined
  }

  #sum(samples: readonly MetricSample[]): Totals {
    const totals: Totals = new Map()
    for (const { suffix = '', labels, value } of samples) {
      if (!this.#hasMatched && suffix !== '_bucket') this.#rememberLabels(labels)
      if (!this.#query.labels.every(([name, patterns]) => matchesAny(patterns, getOwn(labels, name)))) continue
      this.#hasMatched = true
      addTo(totals, this.#type === 'histogram' ? (labels.le ?? suffix) : '', value)
    }
    return totals
  }

  #rememberLabels(labels: MetricSample['labels']): void {
    for (const [name, value] of Object.entries(labels))
      this.#seenLabels.getOrInsertComputed(name, () => new Set()).add(value)
  }
}

const matchesAny = (patterns: readonly string[], value: string | undefined): boolean =>
  value !== undefined && patterns.some(pattern => matchesGlob(pattern, value))

function suggestValues(pattern: string, values: readonly string[]): string {
  const otherCase = values.find(value => value.toLowerCase() === pattern.toLowerCase())
  return formatSuggestions(pattern, otherCase === undefined ? values : [otherCase])
}

/** Interpolates within a bucket, and gives at most the highest bound, as `histogram_quantile` does. */
function quantileOfBuckets(totals: Totals, rank: number): number {
  const buckets = [...totals].map(([key, count]) => ({ bound: Number(key), count }))
  let below = { bound: 0, count: 0 }
  for (const bucket of buckets.filter(({ bound }) => Number.isFinite(bound)).sort((a, b) => a.bound - b.bound)) {
    if (bucket.count >= rank)
      return below.bound + ((bucket.bound - below.bound) * (rank - below.count)) / (bucket.count - below.count)
    below = bucket
  }
  return below.bound
}
