// Serves the resource usage of the node and its containers in upstream's formats: /stats/summary, /metrics/resource and
// /metrics/cadvisor. Values that kabuki does not know are omitted.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  formatFamilies,
  type MetricFamily,
  type MetricLabels,
  type MetricSample,
  prometheusContentType
} from '../../../runtime/std/index.js'
import type { ContainerUsage, NodeUsage, PodUsage, ResourceUsage } from '../../client/index.js'
import { formatTime } from '../../object/index.js'
import { sumUsage } from '../node/container-resource-usage.js'
import { diskUsage } from './disk-usage.js'
import type { KubeletResponse, KubeletRoute, KubeletRouteDeps } from './route-interface.js'
import { collectVolumeUsage, volumeFamilies, volumeSummaryOf } from './volume-usage.js'

const serveUsage = (
  type: string,
  textOf: (usage: NodeUsage, deps: KubeletRouteDeps) => string
): KubeletRoute['serve'] =>
  function* (deps): Flow<KubeletResponse> {
    return { status: 200, type, body: textOf(yield* deps.usage(), deps) }
  }

export const summary: KubeletRoute = {
  name: 'stats/summary',
  methods: ['GET', 'POST'],
  *serve(deps) {
    const usage = yield* deps.usage()
    const volumes = yield* collectVolumeUsage(deps)
    const disk = yield* diskUsage(deps, usage)
    const time = formatTime(usage.atMs)
    const cpuAndMemory = ({ cpuCores, cpuSeconds, memoryBytes }: ResourceUsage): object => ({
      cpu: { time, usageNanoCores: Math.round(cpuCores * 1e9), usageCoreNanoSeconds: Math.round(cpuSeconds * 1e9) },
      memory: { time, usageBytes: memoryBytes, workingSetBytes: memoryBytes, rssBytes: memoryBytes }
    })
    const volumeOf = (uid: string): object => {
      const podVolumes = [
        ...disk.volumes(uid),
        ...volumes.filter(use => use.uid === uid).map(use => volumeSummaryOf(use, usage.atMs))
      ]
      return podVolumes.length === 0 ? {} : { volume: podVolumes }
    }
    const containerOf = (item: ContainerUsage): object => {
      const { rootBytes, logBytes } = item.written
      return {
        name: item.name,
        startTime: formatTime(item.startedAtMs),
        ...cpuAndMemory(item),
        rootfs: disk.fsStats(rootBytes),
        logs: disk.fsStats(logBytes)
      }
    }
    const pods = usage.pods.map(pod => ({
      podRef: { name: pod.name, namespace: pod.namespace, uid: pod.uid },
      startTime: formatTime(pod.startedAtMs),
      ...volumeOf(pod.uid),
      'ephemeral-storage': disk.pod(pod),
      containers: pod.containers.map(containerOf),
      ...cpuAndMemory(sumUsage(pod.containers))
    }))
    const node = { nodeName: deps.facts.name, startTime: time, ...cpuAndMemory(usage), fs: disk.node }
    return { status: 200, type: 'application/json', body: JSON.stringify({ node, pods }) }
  }
}

// Prometheus metrics ---------------------------------------------------------------------------------------

const family = (
  type: MetricFamily['type'],
  name: string,
  help: string,
  samples: readonly MetricSample[]
): MetricFamily => ({
  name,
  type,
  help,
  samples
})
const noLabels: MetricLabels = {}

type LabelledUsages = readonly (readonly [
  labels: MetricLabels,
  usage: ResourceUsage & { readonly startedAtMs?: number }
])[]

const containersOf = (
  usage: NodeUsage,
  labelsOf: (pod: PodUsage, container: ContainerUsage) => MetricLabels
): LabelledUsages => usage.pods.flatMap(pod => pod.containers.map(item => [labelsOf(pod, item), item] as const))

const toSamples = (usages: LabelledUsages, amountOf: (usage: LabelledUsages[number][1]) => number): MetricSample[] =>
  usages.map(([labels, usage]) => ({ labels, value: amountOf(usage) }))

export const resourceMetrics: KubeletRoute = {
  name: 'metrics/resource',
  methods: ['GET'],
  serve: serveUsage(prometheusContentType, usage => {
    const containers = containersOf(usage, ({ namespace, name }, item) => ({
      container: item.name,
      namespace,
      pod: name
    }))
    const pods: LabelledUsages = usage.pods.map(pod => [
      { namespace: pod.namespace, pod: pod.name },
      sumUsage(pod.containers)
    ])
    const node: LabelledUsages = [[noLabels, usage]]
    const cpu = ({ cpuSeconds }: ResourceUsage): number => cpuSeconds
    const memory = ({ memoryBytes }: ResourceUsage): number => memoryBytes
    return formatFamilies([
      family(
        'counter',
        'container_cpu_usage_seconds_total',
        'Cumulative cpu time consumed by the container in core-seconds',
        toSamples(containers, cpu)
      ),
      family(
        'gauge',
        'container_memory_working_set_bytes',
        'Current working set of the container in bytes',
        toSamples(containers, memory)
      ),
      family(
        'gauge',
        'container_start_time_seconds',
        'Start time of the container since unix epoch in seconds',
        toSamples(containers, ({ startedAtMs = 0 }) => startedAtMs / 1000)
      ),
      family(
        'counter',
        'node_cpu_usage_seconds_total',
        'Cumulative cpu time consumed by the node in core-seconds',
        toSamples(node, cpu)
      ),
      family(
        'gauge',
        'node_memory_working_set_bytes',
        'Current working set of the node in bytes',
        toSamples(node, memory)
      ),
      family(
        'counter',
        'pod_cpu_usage_seconds_total',
        'Cumulative cpu time consumed by the pod in core-seconds',
        toSamples(pods, cpu)
      ),
      family(
        'gauge',
        'pod_memory_working_set_bytes',
        'Current working set of the pod in bytes',
        toSamples(pods, memory)
      ),
      family('gauge', 'resource_scrape_error', '1 if there was an error while getting container metrics, 0 otherwise', [
        { labels: {}, value: 0 }
      ])
    ])
  })
}

export const cadvisorMetrics: KubeletRoute = {
  name: 'metrics/cadvisor',
  methods: ['GET'],
  serve: serveUsage(prometheusContentType, (usage, { workers }) => {
    const usages = containersOf(usage, ({ namespace, name, uid }, item) => {
      const run = workers.find(namespace, name)?.view(item.name)?.run
      const id = `/kubepods/pod${uid}/${run?.id.slice(run.id.indexOf('//') + 2) ?? ''}`
      return { container: item.name, id, image: run?.image ?? '', name: run?.id ?? '', namespace, pod: name }
    })
    const memory = ({ memoryBytes }: ResourceUsage): number => memoryBytes
    return formatFamilies([
      family(
        'counter',
        'container_cpu_usage_seconds_total',
        'Cumulative cpu time consumed in seconds.',
        toSamples(usages, ({ cpuSeconds }) => cpuSeconds).map(item => ({
          ...item,
          labels: { ...item.labels, cpu: 'total' }
        }))
      ),
      family(
        'gauge',
        'container_last_seen',
        'Last time a container was seen by the exporter',
        toSamples(usages, () => Math.round(usage.atMs / 1000))
      ),
      family('gauge', 'container_memory_rss', 'Size of RSS in bytes.', toSamples(usages, memory)),
      family(
        'gauge',
        'container_memory_usage_bytes',
        'Current memory usage in bytes, including all memory regardless of when it was accessed',
        toSamples(usages, memory)
      ),
      family('gauge', 'container_memory_working_set_bytes', 'Current working set in bytes.', toSamples(usages, memory)),
      family(
        'gauge',
        'container_start_time_seconds',
        'Start time of the container since unix epoch in seconds.',
        toSamples(usages, ({ startedAtMs = 0 }) => startedAtMs / 1000)
      )
    ])
  })
}

export const kubeletMetrics: KubeletRoute = {
  name: 'metrics',
  methods: ['GET'],
  *serve(deps) {
    const { workers, facts } = deps
    const running = [...workers.values()].filter(({ pod }) => pod.status?.phase === 'Running')
    const containerCount = running.flatMap(({ pod }) => pod.spec.containers).length
    const singleSample = (value: number, labels: MetricLabels = {}): MetricSample[] => [{ labels, value }]
    const families = [
      family(
        'gauge',
        'kubelet_node_name',
        "The node's name. The count is always 1.",
        singleSample(1, { node: facts.name })
      ),
      family(
        'gauge',
        'kubelet_running_pods',
        'Number of pods that have a running pod sandbox',
        singleSample(running.length)
      ),
      family(
        'gauge',
        'kubelet_running_containers',
        'Number of containers currently running',
        singleSample(containerCount, { container_state: 'running' })
      ),
      family(
        'gauge',
        'kubernetes_build_info',
        'The version that runs; always 1.',
        singleSample(1, { git_version: facts.version })
      )
    ]
    return {
      status: 200,
      type: prometheusContentType,
      body: formatFamilies([...families, ...volumeFamilies(yield* collectVolumeUsage(deps))])
    }
  }
}
