// The work of one container, or of a node's runtime: its queue, the floods that fill it, and what it does besides.
// `NodeCpu` gives it cores and moves its time on.

import type { CpuSettings } from '../../kubernetes/container-environment/index.js'
import { queueLengthMax } from './call-queue.js'
import type { Claim } from './fair-shares.js'
import { UsageHistory } from './usage-history.js'

/** The calls of one flood, as a steady flow. */
export interface CallFlow {
  readonly callsPerSecond: number
  /** The flow ends by itself at this time, so that it does not outlive its sender. */
  readonly untilMs: number
  /** How often a client tries to connect before it gives up. */
  readonly synTries: number
}

/** A container without a request has the least of cgroup's weights, of which a core has 1,024. */
const weightMin = 2 / 1024
/** Steady work leaves the calls at least this share of the container's cores. */
const callShareMin = 0.1
const negligibleMs = 1e-6

export class Cgroup {
  settings: CpuSettings
  isPaused = false
  /** What a stand-in's program uses, such as `stress`. */
  programCores = 0
  backlogMs = 0
  servedMs = 0
  readonly flows = new Map<string, CallFlow>()
  readonly usage = new UsageHistory()

  constructor(settings: CpuSettings) {
    this.settings = settings
  }

  get steadyCores(): number {
    return Math.max(this.settings.steadyCores, this.programCores)
  }

  get callsPerSecond(): number {
    let sum = 0
    for (const { callsPerSecond } of this.flows.values()) sum += callsPerSecond
    return sum
  }

  get offeredCores(): number {
    return (this.callsPerSecond * this.settings.callMs) / 1000
  }

  get hasCalls(): boolean {
    return this.backlogMs > 0 || this.flows.size > 0
  }

  get isFull(): boolean {
    return this.backlogMs > 0 && this.backlogMs > this.#backlogMsMax - this.settings.callMs
  }

  get #backlogMsMax(): number {
    return queueLengthMax * this.settings.callMs
  }

  /** Returns what the cgroup asks of its node, or with `isGreedy`, what it would ask if calls were waiting. */
  claim(isGreedy = this.backlogMs > 0): Claim {
    const { requestCores, limitCores = Number.POSITIVE_INFINITY } = this.settings
    const wantedCores = isGreedy ? limitCores : Math.min(limitCores, this.steadyCores + this.offeredCores)
    return { weight: Math.max(weightMin, requestCores), cores: this.isPaused ? 0 : wantedCores }
  }

  /** Returns the part of the cgroup's cores that its calls can have. */
  coresForCalls(cores: number): number {
    return Math.max(cores - this.steadyCores, cores * callShareMin)
  }

  /** Returns when the cgroup's claim changes by itself, if its calls have these cores. */
  nextChangeMs(nowMs: number, cores: number): number {
    const spareCores = cores - this.offeredCores
    let changeMs = this.backlogMs > 0 && spareCores > 0 ? nowMs + this.backlogMs / spareCores : Infinity
    for (const { untilMs } of this.flows.values()) changeMs = Math.min(changeMs, untilMs)
    return changeMs
  }

  /** Changes the backlog by this much work, or by less if the queue becomes full. */
  fill(workMs: number): void {
    const backlogMs = Math.min(this.backlogMs + workMs, Math.max(this.backlogMs, this.#backlogMsMax))
    this.backlogMs = backlogMs > negligibleMs ? backlogMs : 0
  }

  /** Works for a period in which nothing changes, and returns the CPU time that the calls have had. */
  run(cores: number, fromMs: number, untilMs: number): number {
    const arrivedMs = this.offeredCores * (untilMs - fromMs)
    const usedMs = Math.min(this.backlogMs + arrivedMs, cores * (untilMs - fromMs))
    this.fill(arrivedMs - usedMs)
    this.servedMs += usedMs
    for (const [id, flow] of this.flows) if (flow.untilMs <= untilMs) this.flows.delete(id)
    return usedMs
  }
}
