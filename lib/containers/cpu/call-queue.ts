// Says how long a call takes, given the queue that it finds. The functions are pure.
//
// A server works off its calls in order, even those whose client has given up. If its queue is full, the kernel drops
// new connections, and their clients try again.

export interface CpuCapacity {
  /** The cores that the container's calls can get now. */
  readonly cores: number
  /** Whether its own limit sets that number, and not the other containers or the size of its node. */
  readonly isThrottled: boolean
}

export interface QueueState extends CpuCapacity {
  readonly callMs: number
  /** The CPU time of the calls that wait. */
  readonly backlogMs: number
  /** The CPU time that all calls have had so far. */
  readonly servedMs: number
  /** The cores that the floods' calls ask for. */
  readonly offeredCores: number
  /** The share of the floods' calls that finds room in the queue. */
  readonly admittedShare: number
}

/** This is the default backlog of nginx, Apache's httpd, Node and Redis. */
export const queueLengthMax = 511
/** Linux sends a connection's first packet again after this time, and then doubles the wait. */
export const synResendMs = 1_000
/** A container can use its limit's share of this period at full speed, and then waits for the next. */
const quotaPeriodMs = 100
/** The chance wait grows without bound near full load, but only after a longer time than a queue is ever left alone. */
const loadMax = 0.95

export const synTriesWithin = (timeoutMs: number): number => Math.ceil(Math.log2(timeoutMs / synResendMs + 1))

/** Returns how many more calls fit into the queue. */
export const roomIn = ({ backlogMs, callMs }: QueueState): number =>
  callMs === 0 ? Number.POSITIVE_INFINITY : Math.max(0, queueLengthMax - backlogMs / callMs)

const loadOf = ({ offeredCores, cores }: QueueState): number => Math.min(loadMax, offeredCores / cores)

/** Returns how long the container needs for this much CPU time. */
export function workTimeMs(state: QueueState, workMs: number): number {
  if (workMs <= 0) return 0
  if (state.cores === 0) return Number.POSITIVE_INFINITY
  const unusedQuotaMs = state.isThrottled ? quotaPeriodMs * (1 - loadOf(state)) * (1 - Math.min(1, state.cores)) : 0
  return Math.max(0, workMs / state.cores - unusedQuotaMs)
}

/**
 * Returns a quantile of the wait that comes from a flood's calls arriving at random, although the container keeps up
 * on average. It has the mean of an M/D/1 queue (Pollaczek and Khinchine), and an exponential tail.
 */
export function chanceWaitMs(state: QueueState, quantile: number): number {
  const load = state.cores === 0 ? 0 : loadOf(state)
  if (1 - quantile >= load) return 0
  const meanMs = state.callMs / state.cores / (2 * (1 - load))
  return meanMs * Math.log(load / (1 - quantile))
}
