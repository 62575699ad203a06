// Skips the time in which a run only waits, if the operator follows the cluster's clock.

import type { SkipParams, SkipReply } from '../../../hosts/threads/index.js'
import { callControl, controlSocketPath } from '../../../io/control/node/index.js'
import type { RunningCluster } from '../../index.js'
import type { ClusterRecorder } from './cluster-recorder.js'
import type { OperatorSupervisor } from './operator-supervisor.js'

/** Calls are kept short, because the runner must react to its faults and to an abort. */
const callMs = 300
const responseTimeoutMs = 60_000

export class RunClock {
  readonly #cluster: RunningCluster
  readonly #recorder: ClusterRecorder
  readonly #operator: OperatorSupervisor
  #isFollowed: boolean | undefined

  constructor(cluster: RunningCluster, recorder: ClusterRecorder, operator: OperatorSupervisor) {
    this.#cluster = cluster
    this.#recorder = recorder
    this.#operator = operator
  }

  get isFollowed(): boolean {
    return this.#isFollowed === true
  }

  /**
   * Finds out whether the operator follows the cluster's clock. A program connects to the clock before its first
   * request, so a single check after that request is conclusive.
   */
  async check(): Promise<boolean> {
    const { leader } = this.#operator
    const { pid } = leader
    if (this.#isFollowed !== undefined || pid === undefined || this.#recorder.operatorRequests.length === 0)
      return this.isFollowed
    const follows = await leader.followsClock()
    if (follows || leader.pid === pid) this.#isFollowed = follows
    return this.isFollowed
  }

  async nowMs(): Promise<number> {
    const reply = await callControl(
      controlSocketPath(this.#cluster.dataDir),
      { method: 'clock', params: {} },
      responseTimeoutMs
    )
    return Date.parse((reply as { readonly clusterTime: string }).clusterTime)
  }

  /** Skips up to `ms` of idle time. It skips nothing while a process of the operator is starting or has just exited. */
  async skip(ms: number, options: Pick<SkipParams, 'steps' | 'untilRequest' | 'stepMsMax'>): Promise<SkipReply> {
    const params: SkipParams = { ...options, ms: Math.ceil(ms), forMs: callMs, users: this.#operator.expectedUsers }
    const socket = controlSocketPath(this.#cluster.dataDir)
    const reply = (await callControl(socket, { method: 'skipIdle', params }, responseTimeoutMs)) as SkipReply
    this.#recorder.skippedMs += reply.skippedMs
    return reply
  }
}
