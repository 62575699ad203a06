// Groups a probe's outages into periods. While one of three pods is dead, every third call fails at random. That is a
// hundred short outages, but one period to a user.

import type { Outage } from './outage-tracker.js'
import { type RunClock, skipsOf, toClusterMs, totalAdvanceMs } from './run-clock.js'

/** One outage, or a time during which calls failed again and again. Its times are the cluster's. */
export interface FailurePeriod extends Pick<Outage, 'why' | 'isOver' | 'fault'> {
  readonly clusterAtMs: number
  readonly clusterLastedMs: number
  /** The skipped time just before and after the period. The period may have lasted this much longer. */
  readonly uncertainMs: number
  readonly calls: number
  readonly failedCalls: number
  readonly outageCount: number
}

/** An outage with the position of its first call among all calls, and the start of its last call. */
export interface NumberedOutage extends Outage {
  readonly firstCall: number
  readonly lastCallMs: number
}

interface OutageGroup {
  /** The first outages, up to `mergedOutagesMin`. */
  readonly head: readonly [NumberedOutage, ...NumberedOutage[]]
  readonly last: NumberedOutage
  readonly failedCalls: number
  readonly outageCount: number
}

/** A longer run of successful calls ends a period. If a tenth of the calls fail, 1 in 200 runs is that long. */
const successesInPeriodMax = 50
/** Fewer outages than this are easier to read one by one. */
const mergedOutagesMin = 5
const groupsMax = 1_000

const groupOf = (outage: NumberedOutage): OutageGroup => ({
  head: [outage],
  last: outage,
  failedCalls: outage.calls,
  outageCount: 1
})

const spanOf = ({ head: [first], last }: OutageGroup): number => last.atMs + last.lastedMs - first.atMs

function isContinuedBy({ last }: OutageGroup, outage: NumberedOutage): boolean {
  const successes = outage.firstCall - last.firstCall - last.calls
  return successes <= successesInPeriodMax && outage.fault === last.fault
}

/** Adds the next outage to the groups. Beyond `groupsMax`, the shortest earlier group is dropped. */
function addOutage(groups: OutageGroup[], outage: NumberedOutage): void {
  const latest = groups.at(-1)
  if (latest !== undefined && isContinuedBy(latest, outage)) {
    groups[groups.length - 1] = {
      head: latest.head.length < mergedOutagesMin ? [...latest.head, outage] : latest.head,
      last: outage,
      failedCalls: latest.failedCalls + outage.calls,
      outageCount: latest.outageCount + 1
    }
    return
  }
  if (groups.length >= groupsMax) {
    const spans = groups.map(spanOf)
    groups.splice(spans.indexOf(Math.min(...spans)), 1)
  }
  groups.push(groupOf(outage))
}

export class FailurePeriods {
  readonly #groups: OutageGroup[] = []
  readonly #intervalMs: number

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs
  }

  /** Records an outage that has ended. Outages must be recorded in order. */
  add(outage: NumberedOutage): void {
    addOutage(this.#groups, outage)
  }

  /** `ongoing` is the outage that has not ended, if there is one. */
  report(clock: RunClock, ongoing: NumberedOutage | undefined): FailurePeriod[] {
    const groups = [...this.#groups]
    if (ongoing !== undefined) addOutage(groups, ongoing)
    return groups
      .flatMap(group => (group.outageCount < mergedOutagesMin ? group.head.map(groupOf) : [group]))
      .map(group => this.#toPeriod(group, clock))
  }

  #toPeriod({ head: [first], last, failedCalls, outageCount }: OutageGroup, clock: RunClock): FailurePeriod {
    const endMs = last.atMs + last.lastedMs
    // Where only some calls fail, a few successes do not show that the period is over.
    const marginMs = outageCount === 1 ? 0 : this.#intervalMs * successesInPeriodMax
    const adjacentSkips = skipsOf(clock).filter(({ atMs, untilMs }) => {
      const isJustBefore = untilMs <= first.atMs && first.atMs - untilMs < marginMs + this.#intervalMs
      const isJustAfter = atMs >= last.lastCallMs && atMs <= endMs + marginMs
      return isJustBefore || isJustAfter
    })
    const clusterAtMs = toClusterMs(clock, first.atMs)
    // Skipped time after the last failed call does not count, because the calls may have succeeded during it.
    const clusterEndMs = toClusterMs(clock, last.lastCallMs) + (endMs - last.lastCallMs) * clock.scale
    return {
      clusterAtMs,
      clusterLastedMs: Math.round(clusterEndMs - clusterAtMs),
      uncertainMs: totalAdvanceMs(adjacentSkips),
      calls: last.firstCall + last.calls - first.firstCall,
      failedCalls,
      outageCount,
      why: first.why,
      isOver: last.isOver,
      fault: first.fault
    }
  }
}
