// Serves the resource usage of the node and its containers in upstream's formats: /stats/summary, /metrics/resource and
// /metrics/cadvisor. Values that kabuki does not know are omitted.

import type { Flow } from '../../../runtime/actor/index.js'
import { expositionType, type Family, formatFamilies, type Labels, type Sample } from '../../../runtime/std/index.js'
import type { ContainerUsage, NodeUsage, PodUsage, Usage } from '../../client/index.js'
import { formatTime } from '../../object/index.js'
import { sumOf } from '../node/usage.js'
import { diskUsage } from './disk-usage.js'
import type { KubeletAnswer, KubeletSurroundings, Route } from './route.js'
import { summaryOf, volumeFamilies, volumeUses } from './volume-usage.js'

const shown = (type: string, textOf: (usage: NodeUsage, surroundings: KubeletSurroundings) => string): Route['serve'] =>
  function* (surroundings): Flow<KubeletAnswer> {
    return { status: 200, type, body: textOf(yield* surroundings.usage(), surroundings) }
  }

export const summary: Route = {
  name: 'stats/summary',
  methods: ['GET', 'POST'],
  *serve(surroundings) {
    const usage = yield* surroundings.usage()
    const volumes = yield* volumeUses(surroundings)
    const disk = yield* diskUsage(surroundings, usage)
    const time = formatTime(usage.atMs)
    const measured = ({ cpuCores, cpuSeconds, memoryBytes }: Usage): object => ({
      cpu: { time, usageNanoCores: Math.round(cpuCores * 1e9), usageCoreNanoSeconds: Math.round(cpuSeconds * 1e9) },
      memory: { time, usageBytes: memoryBytes, workingSetBytes: memoryBytes, rssBytes: memoryBytes }
    })
    const volumeOf = (uid: string): object => {
      const own = [...disk.volumes(uid), ...volumes.filter(use => use.uid === uid).map(use => summaryOf(use, usage.atMs))]
      return own.length === 0 ? {} : { volume: own }
    }
    const containerOf = (one: ContainerUsage): object => {
      const { rootBytes, logBytes } = one.written
      return {
        name: one.name,
        startTime: formatTime(one.startedAtMs),
        ...measured(one),
        rootfs: disk.of(rootBytes),
        logs: disk.of(logBytes)
      }
    }
    const pods = usage.pods.map(pod => ({
      podRef: { name: pod.name, namespace: pod.namespace, uid: pod.uid },
      startTime: formatTime(pod.startedAtMs),
      ...volumeOf(pod.uid),
      'ephemeral-storage': disk.pod(pod),
      containers: pod.containers.map(containerOf),
      ...measured(sumOf(pod.containers))
    }))
    const node = { nodeName: surroundings.facts.name, startTime: time, ...measured(usage), fs: disk.node }
    return { status: 200, type: 'application/json', body: JSON.stringify({ node, pods }) }
  }
}

// Prometheus metrics ---------------------------------------------------------------------------------------

const family = (type: Family['type'], name: string, help: string, samples: readonly Sample[]): Family => ({ name, type, help, samples })
const whole: Labels = {}

type Of = readonly (readonly [labels: Labels, usage: Usage & { readonly startedAtMs?: number }])[]

const containersOf = (usage: NodeUsage, labelsOf: (pod: PodUsage, container: ContainerUsage) => Labels): Of =>
  usage.pods.flatMap(pod => pod.containers.map(one => [labelsOf(pod, one), one] as const))

const each = (of: Of, amountOf: (usage: Of[number][1]) => number): Sample[] =>
  of.map(([labels, usage]) => ({ labels, value: amountOf(usage) }))

export const resourceMetrics: Route = {
  name: 'metrics/resource',
  methods: ['GET'],
  serve: shown(expositionType, usage => {
    const containers = containersOf(usage, ({ namespace, name }, one) => ({ container: one.name, namespace, pod: name }))
    const pods: Of = usage.pods.map(pod => [{ namespace: pod.namespace, pod: pod.name }, sumOf(pod.containers)])
    const node: Of = [[whole, usage]]
    const cpu = ({ cpuSeconds }: Usage): number => cpuSeconds
    const memory = ({ memoryBytes }: Usage): number => memoryBytes
    return formatFamilies([
      family(
        'counter',
        'container_cpu_usage_seconds_total',
        'Cumulative cpu time consumed by the container in core-seconds',
        each(containers, cpu)
      ),
      family('gauge', 'container_memory_working_set_bytes', 'Current working set of the container in bytes', each(containers, memory)),
      family(
        'gauge',
        'container_start_time_seconds',
        'Start time of the container since unix epoch in seconds',
        each(containers, ({ startedAtMs = 0 }) => startedAtMs / 1000)
      ),
      family('counter', 'node_cpu_usage_seconds_total', 'Cumulative cpu time consumed by the node in core-seconds', each(node, cpu)),
      family('gauge', 'node_memory_working_set_bytes', 'Current working set of the node in bytes', each(node, memory)),
      family('counter', 'pod_cpu_usage_seconds_total', 'Cumulative cpu time consumed by the pod in core-seconds', each(pods, cpu)),
      family('gauge', 'pod_memory_working_set_bytes', 'Current working set of the pod in bytes', each(pods, memory)),
      family('gauge', 'resource_scrape_error', '1 if there was an error while getting container metrics, 0 otherwise', [
        { labels: {}, value: 0 }
      ])
    ])
  })
}

export const cadvisorMetrics: Route = {
  name: 'metrics/cadvisor',
  methods: ['GET'],
  serve: shown(expositionType, (usage, { workers }) => {
    const of = containersOf(usage, ({ namespace, name, uid }, one) => {
      const run = workers.find(namespace, name)?.view(one.name)?.run
      const id = `/kubepods/pod${uid}/${run?.id.slice(run.id.indexOf('//') + 2) ?? ''}`
      return { container: one.name, id, image: run?.image ?? '', name: run?.id ?? '', namespace, pod: name }
    })
    const seen = ({ memoryBytes }: Usage): number => memoryBytes
    return formatFamilies([
      family(
        'counter',
        'container_cpu_usage_seconds_total',
        'Cumulative cpu time consumed in seconds.',
        each(of, ({ cpuSeconds }) => cpuSeconds).map(one => ({ ...one, labels: { ...one.labels, cpu: 'total' } }))
      ),
      family(
        'gauge',
        'container_last_seen',
        'Last time a container was seen by the exporter',
        each(of, () => Math.round(usage.atMs / 1000))
      ),
      family('gauge', 'container_memory_rss', 'Size of RSS in bytes.', each(of, seen)),
      family(
        'gauge',
        'container_memory_usage_bytes',
        'Current memory usage in bytes, including all memory regardless of when it was accessed',
        each(of, seen)
      ),
      family('gauge', 'container_memory_working_set_bytes', 'Current working set in bytes.', each(of, seen)),
      family(
        'gauge',
        'container_start_time_seconds',
        'Start time of the container since unix epoch in seconds.',
        each(of, ({ startedAtMs = 0 }) => startedAtMs / 1000)
      )
    ])
  })
}

export const ownMetrics: Route = {
  name: 'metrics',
  methods: ['GET'],
  *serve(surroundings) {
    const { workers, facts } = surroundings
    const running = [...workers.values()].filter(({ pod }) => pod.status?.phase === 'Running')
    const states = running.flatMap(({ pod }) => pod.spec.containers).length
    const one = (value: number, labels: Labels = {}): Sample[] => [{ labels, value }]
    const families = [
      family('gauge', 'kubelet_node_name', "The node's name. The count is always 1.", one(1, { node: facts.name })),
      family('gauge', 'kubelet_running_pods', 'Number of pods that have a running pod sandbox', one(running.length)),
      family('gauge', 'kubelet_running_containers', 'Number of containers currently running', one(states, { container_state: 'running' })),
      family('gauge', 'kubernetes_build_info', 'The version that runs; always 1.', one(1, { git_version: facts.version }))
    ]
    return { status: 200, type: expositionType, body: formatFamilies([...families, ...volumeFamilies(yield* volumeUses(surroundings))]) }
  }
}
