// Decides how long a step of an advance waits for the cluster to become idle. Giving up too early makes timeouts miss
// that step, and waiting too long slows the advance to real time.

export interface Obstruction {
  /** Either a thread is running or starting, or an actor waits for real I/O. */
  readonly reason: 'busy' | 'io'
  /** For how long the oldest I/O has been pending. */
  readonly ioAgeMs?: number
}

interface BusyLimit {
  readonly ms: number
  /** With fewer turns, a thread is starting or the machine is slow, and the wait continues up to `slowMs`. */
  readonly turns: number
  readonly slowMs: number
}

const patient: BusyLimit = { ms: 2_000, turns: 5_000, slowMs: 10_000 }
/** After a step has given up on a cluster under load, the next ones wait briefly until one finds it idle. */
const underLoad: BusyLimit = { ms: 50, turns: 200, slowMs: 1_000 }
/** A thread that has run few turns for `slowMs` is stuck. */
const brief: BusyLimit = { ms: 50, turns: 0, slowMs: 50 }
/** I/O always gets this long. */
const quickIoMs = 100
/** The limit of the longer waits for I/O in one advance. It is enough for a probe to fail three times. */
const slowIoMsMax = 10_000

/** Quick I/O that never pauses counts as load. */
const isSlowIo = ({ ioAgeMs = 0 }: Obstruction): boolean => ioAgeMs >= quickIoMs

export class Patience {
  /** The total of the longer waits for I/O so far. */
  slowIoMs: number
  readonly #isBrief: boolean
  #busyLimit: BusyLimit
  #lastWaitedMs = 0

  /** `isBrief` is for an advance that moves no timeouts, and so can harm none. */
  constructor(isBrief: boolean, slowIoMs = 0) {
    this.#isBrief = isBrief
    this.#busyLimit = isBrief ? brief : patient
    this.slowIoMs = isBrief ? slowIoMsMax : slowIoMs
  }

  /** Call this after each look at the cluster. The time and the turns count from the start of the step's wait. */
  keepsWaiting(obstruction: Obstruction | undefined, waitedMs: number, turns: number): boolean {
    const isWaiting = obstruction !== undefined && this.#allows(obstruction, waitedMs, turns)
    this.#lastWaitedMs = isWaiting ? waitedMs : 0
    if (isWaiting || this.#isBrief) return isWaiting
    if (obstruction === undefined || isSlowIo(obstruction)) this.#busyLimit = patient
    else this.#busyLimit = turns >= this.#busyLimit.turns && this.#busyLimit !== brief ? underLoad : brief
    return false
  }

  #allows(obstruction: Obstruction, waitedMs: number, turns: number): boolean {
    const limit = this.#busyLimit
    if (!isSlowIo(obstruction)) return waitedMs < (turns < limit.turns ? limit.slowMs : limit.ms)
    this.slowIoMs += waitedMs - this.#lastWaitedMs
    return this.slowIoMs < slowIoMsMax
  }
}
