// Serves /metrics with upstream's metric names and labels. It reports only the metrics that are meaningful in kabuki.
//
// As upstream, it counts the requests that reach a resource. This includes both HTTP and in-process requests. Label
// values come from the served resources, and new label combinations beyond `seriesMax` are not counted.

import { processPort } from '../../../io/process/index.js'
import { ask, type Cpu, type Flow } from '../../../runtime/actor/index.js'
import {
  CounterVector,
  counterFamily,
  DurationHistogram,
  formatFamilies,
  gaugeFamily,
  histogramFamily,
  type MetricFamily,
  type MetricLabels,
  type MetricSample,
  prometheusContentType
} from '../../../runtime/std/index.js'
import { allGates, buildInfoMetric, gateStateOf, versionOf } from '../../feature-gates/index.js'
import type { RemoteApiServices } from '../aggregation/remote-api-services.js'
import type { AuditLog } from '../audit/audit-log.js'
import type { FlowControl } from '../flowcontrol/flow-control.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import { isLongRunning, type ResourceRequest } from '../request/request-info.js'
import type { HttpReply } from '../request/resource-request-and-response.js'
import type { Resource } from '../resources/catalogue.js'
import type { Storage } from '../storage/storage-dependencies.js'

const seriesMax = 4096
const inflightWindowMs = 1000
const usageTimeoutMs = 1000
const sliBoundsSeconds = [0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60]
const certificateBoundsSeconds = [
  0, 1800, 3600, 7200, 21_600, 43_200, 86_400, 172_800, 345_600, 604_800, 2_592_000, 7_776_000, 15_552_000, 31_104_000
]

/** The components whose state /metrics and the health checks report. */
export interface MonitoringContext extends Storage {
  readonly metrics: Metrics
  readonly flowControl: FlowControl
  readonly remotes: RemoteApiServices
  readonly audit: AuditLog | undefined
  readonly flags: Readonly<Record<string, string>>
  readonly startedMs: number
  /** The server's cores, if work has a price. */
  readonly cpu: Pick<Cpu, 'totalMs'> | undefined
  readonly shutdown: { readonly hasBegun: boolean }
}

/** The metrics of the requests that share one set of labels. */
interface RequestSeries {
  readonly labels: MetricLabels
  readonly codes: Map<number, number>
  readonly durations: DurationHistogram
  /** The durations without the time in admission webhooks. Dry runs share this histogram with other requests. */
  readonly sliDurations: DurationHistogram
  /** The number of open watches, log streams and connections. */
  open: number
  isLongRunning: boolean
}

export class Metrics {
  readonly #requests = new Map<string, RequestSeries>()
  readonly #store = new Map<string, { readonly labels: MetricLabels; readonly durations: DurationHistogram }>()
  readonly #watchEvents = new Map<string, { readonly labels: MetricLabels; count: number }>()
  readonly #checks = new Map<string, { readonly labels: MetricLabels; value: number }>()
  readonly #sli = new Map<string, { readonly labels: MetricLabels; readonly durations: DurationHistogram }>()
  readonly #webhookTimes = new WeakMap<ResourceRequest, { readonly ms: number; readonly untilMs: number }>()
  readonly #terminations = new CounterVector()
  readonly #clientRequests = new CounterVector()
  readonly #certificates = new DurationHistogram(certificateBoundsSeconds)
  readonly #readOnly = new InflightTracker()
  readonly #mutating = new InflightTracker()

  /** Counts a request as in flight (+1) or finished (-1). Read-only and mutating requests are counted separately. */
  trackInflight({ method }: IncomingRequest, change: 1 | -1, nowMs: number): void {
    const tracker = method === 'GET' || method === 'HEAD' ? this.#readOnly : this.#mutating
    tracker.change(change, nowMs)
  }

  /** Records the status code and duration of a completed request. */
  recordRequest(incoming: IncomingRequest, target: ResourceRequest, code: number, ms: number): void {
    const series = this.#seriesOf(incoming, target)
    if (series === undefined) return
    series.codes.set(code, (series.codes.get(code) ?? 0) + 1)
    series.durations.observe(ms)
    series.sliDurations.observe(ms - (this.#webhookTimes.get(target)?.ms ?? 0))
  }

  /** Records that a request waited for an admission webhook. Time in which several calls overlap counts once. */
  recordWebhookTime(target: ResourceRequest, startMs: number, endMs: number): void {
    const { ms, untilMs } = this.#webhookTimes.get(target) ?? { ms: 0, untilMs: startMs }
    this.#webhookTimes.set(target, { ms: ms + endMs - Math.max(startMs, untilMs), untilMs: endMs })
  }

  /** Counts a request that the server ended to protect itself, because it was overloaded or the request timed out. */
  recordTermination(incoming: IncomingRequest, target: ResourceRequest, code: number): void {
    const series = this.#seriesOf(incoming, target)
    if (series === undefined) return
    const { dry_run: _, ...labels } = series.labels
    this.#terminations.add({ ...labels, code: String(code) })
  }

  /** Counts a request that this server sent. `status` is undefined if there was no response. */
  recordClientRequest(method: string, host: string, status: number | undefined): void {
    this.#clientRequests.add({ code: String(status ?? '<error>'), host, method })
  }

  recordClientCertificate(remainingMs: number): void {
    this.#certificates.observe(remainingMs)
  }

  /** Counts a long-running request as started (+1) or ended (-1). */
  trackLongRunning(incoming: IncomingRequest, target: ResourceRequest, change: 1 | -1): void {
    const series = this.#seriesOf(incoming, target)
    if (series === undefined) return
    series.isLongRunning = true
    series.open += change
  }

  recordStoreRequest(operation: string, { groupResource: { group, resource } }: Resource, ms: number): void {
    const key = `${operation}\n${group}\n${resource}`
    let series = this.#store.get(key)
    if (series === undefined) {
      if (this.#store.size >= seriesMax) return
      series = { labels: { operation, group, resource }, durations: new DurationHistogram() }
      this.#store.set(key, series)
    }
    series.durations.observe(ms)
  }

  recordWatchEvents({ kind }: Resource, count: number): void {
    const key = `${kind.group}\n${kind.version}\n${kind.plural}`
    const events = this.#watchEvents.get(key)
    if (events !== undefined) events.count += count
    else if (this.#watchEvents.size < seriesMax) {
      this.#watchEvents.set(key, { labels: { group: kind.group, version: kind.version, resource: kind.plural }, count })
    }
  }

  /** Counts the result of a health check. There are few checks, so these series need no limit. */
  recordHealthCheck(type: string, name: string, isHealthy: boolean): void {
    const status = isHealthy ? 'success' : 'error'
    const key = `${type} ${name} ${status}`
    this.#checks.getOrInsert(key, { labels: { name, status, type }, value: 0 }).value++
  }

  healthCheckSamples = (): MetricSample[] => [...this.#checks.values()]

  #seriesOf({ method, url, contentType }: IncomingRequest, target: ResourceRequest): RequestSeries | undefined {
    const { verb, group, version, resource, subresource, name, namespace } = target
    const isDryRun = url.includes('dryRun=')
    const scope = name !== '' || verb === 'create' ? 'resource' : namespace !== '' ? 'namespace' : 'cluster'
    const verbLabel = isLongRunning(subresource)
      ? 'CONNECT'
      : (verbLabels[verb] ?? (contentType?.includes('apply-patch') ? 'APPLY' : method))
    const key = `${verbLabel}\n${group}\n${version}\n${resource}\n${subresource}\n${scope}\n${isDryRun}`
    const existing = this.#requests.get(key)
    if (existing !== undefined || this.#requests.size >= seriesMax) return existing
    const labels = {
      verb: verbLabel,
      dry_run: isDryRun ? 'All' : '',
      group,
      version,
      resource,
      subresource,
      scope,
      component: 'apiserver'
    }
    const sliDurations = this.#sliDurationsOf(labels)
    const series = {
      labels,
      codes: new Map(),
      durations: new DurationHistogram(),
      sliDurations,
      open: 0,
      isLongRunning: false
    }
    this.#requests.set(key, series)
    return series
  }

  #sliDurationsOf({ dry_run: _, ...labels }: MetricLabels): DurationHistogram {
    const key = Object.values(labels).join('\n')
    const series = this.#sli.getOrInsertComputed(key, () => ({
      labels,
      durations: new DurationHistogram(sliBoundsSeconds)
    }))
    return series.durations
  }

  families(nowMs: number): MetricFamily[] {
    const requests = [...this.#requests.values()]
    const ended = requests.filter(({ codes }) => codes.size > 0)
    const totals = ended.flatMap(({ labels, codes }) =>
      [...codes].map(([code, value]): MetricSample => ({ labels: { ...labels, code: String(code) }, value }))
    )
    const longRunning = requests.filter(({ isLongRunning }) => isLongRunning)
    const inflight: MetricSample[] = [
      { labels: { request_kind: 'mutating' }, value: this.#mutating.recentPeak(nowMs) },
      { labels: { request_kind: 'readOnly' }, value: this.#readOnly.recentPeak(nowMs) }
    ]
    const stored = [...this.#store.values()].flatMap(({ labels, durations }) => durations.samples(labels))
    return [
      counterFamily('apiserver_request_total', 'Requests by what they asked for and the code of their answer.', totals),
      {
        name: 'apiserver_request_duration_seconds',
        type: 'histogram',
        help: 'How long requests took.',
        samples: ended.flatMap(({ labels, durations }) => durations.samples(labels))
      },
      histogramFamily(
        'apiserver_request_sli_duration_seconds',
        'How long requests took, without the time in queues and admission webhooks.',
        [...this.#sli.values()].flatMap(({ labels, durations }) => durations.samples(labels))
      ),
      counterFamily(
        'apiserver_request_terminations_total',
        'Requests that were throttled or timed out.',
        this.#terminations.samples()
      ),
      counterFamily(
        'rest_client_requests_total',
        'Requests to admission webhooks and to this server itself.',
        this.#clientRequests.samples()
      ),
      histogramFamily(
        'apiserver_client_certificate_expiration_seconds',
        'The remaining lifetime of the client certificate of each request.',
        this.#certificates.samples({})
      ),
      gaugeFamily(
        'apiserver_longrunning_requests',
        'Watches, logs and connections that are open.',
        longRunning.map(({ labels: { dry_run: _, ...labels }, open }) => ({ labels, value: open }))
      ),
      gaugeFamily(
        'apiserver_current_inflight_requests',
        'The most requests that were served at once in the last second.',
        inflight
      ),
      counterFamily(
        'apiserver_watch_events_total',
        'Events sent to those who watch.',
        [...this.#watchEvents.values()].map(({ labels, count }) => ({ labels, value: count }))
      ),
      {
        name: 'etcd_request_duration_seconds',
        type: 'histogram',
        help: 'How long the store took to answer.',
        samples: stored
      }
    ]
  }
}

// HEAD counts as GET.
const verbLabels: Partial<Record<ResourceRequest['verb'], string>> = { get: 'GET', list: 'LIST', watch: 'WATCH' }

/** Tracks the number of requests in flight and its peak within a time window. */
class InflightTracker {
  #current = 0
  #peak = 0
  #previousPeak = 0 // The peak of the previous window.
  #windowStartMs = 0

  change(change: 1 | -1, nowMs: number): void {
    this.#advanceWindow(nowMs)
    this.#current += change
    if (this.#current > this.#peak) this.#peak = this.#current
  }

  recentPeak(nowMs: number): number {
    this.#advanceWindow(nowMs)
    return Math.max(this.#peak, this.#previousPeak)
  }

  #advanceWindow(nowMs: number): void {
    const elapsedMs = nowMs - this.#windowStartMs
    if (elapsedMs < inflightWindowMs) return
    this.#previousPeak = elapsedMs < 2 * inflightWindowMs ? this.#peak : this.#current
    this.#peak = this.#current
    this.#windowStartMs = nowMs
  }
}

/** Returns the server's own metrics, without those of the process. */
export function serverMetrics(monitoring: MonitoringContext): MetricFamily[] {
  const { ctx, flowControl, metrics } = monitoring
  return [
    ...metrics.families(ctx.nowMs),
    ...flowControl.metricFamilies(),
    ...(monitoring.cpu === undefined ? [] : [cpuFamily(monitoring.cpu.totalMs / 1000)]),
    featureGateMetrics(monitoring),
    ...objectCountMetrics(monitoring),
    ...auditMetrics(monitoring),
    buildInfoMetric(monitoring.gates),
    ...monitoring.remotes.metricFamilies()
  ]
}

/** Returns the response to a request for /metrics. */
export function* serveMetrics(monitoring: MonitoringContext): Flow<HttpReply> {
  const families = [...serverMetrics(monitoring), ...(yield* processMetrics(monitoring))]
  return { status: 200, contentType: prometheusContentType, body: new TextEncoder().encode(formatFamilies(families)) }
}

function featureGateMetrics({ gates }: MonitoringContext): MetricFamily {
  const samples = allGates.flatMap(name => {
    const { stage = 'removed' } = gateStateOf(name, versionOf(gates)) ?? {}
    const labels = { name, stage: stage === 'stable' ? '' : stage.toUpperCase() }
    return stage === 'removed' ? [] : { labels, value: Number(gates.has(name)) }
  })
  // AllAlpha and AllBeta always report 0. Their effect shows in the values of the individual gates.
  const stages = ['Alpha', 'Beta'].map(stage => ({
    labels: { name: `All${stage}`, stage: stage.toUpperCase() },
    value: 0
  }))
  return gaugeFamily('kubernetes_feature_enabled', 'Whether a feature gate is on.', [...stages, ...samples])
}

function auditMetrics({ audit }: MonitoringContext): MetricFamily[] {
  if (audit === undefined) return []
  const lost = audit.queues.flatMap(queue =>
    queue.lost === 0 ? [] : [{ labels: { plugin: queue.plugin }, value: queue.lost }]
  )
  const written = Math.max(...audit.queues.map(queue => queue.written))
  return [
    counterFamily('apiserver_audit_event_total', 'Events written into the audit log.', [
      { labels: {}, value: written }
    ]),
    counterFamily('apiserver_audit_error_total', 'Events that the audit log has lost.', lost)
  ]
}

function objectCountMetrics({ cache, gates }: MonitoringContext): MetricFamily[] {
  const cachers = [...cache.cachers].map(({ format: { kind }, size }) => ({
    group: kind.group,
    resource: kind.plural,
    size
  }))
  const named = cachers.map(({ group, resource, size }) => ({
    labels: { resource: group === '' ? resource : `${resource}.${group}` },
    value: size
  }))
  const grouped = cachers.map(({ group, resource, size }) => ({ labels: { group, resource }, value: size }))
  return [
    ...(gates.has('1.37')
      ? []
      : [
          gaugeFamily(
            'apiserver_storage_objects',
            'Objects that are stored; deprecated upstream for apiserver_resource_objects.',
            named
          )
        ]),
    gaugeFamily('apiserver_resource_objects', 'Objects that are stored.', grouped)
  ]
}

const cpuFamily = (seconds: number): MetricFamily =>
  counterFamily('process_cpu_seconds_total', 'Processor time that the process used.', [{ labels: {}, value: seconds }])

/**
 * Metrics of the whole process, which contains all the cluster's machines. If work has a price, the server reports its
 * own CPU time instead.
 */
function* processMetrics({ ctx, cpu }: MonitoringContext): Flow<MetricFamily[]> {
  const usage = yield* ask(ctx.port(processPort), usageTimeoutMs, 'usage')
  if (!usage.ok) return []
  const { cpuSeconds, residentBytes, startedSeconds, virtualBytes, openFiles, openFilesMax } = usage.value
  const toSamples = (value: number | undefined): MetricSample[] => (value === undefined ? [] : [{ labels: {}, value }])
  return [
    ...(cpu === undefined ? [cpuFamily(cpuSeconds)] : []),
    gaugeFamily('process_resident_memory_bytes', 'Memory that the process has.', toSamples(residentBytes)),
    gaugeFamily('process_virtual_memory_bytes', 'Addresses that the process has.', toSamples(virtualBytes)),
    gaugeFamily('process_start_time_seconds', 'When the process started, since 1970.', toSamples(startedSeconds)),
    gaugeFamily('process_open_fds', 'Files that are open.', toSamples(openFiles)),
    gaugeFamily('process_max_fds', 'Files that may be open.', toSamples(openFilesMax))
  ]
}
