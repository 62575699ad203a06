// Records when each pod of a run became Ready and stopped being so. Times are on the host's clock.

import type { Pod } from '../../../kubernetes/kinds/index.js'
import {
  controllerOf,
  findCondition,
  isBeingDeleted,
  isConditionTrue,
  isDrained
} from '../../../kubernetes/object/index.js'
import { workloadName } from '../diagnosis/index.js'

export interface PodRecord {
  /** The latest version. */
  pod: Pod
  /** Such as `deployment/web`. */
  readonly workload: string
  /** This is `beforeRunMs` if the pod was there from the start. */
  readonly createdMs: number
  /** The pod became Ready at the first of these times, unready at the second, and so on. */
  readonly readyChangesMs: number[]
  /** When it was last created, bound, deleted, or changed its readiness. */
  changedMs: number
  isGone: boolean
  /** True if it was in a crash loop from the start. It then never counts as Ready, not even between two crashes. */
  readonly wasCrashing: boolean
  /** The scheduler's last message that it fits on no node, and that preemption does not help. */
  rejection: string | undefined
}

export const beforeRunMs = -1

export const isReadyNow = ({ readyChangesMs }: PodRecord): boolean => readyChangesMs.length % 2 === 1

/** Whether the pod exists and has not ended. It may be terminating. */
export const isPresent = ({ pod, isGone }: PodRecord): boolean =>
  !isGone && pod.status?.phase !== 'Succeeded' && pod.status?.phase !== 'Failed'

export const isActive = (record: PodRecord): boolean => isPresent(record) && !isBeingDeleted(record.pod)

/** The pods of DaemonSets and mirror pods belong to their node. */
export const isMovable = ({ pod }: PodRecord): boolean => isDrained(pod)

/** The pods of Jobs come and go by themselves. */
export const isOfJob = ({ pod }: PodRecord): boolean => controllerOf(pod)?.kind === 'Job'

export const wasPreempted = ({ pod: { status } }: PodRecord): boolean =>
  findCondition(status?.conditions, 'DisruptionTarget')?.reason === 'PreemptionByScheduler' ||
  status?.reason === 'Preempting'

const isCrashing = ({ status }: Pod): boolean =>
  status?.containerStatuses?.some(({ state }) => state?.waiting?.reason === 'CrashLoopBackOff') === true

function rejectionOf({ status }: Pod): string | undefined {
  const condition = findCondition(status?.conditions, 'PodScheduled')
  return condition?.reason === 'Unschedulable' && !status?.nominatedNodeName ? condition.message : undefined
}

export class PodTracker {
  /** When a pod last changed, unless it was that of a Job. */
  changedMs = 0
  readonly #byUid = new Map<unknown, PodRecord>()

  get all(): PodRecord[] {
    return [...this.#byUid.values()]
  }

  /** Records all the pods that exist at that time. */
  recordAll(atMs: number, pods: readonly Pod[]): void {
    const present = new Set<unknown>(pods.map(({ metadata }) => metadata.uid))
    for (const [uid, { pod, isGone }] of this.#byUid) if (!isGone && !present.has(uid)) this.record(atMs, pod, true)
    for (const pod of pods) this.record(atMs, pod, false)
  }

  record(atMs: number, pod: Pod, isDeleted: boolean): void {
    const record = this.#byUid.getOrInsertComputed(pod.metadata.uid, () => ({
      pod,
      workload: workloadName(pod),
      createdMs: atMs,
      readyChangesMs: [],
      changedMs: atMs,
      isGone: false,
      wasCrashing: atMs === beforeRunMs && isCrashing(pod),
      rejection: undefined
    }))
    const old = record.pod
    const isStopping = isDeleted || isBeingDeleted(pod)
    const isReady = !isStopping && !record.wasCrashing && isConditionTrue(pod.status?.conditions, 'Ready')
    const hasMoved = isDeleted || old.spec.nodeName !== pod.spec.nodeName || isBeingDeleted(old) !== isBeingDeleted(pod)
    if (hasMoved || isReady !== isReadyNow(record)) record.changedMs = atMs
    if (isReady !== isReadyNow(record)) record.readyChangesMs.push(atMs)
    record.pod = pod
    record.isGone = isDeleted
    record.rejection = rejectionOf(pod) ?? record.rejection
    if (!isOfJob(record)) this.changedMs = Math.max(this.changedMs, record.changedMs)
  }
}
