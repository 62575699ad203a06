// What a history can show to be wrong. Times are measured from the first step, so those of the baseline are negative.

import { firstNames } from '../../../../../runtime/std/index.js'
import type { RunClock } from '../../../probe/index.js'
import type { DataWorkload } from '../../experiment.js'
import type { FaultPeriod } from '../../timeline.js'
import type { Operation } from '../history.js'
import type { Server } from './fidelity.js'

/** The id and the title of the finding for each anomaly. */
export const anomalyFindings = {
  lost: ['lost-writes', 'Acknowledged writes were lost.'],
  stale: ['stale-reads', 'Reads missed writes that had been acknowledged.'],
  duplicated: ['duplicated-writes', 'Writes were applied more than once.'],
  'never-written': ['never-written-values', 'Reads returned values that no client wrote.'],
  failed: ['failed-writes-applied', 'Writes took effect although they had failed.'],
  dirty: ['dirty-reads', 'Reads returned unacknowledged writes that later disappeared.'],
  divergent: ['replicas-disagree', 'The replicas kept disagreeing after the faults had ended.'],
  unreadable: ['unreadable-data', 'The data could no longer be read after the faults had ended.'],
  outage: ['write-outage', 'The time without successful writes was outside its bounds.']
} as const

export type AnomalyName = keyof typeof anomalyFindings

export const tolerableAnomalies = {
  set: ['lost', 'stale', 'duplicated', 'never-written', 'failed', 'dirty', 'divergent'],
  register: ['lost', 'stale', 'never-written', 'failed']
} as const satisfies Record<DataWorkload['check'], readonly AnomalyName[]>

export interface Anomaly {
  readonly name: AnomalyName
  readonly count: number
  readonly description: string
  readonly operations: readonly Operation[]
  /** The values that no client wrote. */
  readonly values?: readonly string[]
  /**
   * True if it shows neither in the final state nor in an acknowledged write. Shell commands tolerate that by default.
   */
  readonly isMinor?: boolean
}

export interface RecordedRun {
  readonly workload: DataWorkload
  readonly history: readonly Operation[]
  readonly faults: readonly FaultPeriod[]
  /** The pods that may have held the data, at the start and at the end. */
  readonly servers?: readonly Server[]
  /** Descriptions show the cluster's times. Without a clock, those are the history's. */
  readonly clock?: RunClock
  /** Why the read before the first write failed, or an empty string. */
  readonly initialReadFailure: string
  /** The limit of the search for a linearization. */
  readonly stepsMax?: number
}

export interface CheckResult {
  readonly anomalies: readonly Anomaly[]
  /** Why the history may hide further anomalies, or an empty string. */
  readonly doubt: string
  readonly warnings: readonly string[]
}

export const namesListedMax = 3
const toleratedInSets: readonly AnomalyName[] = ['stale', 'duplicated', 'dirty']

export const isTolerated = ({ tolerate, check, client }: DataWorkload, { name, isMinor }: Anomaly): boolean =>
  tolerate?.includes(name) ??
  (check === 'set' && (toleratedInSets.includes(name) || (isMinor === true && client === '')))

/** Returns each distinct text with its count, the most frequent first. */
export function countByText(texts: readonly string[]): [string, number][] {
  const counts = new Map<string, number>()
  for (const text of texts) counts.set(text, (counts.get(text) ?? 0) + 1)
  return [...counts].sort((a, b) => b[1] - a[1])
}

const relations = ['before', 'during', 'after', 'without'] as const

/**
 * Relates an operation to a fault. A write is lost after it was made, so the next fault matters more than the previous
 * one.
 */
export function relateToFault(
  { kind, returnedMs }: Operation,
  faults: readonly FaultPeriod[]
): readonly [(typeof relations)[number], string] {
  const started = faults.filter(({ atMs }) => atMs <= returnedMs)
  const [active, previous, next] = [
    started.findLast(({ untilMs }) => returnedMs <= untilMs),
    started.at(-1),
    faults[started.length]
  ]
  if (active !== undefined) return ['during', active.description]
  if (next !== undefined && (kind === 'write' || previous === undefined)) return ['before', next.description]
  return previous === undefined ? ['without', 'any fault'] : ['after', previous.description]
}

/** Returns text such as `all during the partition of redis-0`. */
export function describeTimes(writes: readonly Operation[], faults: readonly FaultPeriod[]): string {
  const related = writes.map(write => relateToFault(write, faults))
  const groups = countByText(related.map(([, fault]) => fault)).map(([fault, count]) => {
    const found = relations.filter(relation => related.some(pair => pair[0] === relation && pair[1] === fault))
    const amount = count < writes.length ? `${count} ` : count > 1 ? 'all ' : ''
    return `${amount}${found[0] === 'before' ? 'written ' : ''}${found.join(' or ')} ${fault}`
  })
  return firstNames(groups, namesListedMax)
}
