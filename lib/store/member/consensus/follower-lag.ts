// Lets the leader notice that a follower is slow, paused or cut off, so that it can tell the API servers.
//
// A follower lags if it repeatedly lacks an entry that was committed a sample ago. One that is known to be dead does
// not count, because it refuses requests and so delays none.

import type { StoreLag } from '../../storage/index.js'
import { etcdElectionTimeoutMsOf, hasEtcdTiming, type MemberConfig, requestTimeoutMsOf } from '../config.js'
import type { MemberContext } from '../context.js'
import type { PeerMonitor } from './peer-monitor.js'
import type { RaftView } from './read-only-raft-interface.js'

interface Dependencies {
  readonly config: MemberConfig
  readonly raft: RaftView
  readonly peers: Pick<PeerMonitor, 'isDead'>
}

const sampleIntervalMs = 150
/** One sample may be due to a garbage collection or a busy machine, in the leader as well as in the follower. */
const samplesBehindMin = 2
/** A slow follower catches up between rare writes, so a lag is reported for longer than Leases take to be renewed. */
const reportMs = 5_000

export class FollowerLag {
  /** This is undefined unless a follower has lagged recently. */
  current: StoreLag | undefined
  readonly #deps: Dependencies
  readonly #report: StoreLag
  #sampledMs = Number.NEGATIVE_INFINITY
  #sampledCommit = 0
  #samplesBehind = 0
  #laggedMs = Number.NEGATIVE_INFINITY

  constructor(deps: Dependencies) {
    const { config } = deps
    this.#deps = deps
    this.#report = {
      requestTimeoutMs: requestTimeoutMsOf(etcdElectionTimeoutMsOf(config)),
      hasEtcdTiming: hasEtcdTiming(config)
    }
  }

  /** Call this after each batch. An advance causes no lag, because it takes a step only when the followers are idle. */
  observe({ nowMs }: Pick<MemberContext, 'nowMs'>): void {
    if (nowMs - this.#sampledMs < sampleIntervalMs) return
    const { raft } = this.#deps
    const isBehind = raft.isLeader && this.#isAnyVoterBehind()
    this.#samplesBehind = isBehind ? this.#samplesBehind + 1 : 0
    if (this.#samplesBehind >= samplesBehindMin) this.#laggedMs = nowMs
    this.#sampledMs = nowMs
    this.#sampledCommit = raft.isLeader ? raft.commit : 0
    this.current = nowMs - this.#laggedMs < reportMs ? this.#report : undefined
  }

  #isAnyVoterBehind(): boolean {
    const { raft, peers } = this.#deps
    const followers = raft.status().peers
    return followers.some(({ id, isLearner, match }) => !isLearner && match < this.#sampledCommit && !peers.isDead(id))
  }
}
