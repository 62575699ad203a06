// Creates Raft test clusters, and elects the leader that a scenario needs.

import type { Message, RaftLimits } from '../../../lib/store/raft/index.js'
import { Cluster } from './cluster.js'

/**
 * Each member has a fixed election jitter, and `a` has the smallest. Only the first random number of each incarnation
 * differs, because it determines where read batch ids start.
 */
export function cluster(size: number, limits: Partial<RaftLimits> = {}, asyncSave = false): Cluster {
  let lives = 0
  const random = (id: string): (() => number) => {
    let drawn = false
    const jitter = (id.charCodeAt(0) - 97) / 6
    return () => {
      if (drawn) return jitter
      drawn = true
      return ++lives / 100
    }
  }
  return new Cluster({ size, limits, random, asyncSave })
}

export function led(size: number, limits: Partial<RaftLimits> = {}): Cluster {
  const made = cluster(size, limits)
  elect(made, 'a')
  made.pass(1)
  return made
}

export function elect(made: Cluster, id: string): void {
  for (let i = 0; i < 5 && !made.raft(id).isLeader; i++) {
    made.act(id, raft => raft.campaign())
    made.settle()
  }
}

export function proposeMany(made: Cluster, id: string, count: number, size = 1): void {
  for (let i = 0; i < count; i++) made.propose(id, String(i).padStart(size, '.'))
}

export const ofType = <T extends Message['type']>(messages: readonly Message[], type: T): Extract<Message, { type: T }>[] =>
  messages.filter((message): message is Extract<Message, { type: T }> => message.type === type)

/** Delivers only vote messages, and only until `id` has won. */
export function win(made: Cluster, id: string): void {
  for (let i = 0; i < 5 && !made.raft(id).isLeader; i++) {
    made.act(id, raft => raft.campaign())
    while (!made.raft(id).isLeader && made.network.length > 0) {
      if (made.network[0]?.type.toLowerCase().includes('vote')) made.deliver(0)
      else made.network.shift()
    }
  }
}
