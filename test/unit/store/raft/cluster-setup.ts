// Creates Raft test clusters, and elects the leader that a scenario needs.

import type { Message, RaftLimits } from '../../../../lib/store/raft/index.js'
import { RaftTestCluster } from './test-cluster.js'

/**
 * Each member has a fixed election jitter, and `a` has the smallest. Only the first random number of each incarnation
 * differs, because it determines where read batch ids start.
 */
export function createCluster(size: number, limits: Partial<RaftLimits> = {}, asyncSave = false): RaftTestCluster {
  let incarnations = 0
  const random = (id: string): (() => number) => {
    let hasDrawn = false
    const jitter = (id.charCodeAt(0) - 97) / 6
    return () => {
      if (hasDrawn) return jitter
      hasDrawn = true
      return ++incarnations / 100
    }
  }
  return new RaftTestCluster({ size, limits, random, asyncSave })
}

export function clusterWithLeader(size: number, limits: Partial<RaftLimits> = {}): RaftTestCluster {
  const cluster = createCluster(size, limits)
  elect(cluster, 'a')
  cluster.advanceTicks(1)
  return cluster
}

export function elect(cluster: RaftTestCluster, id: string): void {
  for (let i = 0; i < 5 && !cluster.raft(id).isLeader; i++) {
    cluster.act(id, raft => raft.campaign())
    cluster.settle()
  }
}

export function proposeMany(cluster: RaftTestCluster, id: string, count: number, size = 1): void {
  for (let i = 0; i < count; i++) cluster.propose(id, String(i).padStart(size, '.'))
}

export const ofType = <T extends Message['type']>(
  messages: readonly Message[],
  type: T
): Extract<Message, { type: T }>[] =>
  messages.filter((message): message is Extract<Message, { type: T }> => message.type === type)

/**
 * Makes `id` campaign until it has won. Vote and pre-vote messages are delivered until then, and all other messages are
 * dropped.
 */
export function electByVotesOnly(cluster: RaftTestCluster, id: string): void {
  for (let i = 0; i < 5 && !cluster.raft(id).isLeader; i++) {
    cluster.act(id, raft => raft.campaign())
    while (!cluster.raft(id).isLeader && cluster.network.length > 0) {
      if (cluster.network[0]?.type.toLowerCase().includes('vote')) cluster.deliver(0)
      else cluster.network.shift()
    }
  }
}

/** Makes followers give up their leader, as after an election timeout. Their pre-votes are lost. */
export function forgetLeader(cluster: RaftTestCluster, ...ids: readonly string[]): void {
  for (const id of ids) cluster.act(id, raft => raft.campaign())
  const others = cluster.network.filter(({ type }) => type !== 'preVote')
  cluster.network.splice(0, cluster.network.length, ...others)
}
