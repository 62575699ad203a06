// Fetches an autoscaler's metrics from metrics.k8s.io, custom.metrics.k8s.io and external.metrics.k8s.io, and proposes
// a replica count for each.
//
// If a metric cannot be evaluated, a `Fault` with upstream's message is thrown.

import type { Flow } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { type ApiClient, type ApiError, queryText } from '../../client/index.js'
import type { Gates } from '../../gates/index.js'
import type { HorizontalPodAutoscaler, MetricAmount, MetricName, MetricSpec, MetricStatus, Pod, ScaleTarget } from '../../kinds/index.js'
import {
  errors,
  formatQuantity,
  formatSelector,
  fromMilli,
  milliValue,
  parseTime,
  quantity,
  selectorInGo,
  selectorOf
} from '../../object/index.js'
import { externalName } from './metric-words.js'
import {
  Fault,
  type Proposal,
  replicasByAmount,
  replicasByPart,
  replicasByShare,
  replicasByTotal,
  requestsOf,
  type Samples,
  type Tolerance
} from './usage.js'

export interface Target {
  readonly autoscaler: HorizontalPodAutoscaler
  readonly selector: string
  readonly pods: readonly Pod[]
  readonly replicas: number // The desired replica count, from the scale's spec.
  readonly observed: number // The actual replica count, from the scale's status.
  readonly tolerance: Tolerance
  readonly nowMs: number
  readonly gates?: Gates
}

export interface Answer {
  readonly replicas: number
  readonly name: string // The metric's name as it appears in events.
  readonly status: MetricStatus
}

export function* askMetric(client: ApiClient, target: Target, spec: MetricSpec): Flow<Answer> {
  switch (spec.type) {
    case 'Resource':
      return yield* askResource(client, target, spec, spec.resource, undefined)
    case 'ContainerResource':
      return yield* askResource(client, target, spec, spec.containerResource, spec.containerResource?.container)
    case 'Pods':
      return yield* askPods(client, target, spec)
    case 'Object':
      return yield* askObject(client, target, spec)
    case 'External':
      return yield* askExternal(client, target, spec)
    default:
      throw new Fault(`unknown metric source type "${spec.type}"`)
  }
}

const shown = (milli: number): string => formatQuantity(fromMilli(milli))
const namespaceOf = ({ autoscaler }: Target): string => autoscaler.metadata.namespace ?? ''

// Resource metrics ---------------------------------------------------------------------------------

interface PodMetrics {
  readonly metadata: { readonly name: string }
  readonly timestamp?: string
  readonly window?: string
  readonly containers?: readonly { readonly name: string; readonly usage: Readonly<Record<string, string>> }[]
}

function* askResource(
  client: ApiClient,
  target: Target,
  { type }: MetricSpec,
  metric: { readonly name: string; readonly target: MetricAmount } | undefined,
  container: string | undefined
): Flow<Answer> {
  const { name = '', target: wanted = {} } = metric ?? {}
  const byValue = wanted.averageValue !== undefined
  let proposal: Proposal
  try {
    const samples = yield* resourceSamples(client, target, name, container)
    const question = { ...target, current: target.replicas, samples, isCpu: name === 'cpu' }
    if (wanted.averageValue !== undefined) proposal = replicasByAmount(question, milliValue(quantity(wanted.averageValue)))
    else proposal = replicasByShare(question, wanted.averageUtilization ?? 0, () => requestsOf(target.pods, name, container, target.gates))
  } catch (error) {
    if (!(error instanceof Fault)) throw error
    throw new Fault(`failed to get ${name} ${byValue ? 'usage' : 'utilization'}: ${error.message}`)
  }
  // Memory is formatted with binary suffixes, as in the metrics API.
  const averageValue = formatQuantity(fromMilli(proposal.milli, name === 'memory' ? 'BinarySI' : 'DecimalSI'))
  const current = { averageValue, ...(proposal.percent === undefined ? {} : { averageUtilization: proposal.percent }) }
  const what = container === undefined ? 'resource' : 'container resource'
  return {
    replicas: proposal.replicas,
    name: byValue ? `${name} resource` : `${name} ${what} utilization (percentage of request)`,
    status: container === undefined ? { type, resource: { name, current } } : { type, containerResource: { name, container, current } }
  }
}

function* resourceSamples(client: ApiClient, target: Target, resource: string, container: string | undefined): Flow<Samples> {
  const path = `/apis/metrics.k8s.io/v1beta1/namespaces/${namespaceOf(target)}/pods${queryText({ labelSelector: target.selector })}`
  const found = yield* client.call<{ items?: readonly PodMetrics[] }>('GET', path)
  const unable = `unable to get metrics for resource ${resource}`
  if (!found.ok)
    throw new Fault(`${unable}: unable to fetch metrics from resource metrics API: ${told(found.error, 'pods.metrics.k8s.io')}`)
  const { items = [] } = found.value
  if (items.length === 0) throw new Fault(`${unable}: no metrics returned from resource metrics API`)
  const samples = new Map<string, { milli: number; atMs: number; windowMs: number }>()
  for (const { metadata, timestamp = '', window = '', containers = [] } of items) {
    const amounts = containers
      .filter(({ name }) => container === undefined || name === container)
      .map(({ usage }) => getOwn(usage, resource))
    if (amounts.length === 0 || amounts.includes(undefined)) continue
    const milli = amounts.reduce((total, amount) => total + milliValue(quantity(amount as string)), 0)
    samples.set(metadata.name, { milli, atMs: parseTime(timestamp) ?? target.nowMs, windowMs: secondsOf(window) * 1000 })
  }
  return samples
}

/** Parses a duration such as `30s` or `1m0s`. */
function secondsOf(duration: string): number {
  const { minutes = '0', seconds = '0' } = /^(?:(?<minutes>\d+)m)?(?:(?<seconds>[\d.]+)s)?$/.exec(duration)?.groups ?? {}
  return Number(minutes) * 60 + Number(seconds)
}

// Custom and external metrics ----------------------------------------------------------------------

interface ApiGroup {
  readonly versions?: readonly { readonly version: string }[]
}

interface MetricValues {
  readonly items?: readonly {
    readonly describedObject?: { readonly name: string }
    readonly timestamp?: string
    readonly value: string
    readonly windowSeconds?: number
  }[]
}

const windowSeconds = 60 // Default for a custom metric that gives no window.
const customGroup = 'custom.metrics.k8s.io'
const customVersions = ['v1beta2', 'v1beta1'] // A metrics adapter may serve either version.

/** Fetches a metric from the custom metrics API. `path` is relative to the namespace. */
function* askCustom(client: ApiClient, target: Target, path: string, { name, selector }: MetricName, ofPods = false): Flow<MetricValues> {
  const unable = 'unable to fetch metrics from custom metrics API'
  const group = yield* client.call<ApiGroup>('GET', `/apis/${customGroup}`)
  const versions = group.ok ? (group.value.versions ?? []) : []
  const version = customVersions.find(one => versions.some(served => served.version === one))
  if (version === undefined) throw new Fault(`${unable}: no custom metrics API (${customGroup}) registered`)
  const query = queryText({
    labelSelector: ofPods ? target.selector : undefined,
    metricLabelSelector: selector === undefined ? undefined : formatSelector(selectorOf(selector))
  })
  const whole = `/apis/${customGroup}/${version}/namespaces/${namespaceOf(target)}/${path}/${encodeURIComponent(name)}${query}`
  const found = yield* client.call<MetricValues>('GET', whole)
  if (!found.ok) throw new Fault(`${unable}: ${told(found.error, `${path.split('/')[0]}.${customGroup}`)}`)
  return found.value
}

function* askPods(client: ApiClient, target: Target, { type, pods: metric }: MetricSpec): Flow<Answer> {
  const { name = '' } = metric?.metric ?? {}
  const { items = [] } = yield* prefixed(
    `unable to get metric ${name}`,
    askCustom(client, target, 'pods/*', metric?.metric ?? { name }, true)
  )
  if (items.length === 0) throw new Fault(`unable to get metric ${name}: no metrics returned from custom metrics API`)
  const samples: Samples = new Map(
    items.map(({ describedObject, value, timestamp = '', windowSeconds: seconds = windowSeconds }) => [
      describedObject?.name ?? '',
      { milli: milliValue(quantity(value)), atMs: parseTime(timestamp) ?? target.nowMs, windowMs: seconds * 1000 }
    ])
  )
  const wanted = milliValue(quantity(metric?.target.averageValue ?? '0'))
  const { replicas, milli } = replicasByAmount({ ...target, current: target.replicas, samples }, wanted)
  const status = { metric: metric?.metric ?? { name }, current: { averageValue: shown(milli) } }
  return { replicas, name: `pods metric ${name}`, status: { type, pods: status } }
}

function* askObject(client: ApiClient, target: Target, { type, object: source }: MetricSpec): Flow<Answer> {
  if (source === undefined) throw new Fault('invalid object metric source: neither a value target nor an average value target was set')
  const { describedObject, metric } = source
  // Before 1.37, upstream's message puts the error where the object's name should be.
  const where = target.gates?.has('AutoscalerMessagesReworded')
    ? `unable to get metric ${metric.name} on ${describedObject.kind} ${namespaceOf(target)}/${describedObject.name}: `
    : `unable to get metric ${metric.name}: ${describedObject.kind} on ${namespaceOf(target)} ${describedObject.name}/`
  const { items = [] } = yield* prefixed(where, askCustom(client, target, pathOf(describedObject), metric), '')
  const [value] = items
  if (value === undefined || items.length > 1) {
    const many = `the custom metrics API server returned ${items.length} results when we asked for exactly one`
    throw new Fault(`${where}unable to fetch metrics from custom metrics API: ${many}`)
  }
  const { proposal, current } = byTarget(target, milliValue(quantity(value.value)), source.target)
  const status = { describedObject, metric, current }
  const name = source.target.averageValue === undefined ? `${describedObject.kind} metric ${metric.name}` : externalName(metric)
  return { replicas: proposal.replicas, name, status: { type, object: status } }
}

/** The path of an object's metrics, relative to its namespace. */
function pathOf({ apiVersion = '', kind, name }: ScaleTarget): string {
  const group = apiVersion.includes('/') ? `.${apiVersion.split('/')[0]}` : ''
  // A Namespace reference always means the autoscaler's own namespace, whatever name it specifies.
  if (kind === 'Namespace' && group === '') return 'metrics'
  // The adapter identifies kinds by their plural names. The kinds that have metrics all have regular English plurals.
  const lower = kind.toLowerCase()
  const plural = /(s|x|ch|sh)$/.test(lower) ? `${lower}es` : /[^aeiou]y$/.test(lower) ? `${lower.slice(0, -1)}ies` : `${lower}s`
  return `${plural}${group}/${name}`
}

function* askExternal(client: ApiClient, target: Target, { type, external: source }: MetricSpec): Flow<Answer> {
  if (source === undefined) throw new Fault('invalid external metric source: neither a value target nor an average value target was set')
  const { name, selector } = source.metric
  const query = queryText({ labelSelector: selector === undefined ? undefined : formatSelector(selectorOf(selector)) })
  const path = `/apis/external.metrics.k8s.io/v1beta1/namespaces/${namespaceOf(target)}/${encodeURIComponent(name)}${query}`
  const found = yield* client.call<MetricValues>('GET', path)
  const unable = `unable to get external metric ${namespaceOf(target)}/${name}/${selectorInGo(selector)}`
  if (!found.ok) {
    throw new Fault(`${unable}: unable to fetch metrics from external metrics API: ${told(found.error, `${name}.external.metrics.k8s.io`)}`)
  }
  const { items = [] } = found.value
  if (items.length === 0) throw new Fault(`${unable}: no metrics returned from external metrics API`)
  const total = items.reduce((sum, { value }) => sum + milliValue(quantity(value)), 0)
  const { proposal, current } = byTarget(target, total, source.target)
  return { replicas: proposal.replicas, name: externalName(source.metric), status: { type, external: { metric: source.metric, current } } }
}

function byTarget(target: Target, milli: number, wanted: MetricAmount): { readonly proposal: Proposal; readonly current: MetricAmount } {
  if (wanted.averageValue !== undefined) {
    const proposal = replicasByPart(target.observed, target.tolerance, milli, milliValue(quantity(wanted.averageValue)))
    return { proposal, current: { averageValue: shown(proposal.milli) } }
  }
  const proposal = replicasByTotal({ ...target, current: target.replicas }, milli, milliValue(quantity(wanted.value ?? '0')))
  return { proposal, current: { value: shown(milli) } }
}

/** Runs a flow, and adds a prefix to the message of any `Fault` that it throws. */
function* prefixed<V>(words: string, flow: Flow<V>, link = ': '): Flow<V> {
  try {
    return yield* flow
  } catch (error) {
    throw error instanceof Fault ? new Fault(`${words}${link}${error.message}`) : error
  }
}

/**
 * Formats an API error. Uses client-go's wording for responses that are not a Status, which occur when the API is not
 * registered (404) or its server is unavailable (503).
 */
function told({ code, reason, message }: ApiError, resource: string): string {
  const nobody = errors.unknownPath().message
  if (code === 404 && (reason === '' || message === nobody)) return `${nobody} (get ${resource})`
  return code === 503 && reason === '' ? `the server is currently unable to handle the request (get ${resource})` : message
}
