// Serves /metrics with upstream's metric names and labels. It reports only the metrics that are meaningful in kabuki.
//
// As upstream, it counts the requests that reach a resource. This includes both HTTP and in-process requests. Label
// values come from the served resources, and new label combinations beyond `seriesMax` are not counted.

import { processPort } from '../../../io/process/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { Durations, expositionType, type Family, formatFamilies, type Labels, type Sample } from '../../../runtime/std/index.js'
import { allGates, stateOf, versionOf } from '../../gates/index.js'
import type { AuditLog } from '../audit/audit-log.js'
import { serverVersion } from '../context/server-version.js'
import type { FlowControl } from '../flowcontrol/flow-control.js'
import type { Reply } from '../request/call.js'
import type { Incoming } from '../request/incoming.js'
import { isLongRunning, type ResourceRequest } from '../request/request-info.js'
import type { Resource } from '../resources/catalogue.js'
import type { Storage } from '../storage/storage.js'

const seriesMax = 4096
const inflightWindowMs = 1000
const usageTimeoutMs = 1000

/** The components whose state /metrics and the health checks report. */
export interface Monitoring extends Storage {
  readonly metrics: Metrics
  readonly flowControl: FlowControl
  readonly audit: AuditLog | undefined
  readonly flags: Readonly<Record<string, string>>
  readonly startedMs: number
}

/** The metrics of the requests that share one set of labels. */
interface Series {
  readonly labels: Labels
  readonly codes: Map<number, number>
  readonly durations: Durations
  /** The number of open watches, log streams and connections. */
  open: number
  isLong: boolean
}

export class Metrics {
  readonly #requests = new Map<string, Series>()
  readonly #store = new Map<string, { readonly labels: Labels; readonly durations: Durations }>()
  readonly #watchEvents = new Map<string, { readonly labels: Labels; count: number }>()
  readonly #checks = new Map<string, { readonly labels: Labels; value: number }>()
  readonly #readOnly = new Inflight()
  readonly #mutating = new Inflight()

  /** Counts a request as in flight (+1) or finished (-1). Read-only and mutating requests are counted separately. */
  inflight({ method }: Incoming, change: 1 | -1, nowMs: number): void {
    const of = method === 'GET' || method === 'HEAD' ? this.#readOnly : this.#mutating
    of.change(change, nowMs)
  }

  /** Records the status code and duration of a completed request. */
  request(incoming: Incoming, target: ResourceRequest, code: number, ms: number): void {
    const series = this.#seriesOf(incoming, target)
    if (series === undefined) return
    series.codes.set(code, (series.codes.get(code) ?? 0) + 1)
    series.durations.observe(ms)
  }

  /** Counts a long-running request as started (+1) or ended (-1). */
  long(incoming: Incoming, target: ResourceRequest, change: 1 | -1): void {
    const series = this.#seriesOf(incoming, target)
    if (series === undefined) return
    series.isLong = true
    series.open += change
  }

  stored(operation: string, { groupResource: { group, resource } }: Resource, ms: number): void {
    const key = `${operation}\n${group}\n${resource}`
    let series = this.#store.get(key)
    if (series === undefined) {
      if (this.#store.size >= seriesMax) return
      series = { labels: { operation, group, resource }, durations: new Durations() }
      this.#store.set(key, series)
    }
    series.durations.observe(ms)
  }

  watchEvents({ kind }: Resource, count: number): void {
    const key = `${kind.group}\n${kind.version}\n${kind.plural}`
    const events = this.#watchEvents.get(key)
    if (events !== undefined) events.count += count
    else if (this.#watchEvents.size < seriesMax) {
      this.#watchEvents.set(key, { labels: { group: kind.group, version: kind.version, resource: kind.plural }, count })
    }
  }

  /** Counts the result of a health check. There are few checks, so these series need no limit. */
  checked(type: string, name: string, isWell: boolean): void {
    const status = isWell ? 'success' : 'error'
    const key = `${type} ${name} ${status}`
    const known = this.#checks.get(key)
    if (known === undefined) this.#checks.set(key, { labels: { name, status, type }, value: 1 })
    else known.value++
  }

  checks = (): Sample[] => [...this.#checks.values()]

  #seriesOf({ method, url, contentType }: Incoming, target: ResourceRequest): Series | undefined {
    const { verb, group, version, resource, subresource, name, namespace } = target
    const isDryRun = url.includes('dryRun=')
    const scope = name !== '' || verb === 'create' ? 'resource' : namespace !== '' ? 'namespace' : 'cluster'
    const said = isLongRunning(subresource) ? 'CONNECT' : (reported[verb] ?? (contentType?.includes('apply-patch') ? 'APPLY' : method))
    const key = `${said}\n${group}\n${version}\n${resource}\n${subresource}\n${scope}\n${isDryRun}`
    const known = this.#requests.get(key)
    if (known !== undefined || this.#requests.size >= seriesMax) return known
    const labels = { verb: said, dry_run: isDryRun ? 'All' : '', group, version, resource, subresource, scope, component: 'apiserver' }
    const series = { labels, codes: new Map(), durations: new Durations(), open: 0, isLong: false }
    this.#requests.set(key, series)
    return series
  }

  families(nowMs: number): Family[] {
    const requests = [...this.#requests.values()]
    const ended = requests.filter(({ codes }) => codes.size > 0)
    const totals = ended.flatMap(({ labels, codes }) =>
      [...codes].map(([code, value]): Sample => ({ labels: { ...labels, code: String(code) }, value }))
    )
    const long = requests.filter(({ isLong }) => isLong)
    const inflight: Sample[] = [
      { labels: { request_kind: 'mutating' }, value: this.#mutating.most(nowMs) },
      { labels: { request_kind: 'readOnly' }, value: this.#readOnly.most(nowMs) }
    ]
    const stored = [...this.#store.values()].flatMap(({ labels, durations }) => durations.samples(labels))
    return [
      counter('apiserver_request_total', 'Requests by what they asked for and the code of their answer.', totals),
      {
        name: 'apiserver_request_duration_seconds',
        type: 'histogram',
        help: 'How long requests took.',
        samples: ended.flatMap(({ labels, durations }) => durations.samples(labels))
      },
      gauge(
        'apiserver_longrunning_requests',
        'Watches, logs and connections that are open.',
        long.map(({ labels: { dry_run: _, ...labels }, open }) => ({ labels, value: open }))
      ),
      gauge('apiserver_current_inflight_requests', 'The most requests that were served at once in the last second.', inflight),
      counter(
        'apiserver_watch_events_total',
        'Events sent to those who watch.',
        [...this.#watchEvents.values()].map(({ labels, count }) => ({ labels, value: count }))
      ),
      { name: 'etcd_request_duration_seconds', type: 'histogram', help: 'How long the store took to answer.', samples: stored }
    ]
  }
}

const reported: Partial<Record<ResourceRequest['verb'], string>> = { get: 'GET', list: 'LIST', watch: 'WATCH' } // HEAD counts as GET.

/** Tracks the number of requests in flight and its peak within a time window. */
class Inflight {
  #now = 0
  #most = 0
  #before = 0 // The peak of the previous window.
  #sinceMs = 0

  change(change: 1 | -1, nowMs: number): void {
    this.#turn(nowMs)
    this.#now += change
    if (this.#now > this.#most) this.#most = this.#now
  }

  most(nowMs: number): number {
    this.#turn(nowMs)
    return Math.max(this.#most, this.#before)
  }

  #turn(nowMs: number): void {
    const passedMs = nowMs - this.#sinceMs
    if (passedMs < inflightWindowMs) return
    this.#before = passedMs < 2 * inflightWindowMs ? this.#most : this.#now
    this.#most = this.#now
    this.#sinceMs = nowMs
  }
}

const counter = (name: string, help: string, samples: readonly Sample[]): Family => ({ name, type: 'counter', help, samples })
const gauge = (name: string, help: string, samples: readonly Sample[]): Family => ({ name, type: 'gauge', help, samples })

/** Returns the response to a request for /metrics. */
export function* answerMetrics(monitoring: Monitoring): Flow<Reply> {
  const { ctx, flowControl, metrics } = monitoring
  const families = [
    ...metrics.families(ctx.nowMs),
    ...flowControl.families(),
    featuresOf(monitoring),
    ...objectsOf(monitoring),
    ...auditOf(monitoring),
    buildInfo(serverVersion(monitoring.gates)),
    ...(yield* processOf(monitoring))
  ]
  return { status: 200, contentType: expositionType, body: new TextEncoder().encode(formatFamilies(families)) }
}

function featuresOf({ gates }: Monitoring): Family {
  const samples = allGates.flatMap(name => {
    const { stage = 'removed' } = stateOf(name, versionOf(gates)) ?? {}
    const labels = { name, stage: stage === 'stable' ? '' : stage.toUpperCase() }
    return stage === 'removed' ? [] : { labels, value: Number(gates.has(name)) }
  })
  // AllAlpha and AllBeta always report 0. Their effect shows in the values of the individual gates.
  const stages = ['Alpha', 'Beta'].map(stage => ({ labels: { name: `All${stage}`, stage: stage.toUpperCase() }, value: 0 }))
  return gauge('kubernetes_feature_enabled', 'Whether a feature gate is on.', [...stages, ...samples])
}

function auditOf({ audit }: Monitoring): Family[] {
  if (audit === undefined) return []
  const lost = audit.queues.flatMap(queue => (queue.lost === 0 ? [] : [{ labels: { plugin: queue.plugin }, value: queue.lost }]))
  const written = Math.max(...audit.queues.map(queue => queue.written))
  return [
    counter('apiserver_audit_event_total', 'Events written into the audit log.', [{ labels: {}, value: written }]),
    counter('apiserver_audit_error_total', 'Events that the audit log has lost.', lost)
  ]
}

function objectsOf({ cache, gates }: Monitoring): Family[] {
  const cachers = [...cache.cachers].map(({ format: { kind }, size }) => ({ group: kind.group, resource: kind.plural, size }))
  const named = cachers.map(({ group, resource, size }) => ({
    labels: { resource: group === '' ? resource : `${resource}.${group}` },
    value: size
  }))
  const grouped = cachers.map(({ group, resource, size }) => ({ labels: { group, resource }, value: size }))
  return [
    ...(gates.has('1.37')
      ? []
      : [gauge('apiserver_storage_objects', 'Objects that are stored; deprecated upstream for apiserver_resource_objects.', named)]),
    gauge('apiserver_resource_objects', 'Objects that are stored.', grouped)
  ]
}

const buildInfo = (version: ReturnType<typeof serverVersion>): Family =>
  gauge('kubernetes_build_info', 'The version that is served; always 1.', [
    {
      labels: {
        build_date: version.buildDate,
        compiler: version.compiler,
        git_commit: version.gitCommit,
        git_tree_state: version.gitTreeState,
        git_version: version.gitVersion,
        go_version: version.goVersion,
        major: version.major,
        minor: version.minor,
        platform: version.platform
      },
      value: 1
    }
  ])

/** Metrics of the whole process, which contains all the cluster's machines. */
function* processOf({ ctx }: Monitoring): Flow<Family[]> {
  const asked = yield* ask(ctx.port(processPort), usageTimeoutMs, 'usage')
  if (!asked.ok) return []
  const { cpuSeconds, residentBytes, startedSeconds, virtualBytes, openFiles, openFilesMax } = asked.value
  const one = (value: number | undefined): Sample[] => (value === undefined ? [] : [{ labels: {}, value }])
  return [
    counter('process_cpu_seconds_total', 'Processor time that the process used.', one(cpuSeconds)),
    gauge('process_resident_memory_bytes', 'Memory that the process has.', one(residentBytes)),
    gauge('process_virtual_memory_bytes', 'Addresses that the process has.', one(virtualBytes)),
    gauge('process_start_time_seconds', 'When the process started, since 1970.', one(startedSeconds)),
    gauge('process_open_fds', 'Files that are open.', one(openFiles)),
    gauge('process_max_fds', 'Files that may be open.', one(openFilesMax))
  ]
}
