// Decides which answers of one run the gaps withhold. A gap whose occasion has not come withholds nothing.

import { isBeingDeleted } from '../../../kubernetes/object/index.js'
import { firstNames } from '../../../runtime/std/index.js'
import {
  beforeRunMs,
  isMovable,
  isOfJob,
  needsLostZone,
  type PodRecord,
  readyPodsOverTime,
  wasPreempted
} from '../losses/index.js'
import type { Gap, Occasion } from './gaps.js'

export interface Withheld extends Omit<Gap, 'occasions'> {
  /** This is absent if nothing is known of any workload. */
  readonly workloads?: readonly string[]
}

export interface RunFacts {
  readonly hasDrained: boolean
  /** The sets of nodes that were down at the same time. */
  readonly outages: readonly ReadonlySet<string>[]
  readonly hasLostZone: boolean
  /** When each node went down. */
  readonly failedAtMs: ReadonlyMap<string, number>
  readonly records: readonly PodRecord[]
}

const listedNamesMax = 2

export function withhold(gaps: readonly Gap[], facts: RunFacts): Withheld[] {
  return gaps.flatMap(({ occasions, ...gap }) => {
    const concerned = occasions.map(occasion => concernedBy(occasion, facts))
    if (concerned.includes('all')) return gap
    const workloads = [...new Set(concerned.flat())].sort()
    return workloads.length === 0 ? [] : { ...gap, workloads }
  })
}

function concernedBy(occasion: Occasion, facts: RunFacts): 'all' | string[] {
  const workloadsWith = (matches: (record: PodRecord) => boolean): string[] =>
    facts.records.filter(record => isMovable(record) && matches(record)).map(({ workload }) => workload)
  const replaced = (): string[] => workloadsWith(record => isReplaced(record, facts))
  switch (occasion.on) {
    case 'drain':
      return facts.hasDrained ? 'all' : []
    case 'lost quorum': {
      const { nodes } = occasion
      return facts.outages.some(down => 2 * nodes.filter(node => down.has(node)).length >= nodes.length) ? 'all' : []
    }
    case 'replacement':
      return [...new Set(replaced()).intersection(new Set(occasion.workloads))]
    case 'outage':
      return wereAllDown(occasion.workloads, facts) ? replaced() : []
    case 'preemption':
      return workloadsWith(record => record.changedMs !== beforeRunMs && wasPreempted(record))
    case 'lack of room':
      return workloadsWith(
        ({ pod, createdMs, rejection }) =>
          createdMs !== beforeRunMs && rejection !== undefined && !(facts.hasLostZone && needsLostZone(pod, rejection))
      )
  }
}

function isReplaced(record: PodRecord, { failedAtMs }: RunFacts): boolean {
  const { pod, changedMs, isGone, readyChangesMs } = record
  if (isOfJob(record) && pod.status?.phase === 'Succeeded') return false
  const hasLostNode = failedAtMs.has(pod.spec.nodeName ?? '') && readyChangesMs.length > 0
  return hasLostNode || (changedMs !== beforeRunMs && (isGone || isBeingDeleted(pod)))
}

/** Whether each of the workloads lost its last Ready pod at some time. */
function wereAllDown(workloads: readonly string[], { records, failedAtMs }: RunFacts): boolean {
  const own = records.filter(({ workload }) => workloads.includes(workload))
  const timelines = [...readyPodsOverTime(own, failedAtMs).values()]
  return timelines.length > 0 && timelines.every(counts => counts.some(({ atMs, count }) => atMs >= 0 && count === 0))
}

export const isWithheld = (workload: string, all: readonly Withheld[]): boolean =>
  all.some(({ workloads }) => workloads?.includes(workload) ?? true)

/** `subjects` name what has no answer. */
export function describeWithheld(gap: Withheld, subjects = gap.workloads ?? ['any workload']): string {
  const advice = gap.command === undefined ? '' : ` Add the output of \`${gap.command}\`.`
  return `${gap.text} So nothing is claimed of ${firstNames(subjects, listedNamesMax)}.${advice}`
}
