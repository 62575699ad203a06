// Builds the objects of small invented exports, as kubectl prints them.

import { parseExport, toClusterExport } from '../../../../lib/tools/exports/index.js'
import { loadSchemas } from '../../../../lib/tools/exports/node/index.js'

export const created = '2025-03-01T10:00:00Z'
export const secret = 'hunter2'
const after = (seconds: number): string => new Date(Date.parse(created) + seconds * 1000).toISOString()
const isTrue = (type: string, seconds = 0) => ({ type, status: 'True', lastTransitionTime: after(seconds) })

export const node = (name: string, { labels = {}, spec = {}, ready = 'True', version = 'v1.34.1' } = {}) => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name, creationTimestamp: created, labels: { 'kubernetes.io/hostname': name, ...labels } },
  spec: { podCIDR: '192.0.2.0/24', ...spec },
  status: {
    capacity: { cpu: '4', memory: '16Gi', pods: '20' },
    allocatable: { cpu: '3900m', memory: '15Gi', pods: '20' },
    addresses: [{ type: 'InternalIP', address: '192.0.2.1' }],
    conditions: [{ ...isTrue('Ready'), status: ready, lastHeartbeatTime: after(86_400) }],
    nodeInfo: { kubeletVersion: version }
  }
})

export const container = (fields = {}) => ({
  name: 'main',
  image: 'registry.example.com/app:1',
  env: [
    { name: 'PASSWORD', value: secret },
    { name: 'TOKEN', valueFrom: { secretKeyRef: { name: 'tokens', key: 'api' } } }
  ],
  ...fields
})

const templateOf = (labels: object, spec = {}) => ({
  metadata: { labels },
  spec: { containers: [container()], ...spec }
})

export const referenceTo = ({ apiVersion, kind, metadata: { name, uid } }) => ({
  apiVersion,
  kind,
  name,
  uid,
  controller: true
})

export function workload(kind: string, name: string, { labels = { app: name }, owner, spec = {}, podSpec = {} } = {}) {
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: {
      name,
      namespace: 'shop',
      uid: `uid-${name}`,
      creationTimestamp: created,
      labels,
      annotations: { 'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify(container()) },
      ...(owner && { ownerReferences: [referenceTo(owner)] })
    },
    spec: { selector: { matchLabels: labels }, template: templateOf(labels, podSpec), ...spec }
  }
}

/** By default the pod runs, and became Ready after `readySeconds`. */
export function pod(name: string, nodeName: string | undefined, owner, options = {}) {
  const { labels = {}, spec = {}, readySeconds = 2, state = { running: { startedAt: after(1) } } } = options
  const { ready = state.running !== undefined, lastState = {} } = options
  const template = owner?.spec?.template ?? templateOf({ app: name })
  const podSpec = { ...template.spec, ...(nodeName && { nodeName }), ...spec }
  const status = {
    phase: state.running || state.waiting.reason === 'CrashLoopBackOff' ? 'Running' : 'Pending',
    podIP: '192.0.2.7',
    startTime: created,
    conditions: [isTrue('PodScheduled'), { ...isTrue('Ready', readySeconds), status: ready ? 'True' : 'False' }],
    containerStatuses: podSpec.containers.map(({ name, image }) => ({
      name,
      image,
      imageID: '',
      ready,
      restartCount: 0,
      state,
      lastState
    }))
  }
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      namespace: 'shop',
      uid: `uid-${name}`,
      creationTimestamp: created,
      labels: { ...template.metadata.labels, ...labels },
      ...(owner && { ownerReferences: [referenceTo(owner)] })
    },
    spec: podSpec,
    status: nodeName === undefined ? { phase: 'Pending' } : status
  }
}

/** The first letter of its name is its zone. */
export function zonedNode(name: string, labels = {}) {
  const placement = { 'topology.kubernetes.io/zone': name[0], 'example.com/pool': 'main' }
  const zoned = node(name, { labels: { ...placement, ...labels } })
  zoned.status.allocatable = { ...zoned.status.capacity }
  return zoned
}

/** Returns the pods of a workload, one for each node. Without a node, a pod is Pending. Owners are rebuilt. */
export function podsOf(app, nodeNames, { kind = 'ReplicaSet', apiVersion = 'apps/v1', cpu = '0', ...spec } = {}) {
  const isHashed = kind === 'ReplicaSet'
  const owner = { apiVersion, kind, name: isHashed ? `${app}-h` : app, uid: `uid-${app}`, controller: true }
  const tolerations = ['not-ready', 'unreachable'].map(state => ({
    key: `node.kubernetes.io/${state}`,
    operator: 'Exists',
    effect: 'NoExecute',
    ...(kind !== 'DaemonSet' && { tolerationSeconds: 10 })
  }))
  const running = {
    phase: 'Running',
    conditions: ['PodScheduled', 'Initialized', 'ContainersReady', 'Ready'].map(type => isTrue(type))
  }
  return nodeNames.map((nodeName, index) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: `${app}-${index}`,
      namespace: 'default',
      uid: `uid-${app}-${index}`,
      labels: { app, ...(isHashed && { 'pod-template-hash': 'h' }) },
      ...(kind !== 'Pod' && { ownerReferences: [owner] })
    },
    spec: {
      ...(nodeName && { nodeName }),
      containers: [{ name: 'main', image: 'example/app', resources: { requests: { cpu } } }],
      tolerations,
      ...spec
    },
    status: nodeName === undefined ? { phase: 'Pending' } : running
  }))
}

export function statefulSetOf([pod, ...others]) {
  const { name, uid } = pod.metadata.ownerReferences[0]
  const { nodeName: _, ...spec } = pod.spec
  const { labels } = pod.metadata
  return {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name, namespace: 'default', uid },
    spec: { replicas: 1 + others.length, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } }
  }
}

export const budget = (app, spec) => ({
  apiVersion: 'policy/v1',
  kind: 'PodDisruptionBudget',
  metadata: { name: app, namespace: 'default' },
  spec: { selector: { matchLabels: { app } }, ...spec }
})

export const listOf = (items: readonly object[]) => ({ apiVersion: 'v1', items, kind: 'List' })

/** `listedKinds` are those of which the export has a list, even if it is empty. */
export function exportOf(objects: readonly object[], listedKinds = ['PodDisruptionBudget']) {
  const { manifests } = parseExport(JSON.stringify(listOf(objects)), 'prod.json')
  return toClusterExport({ manifests, listedKinds }, loadSchemas)
}
