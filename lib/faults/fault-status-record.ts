// The record in which a fault is listed and reported, both while it is active and after it has ended.

import { type Fault, faultKindOf } from './catalogue.js'
import type { FaultMiss } from './fault-misses.js'
import type { OwnerRecord } from './fault-owners.js'
import type { ActiveFault } from './fault-set.js'
import { describeFault, formatFault } from './format-fault.js'
import type { FaultCounts, FaultHitCounts } from './injector-backend-interface.js'
import { affectedNames, formatNames } from './message-formatting.js'

export interface FaultRecord extends FaultCounts {
  readonly id: string
  readonly fault: Fault
  /** Identifies the run of an experiment that injected the fault, if one did. */
  readonly owner?: string
  /** The affected addresses, machines or pods, such as `pod/default/web-0`. */
  readonly targets: readonly string[]
  /** The fault as command-line arguments. */
  readonly text: string
  /** A description with the resolved targets: `You kill control-1/store`. */
  readonly sentence: string
  /** The parts of the target that the fault cannot affect. Absent if there are none. */
  readonly misses?: readonly FaultMiss[]
  /** The texts of the misses, and other advice. Absent if there is none. */
  readonly warnings?: readonly string[]
  /** All times are on the host's real clock. */
  readonly sinceMs: number
  readonly untilMs?: number
  readonly endedMs?: number
}

export interface FaultList {
  /** The active faults, oldest first. */
  readonly faults: readonly FaultRecord[]
  /** The most recently ended faults. */
  readonly ended: readonly FaultRecord[]
  /** This is present if the list is limited to an owner that has injected a fault since the cluster started. */
  readonly owner?: OwnerRecord
}

export function faultRecordOf(
  { id, fault, owner, hit, misses = [], warnings: advice = [], sinceMs, untilMs }: ActiveFault,
  hits?: FaultHitCounts
): FaultRecord {
  const warnings = [...misses.map(({ text }) => text), ...advice]
  const names = [affectedNames(hit), hit.sides[1]]
  const displayTargets = fault.targets.map((text, at) => formatTarget(text, names[at] ?? []))
  return {
    id,
    fault,
    ...(owner !== undefined && { owner }),
    targets: names.flat(),
    text: formatFault(fault),
    sentence: describeFault({ ...fault, targets: displayTargets }),
    ...(misses.length > 0 && { misses }),
    ...(warnings.length > 0 && { warnings }),
    sinceMs,
    ...(untilMs !== undefined && { untilMs }),
    ...(hits !== undefined && faultKindOf(fault).countsHits === true && { hits: 0, ...hits[id] })
  }
}

/** A zone or a pool with more nodes is not spelled out. */
const groupNamesMax = 3

function formatTarget(text: string, names: readonly string[]): string {
  const isLargeGroup = /^(zone|pool)\/[^,]+$/.test(text) && names.length > groupNamesMax
  return isLargeGroup ? `${names.length} nodes of ${text}` : formatNames(names) || text
}

/** Returns text such as `never fired` or `fired 3 times`, which starts with `subject`, or the kind's own. */
export function formatHits(record: FaultRecord, subject = ''): string | undefined {
  const { fault, hits } = record
  const ownText = faultKindOf(fault).formatCounts?.(record)
  if (ownText !== undefined || hits === undefined) return ownText
  return hits === 0 ? `${subject}never fired` : `${subject}fired ${hits === 1 ? 'once' : `${hits} times`}`
}

/** Returns the same as a clause, such as `it never fired`. */
export const describeHits = (record: FaultRecord): string | undefined => formatHits(record, 'it ')
