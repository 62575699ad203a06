// Groups a probe's failed calls into outages, and attributes each to a fault. Times are milliseconds since the start of
// the run, on the host's clock unless their name says otherwise.
//
// An outage lasts from the first failed call to the next successful one. Attribution uses only time: the active fault
// that began last, or else the fault that ended last. Node and pod faults take precedence, because pods keep serving
// without a control plane.

import { firstNames } from '../../../runtime/std/index.js'
import { type ProbeCallResult, probeIntervalMs } from './availability-probe.js'
import { type Backend, backendDoubts, countHastyStops, hastyStopsDoubt } from './backend-pod-tracker.js'
import { couldBeWorse, type ProbeDoubt } from './doubts.js'
import { type FailurePeriod, FailurePeriods, type NumberedOutage } from './failure-periods.js'
import { type Latency, LatencyHistogram } from './latency-histogram.js'
import { type ClockAdvance, plainClock, skipsOf, totalAdvanceMs } from './run-clock.js'

export interface Outage {
  readonly atMs: number
  readonly lastedMs: number
  readonly calls: number
  /** The reason why the first call of the outage failed. */
  readonly why: string
  /** False if no later call succeeded. */
  readonly isOver: boolean
  /** The fault that probably caused the outage, or null if no fault had started. */
  readonly fault: string | null
  /** All faults that were active when the outage began. */
  readonly inForce: readonly string[]
}

export interface ProbeReport {
  readonly calls: number
  readonly answered: number
  /** The fraction of calls that succeeded, from 0 to 1. It is 0 if there were no calls. */
  readonly share: number
  readonly longestOutageMs: number
  /** The longest outage in the cluster's time. If time was skipped, the true one may be longer. */
  readonly clusterLongestOutageMs: number
  /** The time by which the clock advanced while the probe did not call. */
  readonly skippedMs: number
  /** The outages in time order, with those that belong together merged. */
  readonly periods: readonly FailurePeriod[]
  readonly outageCount: number
  /** The outages in time order. Beyond `outagesMax`, only the longest are kept. */
  readonly outages: readonly Outage[]
  /**
   * The period from the first failed call to the end of the last outage, and the number of calls in it. Null if none
   * failed.
   */
  readonly degraded: { readonly atMs: number; readonly lastedMs: number; readonly calls: number } | null
  /** The latency percentiles of the calls that succeeded or timed out, or null if there were none. */
  readonly latencyMs: Latency | null
  /** The nodes from which calls were made, in the order of their first call. */
  readonly nodes: readonly string[]
  /** These include the texts of the doubts, except that of skipped time, of which the run itself warns. */
  readonly warnings: readonly string[]
  readonly doubts: readonly ProbeDoubt[]
}

interface FaultPeriod {
  readonly text: string
  atMs: number
  readonly isOfControlPlane: boolean
  untilMs: number
  /** True if at least one call started while the fault was active. */
  isProbed: boolean
}

const outagesMax = 1_000
const startedShareMin = 0.9
const faultsMax = 1_000
/** A fault that starts up to this long after a call may still affect that call. */
const inFlightMs = probeIntervalMs / 2
/**
 * A fault can still be the cause of an outage this long after it ends, because killed pods and nodes take time to
 * recover.
 */
const recoveryWindowMs = 2_000
/** The end of a fault is polled, so even an instant fault can seem to last this long. */
const instantFaultMs = 2 * probeIntervalMs
const listedMissedFaultsMax = 3
const skippedTimeDoubt = couldBeWorse('calls may have failed in the time that `clock` skipped: use `wait` instead')

export class OutageTracker {
  #calls = 0
  #succeeded = 0
  #outageCount = 0
  #currentOutage: NumberedOutage | undefined
  readonly #periods: FailurePeriods
  readonly #outages: Outage[] = []
  readonly #faults: FaultPeriod[] = []
  readonly #intervalMs: number
  readonly #latency = new LatencyHistogram()
  readonly #nodes = new Set<string>()
  readonly #warnings = new Set<string>()
  readonly #doubtsByText = new Map<string, ProbeDoubt>()
  #backends: readonly Backend[] | undefined
  #degraded: ProbeReport['degraded'] = null
  #callsBeforeFailure = 0
  #hastyStopCount = 0
  #lastCallMs = 0

  constructor(everyMs = probeIntervalMs) {
    this.#intervalMs = everyMs
    this.#periods = new FailurePeriods(everyMs)
  }

  /** Records the warnings, doubts and backend pods of a call, without counting the call. */
  observe({ backends, warnings = [], doubts = [] }: ProbeCallResult): void {
    const before = this.#backends ?? backends ?? []
    const after = backends ?? before
    for (const warning of warnings) this.#warnings.add(warning)
    this.#hastyStopCount += countHastyStops(before, after)
    for (const doubt of [...doubts, ...backendDoubts(before, after)]) this.#doubtsByText.set(doubt.text, doubt)
    this.#backends = backends ?? this.#backends
  }

  /**
   * Records the start of a fault. Call the returned function with the fault's end time, or with `never` if the fault
   * was rejected.
   */
  recordFault({
    text,
    atMs,
    isOfControlPlane = false
  }: {
    text: string
    atMs: number
    isOfControlPlane?: boolean
  }): (untilMs: number | 'never') => void {
    const period: FaultPeriod = { text, atMs, isOfControlPlane, untilMs: Number.POSITIVE_INFINITY, isProbed: false }
    if (this.#faults.push(period) > faultsMax) this.#faults.shift()
    return untilMs => {
      if (untilMs === 'never') period.atMs = Number.POSITIVE_INFINITY
      else period.untilMs = Math.min(period.untilMs, untilMs)
    }
  }

  /**
   * Records the result of a call. Calls must be recorded in the order in which they started. `isAfterSkip` is true for
   * the first call after skipped time.
   */
  recordCall(atMs: number, result: ProbeCallResult, isAfterSkip = false): void {
    const { isAnswered, why, tookMs, node } = result
    this.observe(result)
    this.#lastCallMs = atMs
    for (const fault of this.#faults) fault.isProbed ||= fault.atMs < atMs && atMs <= fault.untilMs
    if (tookMs !== undefined) this.#latency.add(tookMs)
    if (node !== undefined) this.#nodes.add(node)
    if (this.#degraded === null) this.#callsBeforeFailure = this.#calls
    this.#calls++
    const open = this.#currentOutage
    if (isAnswered) {
      this.#succeeded++
      this.#currentOutage = undefined
      if (open === undefined) return
      // The outage may have ended as soon as the skip began, so the pause in the calls must not prolong it.
      const lastedMs = isAfterSkip ? open.lastedMs : Math.round(atMs - open.atMs)
      this.#storeOutage({ ...open, lastedMs, isOver: true })
      return
    }
    if (open === undefined) this.#outageCount++
    const outage = open ?? {
      atMs: Math.round(atMs),
      lastedMs: 0,
      calls: 0,
      why,
      isOver: false,
      firstCall: this.#calls,
      ...this.#attributeToFault(atMs)
    }
    this.#currentOutage = {
      ...outage,
      calls: outage.calls + 1,
      lastCallMs: atMs,
      lastedMs: Math.round(atMs - outage.atMs) + this.#intervalMs
    }
    const sinceMs = this.#degraded?.atMs ?? outage.atMs
    this.#degraded = {
      atMs: sinceMs,
      lastedMs: Math.round(atMs - sinceMs) + this.#intervalMs,
      calls: this.#calls - this.#callsBeforeFailure
    }
  }

  report(clock = plainClock): ProbeReport {
    const ongoing = this.#currentOutage
    const outages = ongoing === undefined ? [...this.#outages] : [...this.#outages, withoutNumbers(ongoing)]
    const longestOutageMs = Math.max(0, ...outages.map(({ lastedMs }) => lastedMs))
    const periods = this.#periods.report(clock, ongoing)
    // Where only some calls fail, two failures around skipped time do not show an outage that lasted through it.
    const singleOutagesMs = periods.flatMap(period => (period.outageCount === 1 ? [period.clusterLastedMs] : []))
    const skips = skipsOf(clock)
    const pausedMs = skips.reduce((sum, { atMs, untilMs }) => sum + untilMs - atMs, 0)
    const expectedCalls = Math.floor((this.#lastCallMs - pausedMs) / this.#intervalMs)
    const doubts = [...this.#doubtsByText.values(), ...this.#missedFaultDoubts()]
    if (this.#hastyStopCount > 0) doubts.push(hastyStopsDoubt(this.#hastyStopCount))
    const isFaulty = (skip: ClockAdvance): boolean =>
      this.#faults.some(({ atMs, untilMs }) => atMs <= skip.atMs && untilMs >= skip.untilMs)
    if (skips.some(isFaulty) || periods.some(({ uncertainMs }) => uncertainMs > 0)) doubts.push(skippedTimeDoubt)
    if (this.#calls < startedShareMin * expectedCalls)
      doubts.push(couldBeWorse(`only ${this.#calls} of ${expectedCalls} ${skippedCallsText}`))
    return {
      calls: this.#calls,
      answered: this.#succeeded,
      share: this.#calls === 0 ? 0 : this.#succeeded / this.#calls,
      longestOutageMs,
      clusterLongestOutageMs: Math.max(Math.round(longestOutageMs * clock.scale), ...singleOutagesMs),
      skippedMs: totalAdvanceMs(skips),
      periods,
      outageCount: this.#outageCount,
      outages,
      degraded: this.#degraded,
      latencyMs: this.#latency.report(),
      nodes: [...this.#nodes],
      warnings: [...this.#warnings, ...doubts.filter(doubt => doubt !== skippedTimeDoubt).map(({ text }) => text)],
      doubts
    }
  }

  #missedFaultDoubts(): ProbeDoubt[] {
    const missed = this.#faults.filter(({ isProbed, atMs, untilMs }) => !isProbed && untilMs > atMs + instantFaultMs)
    const names = [...new Set(missed.map(({ text }) => `\`${text}\``))]
    return names.length === 0
      ? []
      : [
          couldBeWorse(
            `no call was made during ${firstNames(names, listedMissedFaultsMax)}: lower the probe's \`every\``
          )
        ]
  }

  #storeOutage(outage: NumberedOutage): void {
    this.#periods.add(outage)
    if (this.#outages.push(withoutNumbers(outage)) <= outagesMax) return
    const shortestMs = Math.min(...this.#outages.map(({ lastedMs }) => lastedMs))
    const index = this.#outages.findIndex(({ lastedMs }) => lastedMs === shortestMs)
    this.#outages.splice(index, 1)
  }

  #attributeToFault(atMs: number): Pick<Outage, 'fault' | 'inForce'> {
    const started = this.#faults.filter(fault => fault.atMs <= atMs + inFlightMs)
    const inForce = started.filter(({ untilMs }) => untilMs >= atMs)
    const recentDataPlaneFault = started.findLast(
      ({ untilMs, isOfControlPlane }) => !isOfControlPlane && untilMs + recoveryWindowMs >= atMs
    )
    const cause = recentDataPlaneFault ?? inForce.at(-1) ?? started.toSorted((a, b) => a.untilMs - b.untilMs).at(-1)
    return { fault: cause?.text ?? null, inForce: inForce.map(({ text }) => text) }
  }
}

const withoutNumbers = ({ firstCall: _firstCall, lastCallMs: _lastCallMs, ...outage }: NumberedOutage): Outage => outage

const skippedCallsText = 'calls were started, because this machine is too busy: run it again'

export const hasSkippedCalls = ({ warnings }: ProbeReport): boolean =>
  warnings.some(warning => warning.endsWith(skippedCallsText))
