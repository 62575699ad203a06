// Defines the workload and the disruptions that are applied to both kabuki and upstream Kubernetes.

import { setTimeout as sleep } from 'node:timers/promises'
import type { UpstreamCluster } from './upstream-cluster.js'

export const clientNode = 'worker-1'
export const targetNode = 'worker-3'
export const nodeNames = [clientNode, 'worker-2', targetNode]

export interface Disruption {
  readonly name: string
  /** Calls are counted for this long after the disruption starts. */
  readonly windowMs: number
  /** Set if the control plane can detect the disruption only through missing heartbeats. */
  readonly stopsHeartbeats?: true
  /** The step that causes the disruption in a kabuki experiment. */
  readonly step: object
  readonly applyToUpstream: (cluster: UpstreamCluster) => unknown
}

export interface Trial {
  readonly calls: number
  readonly failed: number
  /** The time from the start of the first failed call until the call after the last failed one is due. */
  readonly outageMs: number
}

export type RunTrial = (disruption: Disruption, round: number, rounds: number) => Promise<Trial>

/** Starts a cluster, lets `use` run trials on it, and stops it. */
export type TrialCluster = (use: (runTrial: RunTrial) => Promise<void>) => Promise<void>

type Kubectl = (...args: string[]) => Promise<string>

const newTemplate = { spec: { template: { metadata: { annotations: { revision: '2' } } } } }

export const disruptions: readonly Disruption[] = [
  {
    name: 'A node dies',
    windowMs: 65_000,
    stopsHeartbeats: true,
    step: { fault: { action: 'kill', targets: [targetNode], power: true, stayDown: true } },
    applyToUpstream: cluster => cluster.powerOff(targetNode)
  },
  {
    name: 'A node is partitioned',
    windowMs: 65_000,
    stopsHeartbeats: true,
    step: { fault: { action: 'partition', targets: [targetNode] } },
    applyToUpstream: cluster => cluster.node(targetNode).cut()
  },
  {
    name: 'A pod is killed',
    windowMs: 15_000,
    step: { fault: { action: 'kill', targets: ['pod/app=web'], pick: 1 } },
    applyToUpstream: cluster => cluster.killContainer(targetNode, 'web')
  },
  {
    name: 'A node is drained',
    windowMs: 15_000,
    step: { drain: targetNode },
    applyToUpstream: cluster => cluster.kubectl('drain', targetNode)
  },
  {
    name: 'A rollout without preStop',
    windowMs: 15_000,
    step: { patch: 'deployment/web', with: newTemplate },
    applyToUpstream: cluster => cluster.kubectl('patch', 'deployment/web', '--patch', JSON.stringify(newTemplate))
  }
]

export const heartbeatMs = 10_000
/**
 * A shell command that waits until midway between two heartbeats. A node's grace period counts from its last heartbeat,
 * so the fault must always come at the same point.
 */
export const untilMidHeartbeat = `{ kubectl -n kube-node-lease get lease ${targetNode} --watch-only 2>/dev/null & } | grep -q . &&
  sleep ${heartbeatMs / 2_000}`

/** A Service with one nginx pod on each node except the client's. */
export function manifestsOf(image: string): object[] {
  const [metadata, labels, hostname] = [{ name: 'web' }, { app: 'web' }, 'kubernetes.io/hostname']
  const selector = { matchLabels: labels }
  const nodeSelectorTerms = [{ matchExpressions: [{ key: hostname, operator: 'NotIn', values: [clientNode] }] }]
  const spec = {
    containers: [{ name: 'web', image, readinessProbe: { httpGet: { port: 80 }, periodSeconds: 2 } }],
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
    topologySpreadConstraints: [
      {
        maxSkew: 1,
        topologyKey: hostname,
        whenUnsatisfiable: 'DoNotSchedule',
        nodeTaintsPolicy: 'Honor',
        labelSelector: selector
      }
    ]
  }
  return [
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: { replicas: 2, selector, template: { metadata: { labels }, spec } }
    },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: labels, ports: [{ port: 80 }] } }
  ]
}

/** kube-proxy limits how often it writes its rules, so a disruption waits this long after the pods are ready. */
export const settleMs = 3_000
const pollMs = 500
const recoveryMsMax = 120_000

/**
 * Waits until all nodes are schedulable, and deletes the previous trial's pods so that their restart counts do not
 * carry over.
 */
export async function resetWorkload(kubectl: Kubectl): Promise<void> {
  const endMs = performance.now() + recoveryMsMax
  while (
    (await kubectl('get', 'nodes', '-o=jsonpath={range .items[*]}{.metadata.name}{.spec.taints},{end}')) !==
    `${nodeNames},`
  ) {
    if (performance.now() > endMs) throw new Error(`a node is missing or tainted:\n${await kubectl('get', 'nodes')}`)
    await sleep(pollMs)
  }
  await kubectl('delete', 'deployment/web', '--ignore-not-found', '--cascade=foreground', '--timeout=2m')
}
