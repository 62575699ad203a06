// Charts the latencies of requests, by their kind.
//
// A sample favours short requests, because both their messages are more likely to be in it. So percentiles come only
// from buckets that have every response with its request.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { actorNameOf, formatDurationUs } from '../../../../observability/history/story/index.js'
import type { GapRecord, MessageRecord } from '../../../../runtime/trace/index.js'
import { formatRecordedCount } from '../formatting.js'
import { httpRequestIdOf } from '../messages/parse-api-request.js'
import { type Chart, perBucket, type TimeBuckets } from './chart.js'

/** The contents of messages are not recorded while the dashboard is closed, or if there are too many. */
const unrecordedTitle = 'API requests without recorded contents'
const unrecordedNote = '; counted as neither reads nor writes'
const apiTitles = ['API writes', 'API reads']
/** The titles of the charts in their order, by the actor that responds. */
const titlesByActor: ReadonlyMap<string, readonly string[]> = new Map([
  ['apiserver', [...apiTitles, unrecordedTitle]],
  ['store', ['Store transactions', 'Store reads']],
  ['store:disk', ['Disk']]
])

interface Bucket {
  readonly durationsUs: number[]
  isGap: boolean
}

/** `gaps` are those that overlap the range. */
export function latencyCharts(
  history: ClusterHistory,
  messages: readonly MessageRecord[],
  gaps: readonly GapRecord[],
  buckets: TimeBuckets
): Chart[] {
  const inGaps = new Set(gaps.flatMap(gap => [...buckets.overlaps(gap.sinceUs, gap.atUs)].map(({ bucket }) => bucket)))
  const newBuckets = (): Bucket[] => perBucket(bucket => ({ durationsUs: [], isGap: inGaps.has(bucket) }))
  const byTitle = new Map([...titlesByActor.values()].flat().map(title => [title, newBuckets()]))
  const bucketOf = (title: string, index: number): Bucket => byTitle.get(title)?.[index] as Bucket
  const markGap = (titles: readonly string[], index: number): void => {
    for (const title of titles) bucketOf(title, index).isGap = true
  }
  const findHttpRequest = indexHttpRequests(history, buckets.toUs)
  for (const message of messages) {
    const index = isResponse(message) ? buckets.bucketOf(message.atUs) : -1
    if (index === -1) continue
    const request = message.kind === 'answer' ? history.message(message.cause) : findHttpRequest(message)
    if (request === undefined) markGap(titlesByActor.get(actorNameOf(message.from)) ?? [], index)
    if (request?.to !== message.from || request.from !== message.to) continue
    const title = titleOf(request)
    if (title === undefined) continue
    if (title === unrecordedTitle) markGap(apiTitles, index)
    bucketOf(title, index).durationsUs.push(history.time.latencyUs(request.sentUs, message.atUs))
  }
  // A missing chart would say that there were no such requests.
  const hasApi = history.actorsAt(buckets.toUs).some(({ actor }) => actor === 'apiserver')
  const isShown = (title: string, { durationsUs, isGap }: Bucket): boolean =>
    durationsUs.length > 0 || (isGap && hasApi && apiTitles.includes(title))
  return [...byTitle]
    .filter(([title, all]) => all.some(bucket => isShown(title, bucket)))
    .map(([title, all]) => latencyChart(title, all, buckets.bucketUs))
}

/** A response that is streamed, like that of a watch, has no `respond`. */
const isResponse = ({ kind, type, isLost }: MessageRecord): boolean =>
  isLost !== true && (kind === 'answer' || (kind === 'tell' && type === 'respond'))

/** Returns a function that finds the HTTPS request of a response. A server that restarts uses its IDs again. */
function indexHttpRequests(history: ClusterHistory, untilUs: number) {
  const requests = history.streamMessages(untilUs).filter(({ type }) => type === 'httpRequest')
  const byId = Map.groupBy(requests, request => `${request.to} ${httpRequestIdOf(request)}`)
  return (response: MessageRecord): MessageRecord | undefined => {
    const id = httpRequestIdOf(response)
    if (id === undefined) return undefined
    return byId.get(`${response.from} ${id}`)?.findLast(({ atUs }) => atUs <= response.atUs)
  }
}

/** Returns undefined for internal requests that are not charted. */
function titleOf({ to, type, text }: MessageRecord): string | undefined {
  const actor = actorNameOf(to)
  if (actor === 'apiserver' && (type === 'request' || type === 'httpRequest')) {
    if (text === '') return unrecordedTitle
    return text.startsWith('GET ') ? 'API reads' : 'API writes'
  }
  if (actor === 'store' && type === 'txn') return 'Store transactions'
  if (actor === 'store' && (type === 'range' || type === 'revision')) return 'Store reads'
  return actor === 'store:disk' && type !== 'readSegment' ? 'Disk' : undefined
}

function latencyChart(title: string, buckets: readonly Bucket[], bucketUs: number): Chart {
  for (const { durationsUs } of buckets) durationsUs.sort((a, b) => a - b)
  const quantiles = (fraction: number, isGap: boolean): (number | undefined)[] =>
    buckets.map(bucket => (bucket.isGap === isGap ? quantile(bucket.durationsUs, fraction) : undefined))
  const lines = [
    { name: 'p99', values: quantiles(0.99, false) },
    { name: 'median', values: quantiles(0.5, false) }
  ]
  const summary = summarize(buckets, bucketUs) + (title === unrecordedTitle ? unrecordedNote : '')
  const isGap = buckets.map(bucket => bucket.isGap)
  const gaps = isGap.includes(true)
    ? { isGap, line: { name: 'slowest recorded', values: quantiles(1, true) } }
    : undefined
  return { title, unit: 'time', lines, gaps, summary }
}

function summarize(buckets: readonly Bucket[], bucketUs: number): string {
  const complete = buckets.filter(({ isGap }) => !isGap)
  const durationsUs = complete.flatMap(bucket => bucket.durationsUs).sort((a, b) => a - b)
  if (complete.length === buckets.length) return describeDurations(durationsUs)
  const gapText = `not fully recorded for ${formatDurationUs((buckets.length - complete.length) * bucketUs)}`
  return complete.length === 0 ? gapText : `${gapText}; outside the gaps, ${describeDurations(durationsUs)}`
}

function describeDurations(sortedUs: readonly number[]): string {
  if (sortedUs.length === 0) return 'no responses'
  const [median, p99] = [0.5, 0.99].map(fraction => formatDurationUs(quantile(sortedUs, fraction) ?? 0))
  return `${formatRecordedCount(sortedUs.length, 'response', true)}: median ${median}, p99 ${p99}`
}

const quantile = (sorted: readonly number[], fraction: number): number | undefined =>
  sorted[Math.ceil(sorted.length * fraction) - 1]
