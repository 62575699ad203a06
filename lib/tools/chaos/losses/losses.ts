// Finds the replicas that each workload lost in a run. It compares with the Ready pods before the first fault, so pods
// that were already Pending or crashing are not blamed on it.

import { firstNames, formatCount, formatDuration } from '../../../runtime/std/index.js'
import { isMovable, isOfJob, type PodRecord, wasPreempted } from './pod-tracker.js'
import { type ReadyCount, readyPodsOverTime } from './ready-pods.js'
import { type Circumstances, explainMissingPods } from './reasons.js'

export interface WorkloadLoss {
  /** Such as `deployment/web`, or `deployment/web.shop` in another namespace than `default`. */
  readonly workload: string
  /** The number of its Ready pods before the fault. */
  readonly replicas: number
  /** The most that were missing at once. */
  readonly lost: number
  /** The longest time for which some were missing, and for which all were. Both end with the run. */
  readonly lostForMs: number
  readonly outageMs: number
  readonly neverReturn: number
  /** These sentences say why. */
  readonly reasons: readonly string[]
  /** The number of its pods that were preempted, and the workloads that took their place. */
  readonly preempted: number
  readonly preemptedBy: readonly string[]
  /** The times count from the first fault or drain. */
  readonly ready: readonly ReadyCount[]
}

export interface SettledRun extends Circumstances {
  readonly untilMs: number
  readonly records: readonly PodRecord[]
  /** The replicas that the workloads ask for at the end. What was scaled down is not lost. */
  readonly desired: ReadonlyMap<string, number>
}

const listedNamesMax = 2

export function findLosses(run: SettledRun): WorkloadLoss[] {
  const { fromMs, untilMs, nodes, desired } = run
  const isNews = (record: PodRecord): boolean =>
    !isOfJob(record) && (isMovable(record) || !nodes.failedAtMs.has(record.pod.spec.nodeName ?? ''))
  const records = run.records.filter(isNews)
  const recordsByWorkload = Map.groupBy(records, ({ workload }) => workload)
  const workloadsByUid = new Map(run.records.map(({ pod, workload }) => [pod.metadata.uid, workload]))
  return [...readyPodsOverTime(records, nodes.failedAtMs)].flatMap(([workload, counts]) => {
    const before = counts.findLast(({ atMs }) => atMs < fromMs)?.count ?? 0
    const replicas = Math.min(before, desired.get(workload) ?? before)
    const later = counts.filter(({ atMs }) => atMs >= fromMs)
    const lost = replicas - later.reduce((fewest, { count }) => Math.min(fewest, count), replicas)
    if (lost === 0) return []
    const own = recordsByWorkload.get(workload) ?? []
    const neverReturn = Math.max(0, replicas - (later.at(-1) as ReadyCount).count)
    const victims = own.filter(record => wasPreempted(record) && record.changedMs >= fromMs)
    const preemptors = victims.flatMap(victim => workloadsByUid.get(preemptorUidOf(victim, run)) ?? [])
    return {
      workload,
      replicas,
      lost,
      lostForMs: longestMsBelow(replicas, later, untilMs),
      outageMs: longestMsBelow(1, later, untilMs),
      neverReturn,
      reasons: neverReturn === 0 ? [] : explainMissingPods(own, run),
      preempted: victims.length,
      preemptedBy: [...new Set(preemptors)].sort(),
      ready: later.map(({ atMs, count }) => ({ atMs: Math.round(atMs - fromMs), count }))
    }
  })
}

function preemptorUidOf({ pod }: PodRecord, { events }: Circumstances): string {
  const event = events.get(pod.metadata.uid)?.find(({ reason }) => reason === 'Preempted')
  return event?.related?.uid ?? ''
}

function longestMsBelow(bound: number, counts: readonly ReadyCount[], untilMs: number): number {
  let longestMs = 0
  let sinceMs: number | undefined
  for (const { atMs, count } of [...counts, { atMs: untilMs, count: bound }]) {
    if (sinceMs !== undefined) longestMs = Math.max(longestMs, atMs - sinceMs)
    sinceMs = count < bound ? (sinceMs ?? atMs) : undefined
  }
  return Math.round(longestMs)
}

export function describeLoss(loss: WorkloadLoss): string {
  const { workload, replicas, lost, lostForMs, outageMs, neverReturn, preempted, preemptedBy } = loss
  const head = `${workload} lost ${lost} of ${formatCount(replicas, 'replica')}`
  const never = `${head}, and ${neverReturn} never returned.`
  const sentences = [neverReturn === 0 ? `${head} for ${formatDuration(lostForMs)}.` : never, ...loss.reasons]
  if (outageMs > 0 && neverReturn < replicas) sentences.push(`It had no Ready pod for ${formatDuration(outageMs)}.`)
  if (preempted > 0)
    sentences.push(`${firstNames(preemptedBy, listedNamesMax) || 'Others'} preempted ${preempted} of its pods.`)
  return sentences.join(' ')
}
