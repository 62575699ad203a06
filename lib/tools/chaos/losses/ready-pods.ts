// Counts the Ready pods of each workload over time.

import { beforeRunMs, type PodRecord } from './pod-tracker.js'

/** The count holds until the next one. */
export interface ReadyCount {
  readonly atMs: number
  readonly count: number
}

/**
 * Each workload's list begins before the run. Kubernetes calls a pod Ready until it has noticed the loss of its node,
 * but a pod on one of the nodes in `failedAtMs` stops counting when that node failed.
 */
export function readyPodsOverTime(
  records: readonly PodRecord[],
  failedAtMs: ReadonlyMap<string, number> = new Map()
): Map<string, ReadyCount[]> {
  const countsByWorkload = new Map<string, ReadyCount[]>()
  for (const [workload, own] of Map.groupBy(records, record => record.workload)) {
    const changes = own.flatMap(record => changesOf(record, failedAtMs.get(record.pod.spec.nodeName ?? '')))
    const counts = [{ atMs: beforeRunMs, count: 0 }]
    for (const { atMs, by } of changes.sort((a, b) => a.atMs - b.atMs)) {
      const last = counts.at(-1) as ReadyCount
      if (last.atMs === atMs) counts.pop()
      counts.push({ atMs, count: last.count + by })
    }
    countsByWorkload.set(workload, counts)
  }
  return countsByWorkload
}

function changesOf({ readyChangesMs }: PodRecord, failedAtMs = Number.POSITIVE_INFINITY) {
  const noticedIndex = readyChangesMs.findIndex(atMs => atMs >= failedAtMs)
  return readyChangesMs.map((atMs, index) => {
    if (index % 2 === 0) return { atMs, by: 1 }
    return { atMs: index === noticedIndex ? failedAtMs : atMs, by: -1 }
  })
}
