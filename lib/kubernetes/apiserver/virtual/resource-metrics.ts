// Serves the metrics.k8s.io API, which reports the resource usage of nodes and pods as metrics-server does.
// `kubectl top` and autoscalers use it.
//
// Nothing is stored: the kubelets are queried on each request. A node that does not respond is omitted, as it is
// upstream after a failed scrape.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import type { KubeletRef } from '../../client/index.js'
import type { Node, Pod } from '../../kinds/index.js'
import { type ApiObject, errors, formatTime, matchesLabels, parseLabelSelector } from '../../object/index.js'
import type { Query, ResourceRequest } from '../request/request-info.js'
import { entriesOf } from '../storage/lookup.js'
import type { CacheReader } from '../storage/storage.js'
import { type Amounts, foreignUsages, type Measured, type Scraping } from './foreign-usage.js'

const usageTimeoutMs = 5_000

const amounts = ({ cpuCores, memoryBytes }: Amounts): object => ({
  cpu: `${Math.round(cpuCores * 1e9)}n`,
  memory: `${Math.ceil(memoryBytes / 1024)}Ki`
})

const timesOf = ({ atMs, windowMs }: Measured): object => ({ timestamp: formatTime(atMs), window: `${windowMs / 1000}s` })

/** Returns the NodeMetrics of the named node, or a list for all nodes that match the label selector. */
export function* nodeMetrics(reader: Scraping, { name, version }: ResourceRequest, query: Query): Flow<object> {
  const nodes = selected<Node>(reader, 'nodes', '', name, query)
  const items: object[] = []
  const foreign = yield* foreignUsages(
    reader,
    nodes.map(({ metadata }) => metadata.name ?? '')
  )
  for (const { metadata } of nodes) {
    const { name: node = '' } = metadata
    const usage = foreign.has(node) ? foreign.get(node) : yield* usageOf(node)
    if (usage !== undefined) items.push({ metadata: shown(metadata), ...timesOf(usage), usage: amounts(usage) })
  }
  return answered(version, 'NodeMetrics', 'nodes', name, items)
}

/** Returns the PodMetrics of the named pod, or a list for one namespace or all namespaces. */
export function* podMetrics(reader: Scraping, { name, namespace, version }: ResourceRequest, query: Query): Flow<object> {
  const pods = selected<Pod>(reader, 'pods', namespace, name, query)
  const usages = yield* foreignUsages(
    reader,
    pods.flatMap(({ spec }) => spec.nodeName || [])
  )
  const items: object[] = []
  for (const { metadata, spec } of pods) {
    const { nodeName = '' } = spec
    if (nodeName === '') continue
    if (!usages.has(nodeName)) usages.set(nodeName, yield* usageOf(nodeName))
    const usage = usages.get(nodeName)
    // Upstream's kubelet reports a static pod under a UID that differs from the UID of its mirror pod.
    const used = usage?.pods.find(({ uid }) => uid === metadata.uid || uid === metadata.annotations?.['kubernetes.io/config.mirror'])
    if (usage === undefined || used === undefined) continue
    const containers = used.containers.map(one => ({ name: one.name, usage: amounts(one) }))
    items.push({ metadata: shown(metadata), ...timesOf(usage), containers })
  }
  return answered(version, 'PodMetrics', 'pods', name, items)
}

function answered(version: string, kind: string, resource: string, name: string, items: readonly object[]): object {
  const apiVersion = `metrics.k8s.io/${version}`
  if (name === '') return { kind: `${kind}List`, apiVersion, metadata: {}, items }
  const [item] = items
  if (item === undefined) throw errors.notFound({ group: 'metrics.k8s.io', resource }, name)
  return { kind, apiVersion, ...item }
}

const shown = ({ name, namespace, labels, creationTimestamp }: ApiObject['metadata']): object => ({
  name,
  ...(namespace !== undefined && { namespace }),
  ...(labels !== undefined && { labels }),
  creationTimestamp
})

function selected<T extends ApiObject>(reader: CacheReader, plural: string, namespace: string, name: string, query: Query): readonly T[] {
  const resource = reader.catalogue.get('', 'v1', plural)
  if (resource === undefined) return []
  const parsed = parseLabelSelector(query.get('labelSelector') ?? '')
  if (!parsed.ok) throw errors.badRequest(`unable to parse requirement: ${parsed.fault}`)
  return entriesOf(reader, resource.stored)
    .map(entry => entry.object() as T)
    .filter(({ metadata }) => (namespace === '' || metadata.namespace === namespace) && (name === '' || metadata.name === name))
    .filter(({ metadata }) => matchesLabels(parsed.selector, metadata.labels ?? {}))
}

function* usageOf(node: string): Flow<Measured | undefined> {
  const asked = yield* ask(`${node}/kubelet` as KubeletRef, usageTimeoutMs, 'usage')
  return asked.ok ? asked.value : undefined
}
