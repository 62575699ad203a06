// The two runs of a forked simulation: the original, and its one fork.
//
// The page's history always holds the shown run, so the views know of only one. A new fork takes the place of the old
// one, and only if the user agrees. The original stays until the user closes it.

import { type Signal, signal } from '@preact/signals'
import { ClusterHistory } from '../../../observability/history/cluster/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import type { InjectedFault } from '../playground/index.js'
import type { RunPair } from './trace-source.js'

/** What the forks need of the page's playback. */
export interface ForkPlayback {
  /** Stops a replay of the past where it is, and returns that time. It returns undefined in the present. */
  hold(): number | undefined
  /** Pauses at this time, while `replace` puts another run into the page's history. */
  showRun(us: number, replace: () => void): void
}

export class ForkedRuns {
  /** The history of the run that is not shown, if there is one. */
  readonly otherHistory: Signal<ClusterHistory | undefined> = signal(undefined)
  /** This is set while the user is asked whether to discard the fork. It takes the answer. */
  readonly answerDiscard: Signal<((isAgreed: boolean) => void) | undefined> = signal(undefined)
  readonly #runs: RunPair | undefined
  readonly #history: ClusterHistory
  readonly #playback: ForkPlayback

  constructor(runs: RunPair | undefined, history: ClusterHistory, playback: ForkPlayback) {
    this.#runs = runs
    this.#history = history
    this.#playback = playback
    if (runs?.other !== undefined) this.otherHistory.value = new ClusterHistory()
  }

  addToOther(records: readonly TraceRecord[], us: number): void {
    const history = this.otherHistory.value
    history?.add(records)
    history?.advanceTo(us)
  }

  /**
   * Makes the shown run a fork, which may then be rewound, and calls `proceed`. That happens at once, unless the user
   * has to be asked. If the user keeps the old fork, nothing changes and the result is false.
   */
  async fork(proceed: () => void | Promise<void>): Promise<boolean> {
    if (this.otherHistory.value !== undefined && !(await this.#askToDiscard())) return false
    this.#keepOriginal()
    await proceed()
    return true
  }

  /** Replays the shown run without these faults, as a fork. */
  async forkWithout(faults: readonly InjectedFault[]): Promise<void> {
    await this.fork(() => this.#runs?.leaveOut(faults, this.#playback.hold()))
  }

  /** Shows the other run, and pauses it at this time or at its end. */
  switchRuns(us: number): void {
    const other = this.otherHistory.value
    if (other === undefined) return
    this.#playback.showRun(us, () => {
      this.#runs?.switchRuns()
      this.#history.swapWith(other)
    })
  }

  closeOther(): void {
    this.#runs?.closeOther()
    this.otherHistory.value = undefined
  }

  /** A request that arrives while the question is open is declined, because the answer is not meant for it. */
  async #askToDiscard(): Promise<boolean> {
    if (this.answerDiscard.value !== undefined) return false
    this.#playback.hold()
    const isAgreed = await new Promise<boolean>(resolve => {
      this.answerDiscard.value = resolve
    })
    this.answerDiscard.value = undefined
    return isAgreed
  }

  #keepOriginal(): void {
    const runs = this.#runs
    const isKeptAlready = runs?.other !== undefined && runs.isForkShown
    if (runs === undefined || isKeptAlready) return
    runs.keepOriginal()
    const history = this.#history.copy()
    // The copy's worker will deliver what was recorded after the end of the last batch.
    history.truncate(runs.shown.nowUs)
    if (this.otherHistory.value === undefined) this.otherHistory.value = history
    else this.otherHistory.value.swapWith(history)
  }
}
