// Reports the effects of faults while `kabuki up` runs in the foreground, regardless of which client injects them. This
// module is loaded at the first fault, and follows the cluster only until it recovers.

import { setTimeout as sleep } from 'node:timers/promises'
import { answerControl, type Cluster, type FirstWrite, type LoggedAction } from '../../../lib/cluster/index.js'
import { isSettled } from '../../../lib/dashboard/views/index.js'
import type { FaultList } from '../../../lib/faults/index.js'
import { milestoneLines, StoryLines, verdictLines } from '../../format/story.js'
import { Follower } from '../chaos/follower.js'

/** How long to keep following after the last fault. A dead node's pods are replaced after six minutes. */
const listensMs = 10 * 60_000
const lookMs = 500

/** The report in progress: its latest action, and how many of its actions were faults. */
interface Story {
  last: LoggedAction
  faults: number
}

export class Storyteller {
  readonly #cluster: Cluster
  readonly #say: (text: string) => void
  #faultMs = 0
  #story: Story | undefined

  constructor(cluster: Cluster, say: (text: string) => void) {
    this.#cluster = cluster
    this.#say = say
  }

  /** Called when a fault or a heal begins. It joins the report in progress, if there is one. */
  async hear(logged: LoggedAction): Promise<void> {
    this.#faultMs = performance.now()
    const { pageUrl } = this.#cluster
    const story = this.#story ?? { last: logged, faults: 0 }
    story.last = logged
    if (logged.action.isHarm) story.faults++
    if (this.#story !== undefined || pageUrl === undefined) return
    this.#story = story
    const follower = new Follower(pageUrl, logged.action.atUs)
    try {
      await this.#tell(follower, logged, story)
    } finally {
      follower.stop()
      this.#story = undefined
    }
  }

  async #tell(follower: Follower, first: LoggedAction, story: Readonly<Story>): Promise<void> {
    const lines = new StoryLines()
    let write: FirstWrite = { action: first.action, isConcerned: false }
    for (this.#say(''); !this.#cluster.isStopping; await sleep(lookMs)) {
      if (write.atUs === undefined)
        write = (await this.#ask<FirstWrite | null>('firstWrite', { id: first.record.id, ifConcerned: true })) ?? write
      const { faults, ended } = await this.#ask<FaultList>('faults', {})
      // The last action has both a trace time and a wall-clock time, so we use it to convert the faults' end times to trace time.
      const { action, record } = story.last
      const endUs = action.atUs + Math.max(0, ...ended.map(({ endedMs = 0 }) => endedMs - record.sinceMs)) * 1000
      const account = follower.aftermath.accountOf(first.action, faults.length > 0 ? undefined : endUs, write, follower.knownUs ?? 0)
      const isLast = isSettled(account) || performance.now() - this.#faultMs > listensMs
      for (const line of [...lines.next(account, isLast), ...follower.lagLines(isLast)]) this.#say(line)
      if (!isLast) continue
      // With several faults, a new leader or first write cannot be attributed to one of them.
      const milestones = story.faults === 1 && first.action.isHarm ? milestoneLines(account) : []
      const inForce = faults.map(({ id }) => id)
      return this.#say([...milestones, ...verdictLines(account, inForce)].join('\n'))
    }
  }

  #ask<T>(method: string, params: object): Promise<T> {
    return answerControl(this.#cluster, { method, params }) as Promise<T>
  }
}
