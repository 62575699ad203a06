// Builds the Kubernetes objects that the controllers' table tests use.

import type { Deployment, Node, Pod, ReplicaSet, Taint } from '../../../../../lib/kubernetes/kinds/index.js'
import { formatTime, type IntOrString } from '../../../../../lib/kubernetes/object/index.js'

export const nowMs = 1_767_225_600_000
export const now = formatTime(nowMs)
export const ago = (seconds: number): string => formatTime(nowMs - seconds * 1000)

export interface TestPodOptions {
  node?: string
  phase?: string
  ready?: number // How many seconds ago the pod became ready. The pod is not ready if this is undefined.
  restarts?: number
  age?: number
  cost?: string
  deleted?: boolean
  labels?: Record<string, string>
  ip?: string
  owner?: string
}

export function pod(name: string, options: TestPodOptions = {}): Pod {
  const {
    node = 'n1',
    phase = 'Running',
    ready,
    restarts = 0,
    age = 100,
    cost,
    deleted,
    labels = { app: 'web' },
    ip,
    owner
  } = options
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      namespace: 'default',
      uid: `uid-${name}`,
      creationTimestamp: ago(age),
      labels,
      ...(cost === undefined ? {} : { annotations: { 'controller.kubernetes.io/pod-deletion-cost': cost } }),
      ...(deleted === true ? { deletionTimestamp: now } : {}),
      ...(owner === undefined
        ? {}
        : {
            ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'rs', uid: owner, controller: true }]
          })
    },
    spec: { containers: [{ name: 'c', image: 'i' }], ...(node === '' ? {} : { nodeName: node }) },
    status: {
      phase,
      ...(ip === undefined ? {} : { podIP: ip, podIPs: [{ ip }] }),
      conditions:
        ready === undefined
          ? [{ type: 'Ready', status: 'False' }]
          : [{ type: 'Ready', status: 'True', lastTransitionTime: ago(ready) }],
      containerStatuses: [{ name: 'c', image: 'i', imageID: '', ready: ready !== undefined, restartCount: restarts }]
    }
  }
}

export let replicaSetCount = 0
export function replicaSet(
  replicas: number,
  available = replicas,
  annotations: Record<string, string> = {},
  name = `rs-${++replicaSetCount}`
): ReplicaSet {
  return {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    metadata: {
      name,
      namespace: 'default',
      uid: `uid-${name}`,
      creationTimestamp: ago(1000 - replicaSetCount),
      annotations,
      generation: 1
    },
    spec: {
      replicas,
      selector: { matchLabels: { app: 'web' } },
      template: { metadata: { labels: { app: 'web' } }, spec: { containers: [] } }
    },
    status: { replicas, readyReplicas: available, availableReplicas: available, observedGeneration: 1 }
  }
}

export function deployment(
  replicas: number,
  maxSurge: IntOrString = '25%',
  maxUnavailable: IntOrString = '25%',
  extra: Partial<Deployment['spec']> = {}
): Deployment {
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'web', namespace: 'default', uid: 'uid-web', generation: 1 },
    spec: {
      replicas,
      selector: { matchLabels: { app: 'web' } },
      strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge, maxUnavailable } },
      template: { metadata: { labels: { app: 'web' } }, spec: { containers: [] } },
      ...extra
    }
  }
}

export const node = (conditions: Record<string, string>, taints: Taint[] = [], unschedulable = false): Node => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name: 'n1', uid: 'u', creationTimestamp: ago(1000) },
  spec: { taints, ...(unschedulable ? { unschedulable } : {}) },
  status: {
    conditions: Object.entries(conditions).map(([type, status]) => ({
      type,
      status,
      lastHeartbeatTime: now,
      lastTransitionTime: now
    }))
  }
})
