// Fetches an autoscaler's metrics from metrics.k8s.io, custom.metrics.k8s.io and external.metrics.k8s.io, and proposes
// a replica count for each.
//
// If a metric cannot be evaluated, a `MetricError` with upstream's message is thrown.

import type { Flow } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { type ApiClient, type ApiError, formatQuery } from '../../client/index.js'
import type { Gates } from '../../feature-gates/index.js'
import type {
  HorizontalPodAutoscaler,
  MetricAmount,
  MetricName,
  MetricSpec,
  MetricStatus,
  Pod,
  ScaleTarget
} from '../../kinds/index.js'
import {
  errors,
  formatQuantity,
  formatSelector,
  formatSelectorAsGo,
  fromMilli,
  milliValue,
  parseTime,
  quantity,
  selectorOf
} from '../../object/index.js'
import { formatExternalMetricName } from './format-metric-names-and-errors.js'
import {
  calculatePodRequests,
  MetricError,
  type ReplicaProposal,
  replicasForAverageValue,
  replicasForPerPodTarget,
  replicasForTotalValue,
  replicasForUtilization,
  type SamplesByPod,
  type Tolerance
} from './replica-calculator.js'

export interface MetricContext {
  readonly autoscaler: HorizontalPodAutoscaler
  readonly selector: string
  readonly pods: readonly Pod[]
  readonly replicas: number // The desired replica count, from the scale's spec.
  readonly statusReplicas: number // The actual replica count, from the scale's status.
  readonly tolerance: Tolerance
  readonly nowMs: number
  readonly gates?: Gates
}

export interface MetricProposal {
  readonly replicas: number
  readonly name: string // The metric's name as it appears in events.
  readonly status: MetricStatus
  readonly podCount?: number | undefined
}

export function* computeReplicasForMetric(
  client: ApiClient,
  target: MetricContext,
  spec: MetricSpec
): Flow<MetricProposal> {
  switch (spec.type) {
    case 'Resource':
      return yield* evaluateResourceMetric(client, target, spec, spec.resource, undefined)
    case 'ContainerResource':
      return yield* evaluateResourceMetric(
        client,
        target,
        spec,
        spec.containerResource,
        spec.containerResource?.container
      )
    case 'Pods':
      return yield* evaluatePodsMetric(client, target, spec)
    case 'Object':
      return yield* evaluateObjectMetric(client, target, spec)
    case 'External':
      return yield* evaluateExternalMetric(client, target, spec)
    default:
      throw new MetricError(`unknown metric source type "${spec.type}"`)
  }
}

const formatMilli = (milli: number): string => formatQuantity(fromMilli(milli))
const namespaceOf = ({ autoscaler }: MetricContext): string => autoscaler.metadata.namespace ?? ''

// Resource metrics ---------------------------------------------------------------------------------

interface PodMetrics {
  readonly metadata: { readonly name: string }
  readonly timestamp?: string
  readonly window?: string
  readonly containers?: readonly { readonly name: string; readonly usage: Readonly<Record<string, string>> }[]
}

function* evaluateResourceMetric(
  client: ApiClient,
  target: MetricContext,
  { type }: MetricSpec,
  metric: { readonly name: string; readonly target: MetricAmount } | undefined,
  container: string | undefined
): Flow<MetricProposal> {
  const { name = '', target: metricTarget = {} } = metric ?? {}
  const isAverageValue = metricTarget.averageValue !== undefined
  let proposal: ReplicaProposal
  try {
    const samples = yield* fetchResourceSamples(client, target, name, container)
    const input = { ...target, current: target.replicas, samples, isCpu: name === 'cpu' }
    if (metricTarget.averageValue !== undefined)
      proposal = replicasForAverageValue(input, milliValue(quantity(metricTarget.averageValue)))
    else
      proposal = replicasForUtilization(input, metricTarget.averageUtilization ?? 0, () =>
        calculatePodRequests(target.pods, name, container, target.gates)
      )
  } catch (error) {
    if (!(error instanceof MetricError)) throw error
    throw new MetricError(
      `failed to get ${name} ${isAverageValue ? 'usage' : 'utilization'}: ${error.message}`,
      error.causes
    )
  }
  // Memory is formatted with binary suffixes, as in the metrics API.
  const averageValue = formatQuantity(fromMilli(proposal.milli, name === 'memory' ? 'BinarySI' : 'DecimalSI'))
  const current = { averageValue, ...(proposal.percent === undefined ? {} : { averageUtilization: proposal.percent }) }
  const sourceName = container === undefined ? 'resource' : 'container resource'
  return {
    replicas: proposal.replicas,
    podCount: proposal.podCount,
    name: isAverageValue ? `${name} resource` : `${name} ${sourceName} utilization (percentage of request)`,
    status:
      container === undefined
        ? { type, resource: { name, current } }
        : { type, containerResource: { name, container, current } }
  }
}

function* fetchResourceSamples(
  client: ApiClient,
  target: MetricContext,
  resource: string,
  container: string | undefined
): Flow<SamplesByPod> {
  const path = `/apis/metrics.k8s.io/v1beta1/namespaces/${namespaceOf(target)}/pods${formatQuery({ labelSelector: target.selector })}`
  const response = yield* client.call<{ items?: readonly PodMetrics[] }>('GET', path)
  const errorPrefix = `unable to get metrics for resource ${resource}`
  if (!response.ok)
    throw new MetricError(
      `${errorPrefix}: unable to fetch metrics from resource metrics API: ${formatApiError(response.error, 'pods.metrics.k8s.io')}`,
      response.error.causes
    )
  const { items = [] } = response.value
  if (items.length === 0) throw new MetricError(`${errorPrefix}: no metrics returned from resource metrics API`)
  const samples = new Map<string, { milli: number; atMs: number; windowMs: number }>()
  for (const { metadata, timestamp = '', window = '', containers = [] } of items) {
    const amounts = containers
      .filter(({ name }) => container === undefined || name === container)
      .map(({ usage }) => getOwn(usage, resource))
    if (amounts.length === 0 || amounts.includes(undefined)) continue
    const milli = amounts.reduce((total, amount) => total + milliValue(quantity(amount as string)), 0)
    samples.set(metadata.name, {
      milli,
      atMs: parseTime(timestamp) ?? target.nowMs,
      windowMs: parseDurationSeconds(window) * 1000
    })
  }
  return samples
}

/** Parses a duration such as `30s` or `1m0s`. */
function parseDurationSeconds(duration: string): number {
  const { minutes = '0', seconds = '0' } =
    /^(?:(?<minutes>\d+)m)?(?:(?<seconds>[\d.]+)s)?$/.exec(duration)?.groups ?? {}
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

const defaultWindowSeconds = 60 // Default for a custom metric that gives no window.
const customGroup = 'custom.metrics.k8s.io'
const customVersions = ['v1beta2', 'v1beta1'] // A metrics adapter may serve either version.

/** Fetches a metric from the custom metrics API. `path` is relative to the namespace. */
function* fetchCustomMetric(
  client: ApiClient,
  target: MetricContext,
  path: string,
  { name, selector }: MetricName,
  isPodsMetric = false
): Flow<MetricValues> {
  const errorPrefix = 'unable to fetch metrics from custom metrics API'
  const group = yield* client.call<ApiGroup>('GET', `/apis/${customGroup}`)
  const versions = group.ok ? (group.value.versions ?? []) : []
  const version = customVersions.find(candidate => versions.some(served => served.version === candidate))
  if (version === undefined) throw new MetricError(`${errorPrefix}: no custom metrics API (${customGroup}) registered`)
  const query = formatQuery({
    labelSelector: isPodsMetric ? target.selector : undefined,
    metricLabelSelector: selector === undefined ? undefined : formatSelector(selectorOf(selector))
  })
  const fullPath = `/apis/${customGroup}/${version}/namespaces/${namespaceOf(target)}/${path}/${encodeURIComponent(name)}${query}`
  const response = yield* client.call<MetricValues>('GET', fullPath)
  if (!response.ok)
    throw new MetricError(
      `${errorPrefix}: ${formatApiError(response.error, `${path.split('/')[0]}.${customGroup}`)}`,
      response.error.causes
    )
  return response.value
}

function* evaluatePodsMetric(
  client: ApiClient,
  target: MetricContext,
  { type, pods: metric }: MetricSpec
): Flow<MetricProposal> {
  const { name = '' } = metric?.metric ?? {}
  const { items = [] } = yield* withErrorPrefix(
    `unable to get metric ${name}`,
    fetchCustomMetric(client, target, 'pods/*', metric?.metric ?? { name }, true)
  )
  if (items.length === 0)
    throw new MetricError(`unable to get metric ${name}: no metrics returned from custom metrics API`)
  const samples: SamplesByPod = new Map(
    items.map(({ describedObject, value, timestamp = '', windowSeconds: seconds = defaultWindowSeconds }) => [
      describedObject?.name ?? '',
      { milli: milliValue(quantity(value)), atMs: parseTime(timestamp) ?? target.nowMs, windowMs: seconds * 1000 }
    ])
  )
  const targetMilli = milliValue(quantity(metric?.target.averageValue ?? '0'))
  const { replicas, milli, podCount } = replicasForAverageValue(
    { ...target, current: target.replicas, samples },
    targetMilli
  )
  const status = { metric: metric?.metric ?? { name }, current: { averageValue: formatMilli(milli) } }
  return { replicas, podCount, name: `pods metric ${name}`, status: { type, pods: status } }
}

function* evaluateObjectMetric(
  client: ApiClient,
  target: MetricContext,
  { type, object: source }: MetricSpec
): Flow<MetricProposal> {
  if (source === undefined)
    throw new MetricError('invalid object metric source: neither a value target nor an average value target was set')
  const { describedObject, metric } = source
  // Before 1.37, upstream's message puts the error where the object's name should be.
  const errorPrefix = target.gates?.has('AutoscalerMessagesReworded')
    ? `unable to get metric ${metric.name} on ${describedObject.kind} ${namespaceOf(target)}/${describedObject.name}: `
    : `unable to get metric ${metric.name}: ${describedObject.kind} on ${namespaceOf(target)} ${describedObject.name}/`
  const { items = [] } = yield* withErrorPrefix(
    errorPrefix,
    fetchCustomMetric(client, target, objectMetricPath(describedObject), metric),
    ''
  )
  const [value] = items
  if (value === undefined || items.length > 1) {
    const countError = `the custom metrics API server returned ${items.length} results when we asked for exactly one`
    throw new MetricError(`${errorPrefix}unable to fetch metrics from custom metrics API: ${countError}`)
  }
  const { proposal, current } = proposeFromSingleValue(target, milliValue(quantity(value.value)), source.target)
  const status = { describedObject, metric, current }
  const name =
    source.target.averageValue === undefined
      ? `${describedObject.kind} metric ${metric.name}`
      : formatExternalMetricName(metric)
  return { replicas: proposal.replicas, podCount: proposal.podCount, name, status: { type, object: status } }
}

/** The path of an object's metrics, relative to its namespace. */
function objectMetricPath({ apiVersion = '', kind, name }: ScaleTarget): string {
  const group = apiVersion.includes('/') ? `.${apiVersion.split('/')[0]}` : ''
  // A Namespace reference always means the autoscaler's own namespace, whatever name it specifies.
  if (kind === 'Namespace' && group === '') return 'metrics'
  // The adapter identifies kinds by their plural names. The kinds that have metrics all have regular English plurals.
  const lower = kind.toLowerCase()
  const plural = /(s|x|ch|sh)$/.test(lower)
    ? `${lower}es`
    : /[^aeiou]y$/.test(lower)
      ? `${lower.slice(0, -1)}ies`
      : `${lower}s`
  return `${plural}${group}/${name}`
}

function* evaluateExternalMetric(
  client: ApiClient,
  target: MetricContext,
  { type, external: source }: MetricSpec
): Flow<MetricProposal> {
  if (source === undefined)
    throw new MetricError('invalid external metric source: neither a value target nor an average value target was set')
  const { name, selector } = source.metric
  const query = formatQuery({
    labelSelector: selector === undefined ? undefined : formatSelector(selectorOf(selector))
  })
  const path = `/apis/external.metrics.k8s.io/v1beta1/namespaces/${namespaceOf(target)}/${encodeURIComponent(name)}${query}`
  const response = yield* client.call<MetricValues>('GET', path)
  const errorPrefix = `unable to get external metric ${namespaceOf(target)}/${name}/${formatSelectorAsGo(selector)}`
  if (!response.ok) {
    throw new MetricError(
      `${errorPrefix}: unable to fetch metrics from external metrics API: ${formatApiError(response.error, `${name}.external.metrics.k8s.io`)}`,
      response.error.causes
    )
  }
  const { items = [] } = response.value
  if (items.length === 0) throw new MetricError(`${errorPrefix}: no metrics returned from external metrics API`)
  const total = items.reduce((sum, { value }) => sum + milliValue(quantity(value)), 0)
  const { proposal, current } = proposeFromSingleValue(target, total, source.target)
  return {
    replicas: proposal.replicas,
    podCount: proposal.podCount,
    name: formatExternalMetricName(source.metric),
    status: { type, external: { metric: source.metric, current } }
  }
}

function proposeFromSingleValue(
  target: MetricContext,
  milli: number,
  metricTarget: MetricAmount
): { readonly proposal: ReplicaProposal; readonly current: MetricAmount } {
  if (metricTarget.averageValue !== undefined) {
    const proposal = replicasForPerPodTarget(
      target.statusReplicas,
      target.tolerance,
      milli,
      milliValue(quantity(metricTarget.averageValue))
    )
    return { proposal, current: { averageValue: formatMilli(proposal.milli) } }
  }
  const proposal = replicasForTotalValue(
    { ...target, current: target.replicas },
    milli,
    milliValue(quantity(metricTarget.value ?? '0'))
  )
  return { proposal, current: { value: formatMilli(milli) } }
}

/** Runs a flow, and adds a prefix to the message of any `MetricError` that it throws. */
function* withErrorPrefix<V>(prefix: string, flow: Flow<V>, separator = ': '): Flow<V> {
  try {
    return yield* flow
  } catch (error) {
    throw error instanceof MetricError ? new MetricError(`${prefix}${separator}${error.message}`, error.causes) : error
  }
}

/**
 * Formats an API error. Uses client-go's wording for responses that are not a Status, which occur when the API is not
 * registered (404) or its server is unavailable (503).
 */
function formatApiError({ code, reason, message }: ApiError, resource: string): string {
  const unknownPathMessage = errors.unknownPath().message
  if (code === 404 && (reason === '' || message === unknownPathMessage))
    return `${unknownPathMessage} (get ${resource})`
  return code === 503 && reason === ''
    ? `the server is currently unable to handle the request (get ${resource})`
    : message
}
