// Answers the questions of the Watches view from one state of the history: which writes there are to choose from, how
// each has spread, and who watches what.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { FanOut } from './fan-out.js'
import { nameGroup, roleOf } from './grouping.js'
import { type LossPeriod, lossPeriodsOf, type RulePeriod, rulePeriodsOf } from './obstacles.js'
import { FanOutLayout } from './picture.js'
import { endOf, type Watcher, WatchIndex } from './watch-streams.js'
import { chooseWrite, findFirstMissed, offeredWrites } from './write-choice.js'
import { type Write, WriteLog } from './writes.js'

export interface WriteChoice {
  readonly write: Write
  readonly text: string
  /** The number of API servers and watchers that are behind on it. */
  readonly behind: number
}

/** A younger renewal may just be on its way over a slow link. */
const renewalAgeUsMin = 1_000_000

export class Watches {
  readonly writes: WriteLog
  readonly #history: ClusterHistory
  readonly #index: WatchIndex
  readonly #rules: readonly RulePeriod[]
  readonly #losses: readonly LossPeriod[]
  /** A playback asks for the same write in every frame. */
  #lastLayout: FanOutLayout | undefined

  constructor(history: ClusterHistory) {
    this.#history = history
    this.#index = new WatchIndex(history)
    this.#rules = rulePeriodsOf(history)
    this.#losses = lossPeriodsOf(history)
    this.writes = new WriteLog(history)
  }

  /**
   * Returns the write to show at a moment, if the user has not chosen one. An API server that is cut off from a quiet
   * cluster lacks only heartbeats, so one of those is shown then.
   */
  interestingAt(us: number): Write | undefined {
    const isMissed = (write: Write | undefined): boolean => {
      const fanOut = write && this.fanOutOf(write)
      return fanOut !== undefined && fanOut.behindAt(fanOut.servers, us).length > 0
    }
    const chosen = chooseWrite(this.writes.recent(us), {
      countWatchers: ({ resource }) => this.#index.watchersOf(resource).length,
      isTraced: write => this.fanOutOf(write).member !== undefined
    })
    if (isMissed(chosen)) return chosen
    const renewal = findFirstMissed(this.writes.latestRenewals(us - renewalAgeUsMin), id =>
      isMissed(this.writes.find(id))
    )
    return renewal === undefined ? chosen : this.writes.find(renewal)
  }

  /** Returns the writes to offer at a moment, newest first. */
  choicesAt(us: number): WriteChoice[] {
    return offeredWrites(this.writes.recent(us)).map(write => {
      const fanOut = this.fanOutOf(write)
      const behind = fanOut.behindAt([...fanOut.servers, ...fanOut.watchers], us)
      return { write, text: this.writes.describe(write), behind: behind.length }
    })
  }

  fanOutOf(write: Write): FanOut {
    return new FanOut(this.#history, this.#index, this.#rules, this.#losses, write)
  }

  layoutOf(write: Write): FanOutLayout {
    const last = this.#lastLayout?.fanOut.write
    if (this.#lastLayout !== undefined && last?.revision === write.revision && last.key === write.key)
      return this.#lastLayout
    const { writes } = this
    const describe = (effect: Write): string => writes.describe(effect)
    this.#lastLayout = new FanOutLayout(this.fanOutOf(write), writes.effectsOf(write), describe, this.#history.untilUs)
    return this.#lastLayout
  }

  /** Returns the names of each resource's watchers at a moment. */
  watchersAt(us: number): { readonly resource: string; readonly names: readonly string[] }[] {
    const isWatching = (watcher: Watcher): boolean =>
      watcher.streams.some(({ openedUs }) => openedUs <= us) && us < endOf(this.#history, watcher)
    return this.#index.resources.sort().flatMap(resource => {
      const roles = Map.groupBy(this.#index.watchersOf(resource).filter(isWatching), watcher => roleOf(watcher))
      return roles.size === 0 ? [] : { resource, names: [...roles.values()].map(nameGroup).sort() }
    })
  }
}
