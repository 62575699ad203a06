// Defines the interface of scheduler plugins. A plugin filters nodes, scores them, or does both.
//
// The built-in plugins are plain objects in `plugins/`. A plugin is called once per pod and returns a function to apply
// to each node, or undefined if it does not apply to the pod (like Skip in upstream's PreFilter and PreScore). It keeps
// no state between pods.

import type { Feature, Gates } from '../../feature-gates/index.js'
import type { ConfigReader } from '../../object/index.js'
import type { Cluster } from '../cache/cluster.js'
import type { NodeFacts, NodeInfo } from './node-info.js'
import type { PodInfo } from './pod-info.js'

export const scoreMax = 100

export interface Rejection {
  readonly reasons: readonly string[]
  /** Whether removing pods could help. If not, preemption is pointless (UnschedulableAndUnresolvable). */
  readonly resolvable: boolean
}

/**
 * Thrown by a plugin that cannot reach a decision. The scheduling attempt fails, and the pod is retried after its
 * backoff.
 */
export class PluginError extends Error {}

export type NodeFilter = (node: NodeInfo) => Rejection | undefined

export interface FilterStart {
  readonly filter?: NodeFilter
  /** The names of the only nodes that can fit the pod. */
  readonly only?: ReadonlySet<string>
  /** Set if no node can fit the pod. */
  readonly rejected?: Rejection
}

export interface NodeScorer {
  score(node: NodeInfo): number
  /** Scales the scores of all nodes to the range 0 to `scoreMax`. Omit it if they are already in that range. */
  normalize?(scores: number[], nodes: readonly NodeInfo[]): void
}

export interface Plugin {
  readonly name: string
  /**
   * Returns true to keep a pod out of scheduling until an object that it needs exists. The pod's status is not updated
   * meanwhile (upstream's PreEnqueue).
   */
  readonly holds?: (pod: PodInfo, cluster: Cluster) => boolean
  readonly filter?: (pod: PodInfo, cluster: Cluster) => FilterStart | undefined
  readonly score?: (pod: PodInfo, cluster: Cluster, nodes: readonly NodeInfo[]) => NodeScorer | undefined
  readonly weight?: number // Multiplies the plugin's score.
  /** The plugin runs only in clusters that have this feature. */
  readonly gate?: Feature
  /** The plugin scores only in clusters that have this feature. */
  readonly scoreGate?: Feature
  /** For DynamicResources: how long devices may take to become ready. */
  readonly bindingTimeoutMs?: number
  /**
   * Set this if the result depends only on the node and on what all pods of a batch share
   * (`equivalent-pod-batches.ts`). The plugin is then not called again for an unchanged node, except after a rejection
   * or for a normalized score.
   */
  readonly isLocal?: true
  /** Whether a pod that this plugin rejected may be schedulable after this event (upstream's queueing hints). */
  readonly helpedBy?: (event: ClusterEvent, pod: PodInfo, cluster: Cluster) => boolean
  /** Marks a user's plugin, which is called outside the scheduler's thread. */
  readonly isElsewhere?: true
  /** Returns the plugin configured with the user's arguments (`pluginConfig`). Omit it if the plugin takes none. */
  readonly configured?: (args: ConfigReader, gates: Gates) => Plugin
}

/** An event that may make an unschedulable pod schedulable. */
export type ClusterEvent =
  | { readonly type: 'nodeAdded'; readonly node: NodeInfo }
  | { readonly type: 'nodeUpdated'; readonly node: NodeInfo; readonly before: NodeFacts }
  | { readonly type: 'nodeDeleted'; readonly before: NodeFacts }
  | { readonly type: 'podAssigned'; readonly pod: PodInfo }
  // Sent only for pods that are assigned to a node.
  | { readonly type: 'podUpdated'; readonly pod: PodInfo; readonly before: PodInfo }
  // `wasNominated` means that the node had only reserved capacity for the pod.
  | { readonly type: 'podGone'; readonly pod: PodInfo; readonly wasNominated?: true }
  | { readonly type: 'namespaceUpdated'; readonly name: string }
  // `claim` is the key of the changed claim. It is absent for any other storage change, such as that of a volume or
  // class.
  | { readonly type: 'storageUpdated'; readonly claim?: string }
  | { readonly type: 'devicesUpdated' }

export const rejection = (reason: string, resolvable: boolean): Rejection => ({ reasons: [reason], resolvable })

/**
 * Scales the scores so that the highest becomes `scoreMax`, like upstream's `DefaultNormalizeScore`. With `reverse`,
 * the lowest input gets the best score.
 */
export function normalizeByMax(scores: number[], reverse: boolean): void {
  let max = 0
  for (const score of scores) if (score > max) max = score
  for (let i = 0; i < scores.length; i++) {
    const share = max === 0 ? 0 : Math.floor((scoreMax * (scores[i] as number)) / max)
    scores[i] = reverse ? scoreMax - share : share
  }
}

/** Whether the event added a node that satisfies the predicate, or changed a node so that it newly satisfies it. */
export function becameFit(event: ClusterEvent, predicate: (facts: NodeFacts) => boolean): boolean {
  switch (event.type) {
    case 'nodeAdded':
      return predicate(event.node.facts)
    case 'nodeUpdated':
      return predicate(event.node.facts) && !predicate(event.before)
    default:
      return false
  }
}
