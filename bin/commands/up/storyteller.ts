// Storyteller: `kabuki up` in the foreground tells what comes of faults, whoever injects them. It is loaded at the first fault, and
// listens only from a fault until all is well again.

import { setTimeout as sleep } from 'node:timers/promises'
import { answerControl, type Cluster } from '../../../lib/cluster/index.js'
import type { FaultList } from '../../../lib/faults/index.js'
import { isSettled } from '../../../lib/page/views/index.js'
import { milestoneLines, StoryLines, verdictLines } from '../../format/story.js'
import { Follower } from '../chaos/follower.js'

/** It stops listening so long after the last fault. The pods of a dead node are replaced after six minutes. */
const listensMs = 10 * 60_000
/** The stream tells of a fault within this time. */
const toldMs = 2_000
const lookMs = 500

export class Storyteller {
  readonly #cluster: Cluster
  readonly #say: (text: string) => void
  #faultMs = 0
  #isTelling = false
  #toldUs = 0 // Up to this moment of the trace, everything was told.

  constructor(cluster: Cluster, say: (text: string) => void) {
    this.#cluster = cluster
    this.#say = say
  }

  /** A fault or a healing has begun. While a story is told, it becomes a part of that one. */
  async hear(): Promise<void> {
    this.#faultMs = performance.now()
    const { pageUrl } = this.#cluster
    if (this.#isTelling || pageUrl === undefined) return
    this.#isTelling = true
    const follower = new Follower(pageUrl)
    try {
      await this.#tell(follower)
    } finally {
      follower.stop()
      this.#isTelling = false
    }
  }

  async #tell(follower: Follower): Promise<void> {
    const lines = new StoryLines()
    for (this.#say(''); !this.#cluster.isStopping; await sleep(lookMs)) {
      const { faults, ended } = (await answerControl(this.#cluster, { method: 'faults', params: {} })) as FaultList
      const quietMs = performance.now() - this.#faultMs
      const actions = follower.aftermath.faultsAfter(this.#toldUs)
      const [first, last] = [actions[0], actions.at(-1)]
      if (first === undefined || last === undefined) {
        if (quietMs > listensMs) return
        continue
      }
      // The last fault is known in both times, the trace's and the wall clock's.
      const endedMs = Math.max(0, ...ended.map(record => record.endedMs ?? 0)) - (Date.now() - quietMs)
      const account = follower.aftermath.accountOf(first, faults.length > 0 ? undefined : last.atUs + Math.max(0, endedMs) * 1000)
      const isLast = (isSettled(account) && quietMs > toldMs) || quietMs > listensMs
      for (const line of lines.next(account, isLast)) this.#say(line)
      if (!isLast) continue
      // Of several faults, nobody can say which one a leader or a write came after.
      if (actions.filter(({ isHarm }) => isHarm).length === 1) this.#say(milestoneLines(account).join('\n'))
      const inForce = faults.map(({ id }) => id)
      this.#say(verdictLines(account, inForce).join('\n'))
      this.#toldUs = account.untilUs
      return
    }
  }
}
