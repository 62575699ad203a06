// Serves the metrics.k8s.io API, which reports the resource usage of nodes and pods as metrics-server does.
// `kubectl top` and autoscalers use it.
//
// The kubelets are queried on demand, and only the results of external nodes are briefly cached. A node that does not
// respond is omitted, as it is upstream after a failed scrape.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import type { KubeletRef } from '../../client/index.js'
import type { Node, Pod } from '../../kinds/index.js'
import { type ApiObject, errors, formatTime, matchesLabels, parseLabelSelector } from '../../object/index.js'
import type { Query, ResourceRequest } from '../request/request-info.js'
import { entriesOf } from '../storage/cache-lookup.js'
import type { CacheReader } from '../storage/storage-dependencies.js'
import { type ScrapeContext, scrapeExternalNodes, type UsageAmounts, type UsageSample } from './external-node-usage.js'

const usageTimeoutMs = 5_000
const scrapesMax = 1_024

const formatUsage = ({ cpuCores, memoryBytes }: UsageAmounts): object => ({
  cpu: `${Math.round(cpuCores * 1e9)}n`,
  memory: `${Math.ceil(memoryBytes / 1024)}Ki`
})

const timesOf = ({ atMs, windowMs }: UsageSample): object => ({
  timestamp: formatTime(atMs),
  window: `${windowMs / 1000}s`
})

/** Returns the NodeMetrics of the named node, or a list for all nodes that match the label selector. */
export function* nodeMetrics(reader: ScrapeContext, { name, version }: ResourceRequest, query: Query): Flow<object> {
  const nodes = selectObjects<Node>(reader, 'nodes', '', name, query)
  const items: object[] = []
  const usages = yield* scrapeNodes(
    reader,
    nodes.map(({ metadata }) => metadata.name ?? '')
  )
  for (const { metadata } of nodes) {
    const usage = usages.get(metadata.name ?? '')
    if (usage !== undefined)
      items.push({ metadata: metricsMetadata(metadata), ...timesOf(usage), usage: formatUsage(usage) })
  }
  return buildResponse(version, 'NodeMetrics', 'nodes', name, items)
}

/** Returns the PodMetrics of the named pod, or a list for one namespace or all namespaces. */
export function* podMetrics(
  reader: ScrapeContext,
  { name, namespace, version }: ResourceRequest,
  query: Query
): Flow<object> {
  const pods = selectObjects<Pod>(reader, 'pods', namespace, name, query)
  const usages = yield* scrapeNodes(
    reader,
    pods.flatMap(({ spec }) => spec.nodeName || [])
  )
  const items: object[] = []
  for (const { metadata, spec } of pods) {
    const usage = usages.get(spec.nodeName ?? '')
    // Upstream's kubelet reports a static pod under a UID that differs from the UID of its mirror pod.
    const podUsage = usage?.pods.find(
      ({ uid }) => uid === metadata.uid || uid === metadata.annotations?.['kubernetes.io/config.mirror']
    )
    if (usage === undefined || podUsage === undefined) continue
    const containers = podUsage.containers.map(container => ({ name: container.name, usage: formatUsage(container) }))
    items.push({ metadata: metricsMetadata(metadata), ...timesOf({ ...usage, ...podUsage }), containers })
  }
  return buildResponse(version, 'PodMetrics', 'pods', name, items)
}

function buildResponse(
  version: string,
  kind: string,
  resource: string,
  name: string,
  items: readonly object[]
): object {
  const apiVersion = `metrics.k8s.io/${version}`
  if (name === '') return { kind: `${kind}List`, apiVersion, metadata: {}, items }
  const [item] = items
  if (item === undefined) throw errors.notFound({ group: 'metrics.k8s.io', resource }, name)
  return { kind, apiVersion, ...item }
}

const metricsMetadata = ({ name, namespace, labels, creationTimestamp }: ApiObject['metadata']): object => ({
  name,
  ...(namespace !== undefined && { namespace }),
  ...(labels !== undefined && { labels }),
  creationTimestamp
})

function selectObjects<T extends ApiObject>(
  reader: CacheReader,
  plural: string,
  namespace: string,
  name: string,
  query: Query
): readonly T[] {
  const resource = reader.catalogue.get('', 'v1', plural)
  if (resource === undefined) return []
  const parsed = parseLabelSelector(query.get('labelSelector') ?? '')
  if (!parsed.ok) throw errors.badRequest(`unable to parse requirement: ${parsed.fault}`)
  return entriesOf(reader, resource.stored)
    .map(entry => entry.object() as T)
    .filter(
      ({ metadata }) =>
        (namespace === '' || metadata.namespace === namespace) && (name === '' || metadata.name === name)
    )
    .filter(({ metadata }) => matchesLabels(parsed.selector, metadata.labels ?? {}))
}

/** Asks many nodes at once, so that the silent ones of a dead zone do not delay the response one after the other. */
function* scrapeNodes(context: ScrapeContext, names: readonly string[]): Flow<Map<string, UsageSample | undefined>> {
  const usages = yield* scrapeExternalNodes(context, names)
  const remaining = [...new Set(names)].filter(name => !usages.has(name))
  function* scrapeRemaining(): Flow<void> {
    for (let name = remaining.pop(); name !== undefined; name = remaining.pop()) {
      const reply = yield* ask(`${name}/kubelet` as KubeletRef, usageTimeoutMs, 'usage')
      if (reply.ok) usages.set(name, reply.value)
    }
  }
  yield* context.joins.all(remaining.slice(0, scrapesMax).map(scrapeRemaining))
  return usages
}
