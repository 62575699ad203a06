// Supervises the operator's processes during one run. It restarts the leading process a few times if that exits, as a
// kubelet would, and tracks when the operator's watches are open.

import type { FailedCall, Program } from '../../index.js'
import {
  endsWithProgrammingError,
  isBackgroundRequest,
  type OperatorExit,
  type TimelineMark
} from '../analysis/index.js'
import type { ClusterRecorder } from './cluster-recorder.js'
import { lastLines } from './explore-error.js'

const restartsMax = 3
const startupExitsMax = 2
const exitLinesMax = 60
/** controller-runtime checks every 100 ms whether its caches have synced, and only then starts to work. */
const warmUpMs = 400

interface ExpectedWatches {
  readonly resources: readonly string[]
  readonly from: number
  readonly graceMs: number
  openedMs?: number
}

export class OperatorSupervisor {
  readonly exits: OperatorExit[] = []
  readonly startupExits: OperatorExit[] = []
  /** The program that is meant to do the work, and that the next `start()` runs. */
  leader: Program
  readonly #recorder: ClusterRecorder
  readonly #mark: (what: TimelineMark['what'], text: string) => void
  /** The resources that the operator watches as soon as it has started. */
  readonly #watched: readonly string[]
  /** Maps each program to the number of its exits that are already recorded. */
  readonly #programs = new Map<Program, number>()
  /** How often the calls of each program to each target had failed when `takeFailedCalls` was last called. */
  readonly #failureCounts = new Map<string, number>()
  /** The number of requests before the latest start. */
  #startedAt = 0
  #expectedWatches: ExpectedWatches | undefined

  constructor(
    program: Program,
    recorder: ClusterRecorder,
    watched: readonly string[],
    mark: (what: TimelineMark['what'], text: string) => void
  ) {
    this.leader = program
    this.#recorder = recorder
    this.#watched = watched
    this.#mark = mark
  }

  /** The API user names of the processes that are running, or whose exit has not been handled yet. */
  get expectedUsers(): string[] {
    return [...this.#programs].flatMap(([{ user, pid, exits }, seen]) =>
      pid !== undefined || exits.length > seen ? [user] : []
    )
  }

  get log(): string {
    const programs = [...this.#programs.keys()]
    return programs.map(({ user, log }) => (programs.length === 1 ? log : `--- ${user}\n${log}`)).join('')
  }

  /** Whether the expected watches are open, and the operator has had a moment to act on their events. */
  get isWatching(): boolean {
    const expected = this.#expectedWatches
    if (expected === undefined) return true
    if (expected.openedMs === undefined) {
      const open = this.#recorder.resources(({ verb }) => verb === 'watch', expected.from)
      if (
        this.#recorder.operatorRequests.length === expected.from ||
        !expected.resources.every(resource => open.includes(resource))
      )
        return false
      expected.openedMs = this.#recorder.nowMs
    }
    return this.#recorder.nowMs - expected.openedMs >= expected.graceMs
  }

  /** The given program becomes the leader, and the previous one is no longer restarted. */
  async start(program = this.leader): Promise<void> {
    const isFirst = this.#programs.size === 0
    await this.expectWatches(this.#watched, isFirst ? 0 : warmUpMs)
    if (this.#programs.keys().every(({ pid }) => pid === undefined)) await this.#recorder.freeLeaderLocks()
    if (!this.#programs.has(program)) this.clearLog(program)
    this.leader = program
    this.#startedAt = this.#recorder.operatorRequests.length
    await program.start()
    this.#mark('started', `The operator starts as ${program.user}`)
  }

  async kill(program = this.leader): Promise<void> {
    if (program.pid === undefined) return
    await program.kill()
    this.#expectedWatches = undefined
    this.#mark('ended', `The operator ${program.user} is killed`)
  }

  /** Expects the operator to open new watches on these resources. */
  async expectWatches(resources: readonly string[], graceMs = warmUpMs): Promise<void> {
    await this.#recorder.pull()
    this.#expectedWatches = { resources, graceMs, from: this.#recorder.operatorRequests.length }
  }

  /** Resolves to the leader's calls that have failed since the last time. */
  async takeFailedCalls(): Promise<FailedCall[]> {
    return (await this.leader.failedCalls()).filter(({ target, reason, count }) => {
      const key = `${this.leader.user} ${reason} ${target}`
      const isNew = this.#failureCounts.get(key) !== count
      this.#failureCounts.set(key, count)
      return isNew
    })
  }

  stopExpecting(): void {
    this.#expectedWatches = undefined
  }

  clearLog(program = this.leader): void {
    program.clear()
    this.#programs.set(program, 0)
  }

  /** Returns whether a process has exited on its own. */
  async handleExits(step: string, mayRestart: boolean): Promise<boolean> {
    for (const [program, seen] of this.#programs) {
      const exit = program.exits[seen]
      if (exit === undefined) continue
      this.#programs.set(program, seen + 1)
      const output = lastLines(program.log, exitLinesMax)
      const isCurable =
        program === this.leader && !endsWithProgrammingError(output) && (await this.#mayStartAgain(step, mayRestart))
      const exits = isCurable ? this.startupExits : this.exits
      exits.push({ step, user: program.user, ...exit, output })
      this.#mark('ended', `The operator ${program.user} exits on its own`)
      if (program !== this.leader) return true
      this.#expectedWatches = undefined
      if (isCurable || (mayRestart && this.exits.length <= restartsMax)) await this.start()
      return true
    }
    return false
  }

  /**
   * Whether the leader was still starting. Without a fault, only a write of its own can make the next start go
   * differently.
   */
  async #mayStartAgain(step: string, mayHaveFault: boolean): Promise<boolean> {
    await this.#recorder.pull()
    const open = this.#recorder.resources(({ verb }) => verb === 'watch', this.#startedAt)
    const isStarting = step === 'start' || !this.#watched.every(resource => open.includes(resource))
    const hasWritten = this.#recorder.operatorRequests
      .slice(this.#startedAt)
      .some(entry => entry.changed && !isBackgroundRequest(entry))
    return isStarting && (mayHaveFault || hasWritten) && this.startupExits.length < startupExitsMax
  }
}
