// Builds the objects of small invented exports.

import { toClusterExport } from '../../../../../lib/tools/exports/index.js'
import { loadSchemas } from '../../../../../lib/tools/exports/node/index.js'

const since = '2026-01-01T00:00:00Z'
const isTrue = type => ({ type, status: 'True', lastTransitionTime: since })

/** The first letter of its name is its zone. */
export function node(name, labels = {}) {
  const capacity = { cpu: '4', memory: '16Gi', pods: '20' }
  const own = { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': name[0], 'example.com/pool': 'main' }
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels: { ...own, ...labels } },
    status: { capacity, allocatable: capacity, conditions: [isTrue('Ready')] }
  }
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
    conditions: ['PodScheduled', 'Initialized', 'ContainersReady', 'Ready'].map(isTrue)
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

export function exportOf(objects, listedKinds = ['PodDisruptionBudget']) {
  const manifests = structuredClone(objects).map(object => ({ object, file: 'export.yaml' }))
  return toClusterExport({ manifests, listedKinds }, loadSchemas)
}
