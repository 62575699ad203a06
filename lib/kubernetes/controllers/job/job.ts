// The Job controller runs pods until enough have succeeded or too many have failed. This file makes the API calls. The
// decisions are in `classify-and-count-pods.ts`, `job-plan.ts` and `finished-pod-accounting.ts`.

import type { Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, indexers, lastChangeOf, noRateLimit, resources } from '../../client/index.js'
import type { Job, JobStatus, Pod } from '../../kinds/index.js'
import {
  type Condition,
  controllerOf,
  findCondition,
  formatTime,
  isBeingDeleted,
  matchesLabels,
  objectKey,
  selectorOf,
  semanticEqual
} from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'
import { applyAdoptionPlan, planAdoption } from '../pods/adoption.js'
import { OwnedPods } from '../pods/owned-pods.js'
import { PodControl, type PodControlFailure } from '../pods/pod-control.js'
import { PodExpectations } from '../pods/pod-expectations.js'
import { holdOfFailure } from '../pods/pod-holds.js'
import { isPodReady } from '../pods/pod-status-predicates.js'
import { VacancyTracker } from '../pods/pod-vacancies.js'
import type { Why } from '../reasons.js'
import {
  buildJobSnapshot,
  hasTrackingFinalizer,
  isJobFinished,
  isSuspended,
  type JobSnapshot,
  trackingFinalizer,
  uidOf
} from './classify-and-count-pods.js'
import { countReleasedPods, finishJob, recordFinishedPods } from './finished-pod-accounting.js'
import { type BackoffRecord, updateBackoffRecord } from './job-back-off.js'
import { activeDeadlineAtMs, evaluateFinishedCondition, isComplete, jobCondition, planPods } from './job-plan.js'
import { buildJobPod } from './job-pod.js'
import {
  describeSize,
  explainCleanup,
  explainFinish,
  explainSurplus,
  holdOfEndingJob,
  holdOfJob,
  needsSuccessor,
  wantedCountOf
} from './job-reasons.js'

export const jobController: ControllerDefinition = {
  name: 'job-controller',
  // A pod with the tracking finalizer also starts this controller. No other component removes the finalizer, even if
  // the Job was deleted long ago.
  startTriggers: [
    { resource: resources.jobs },
    { resource: resources.pods, filter: pod => hasTrackingFinalizer(pod as Pod) }
  ],
  start: scope => new JobController(scope)
}

// Upstream's Job controller uses the same retry backoff, and no limit for all keys.
const retryLimits = { backOffBaseMs: 1_000, backOffMaxMs: 60_000, retryLimit: noRateLimit }
const managedByName = 'kubernetes.io/job-controller'

/** The pod creations and deletions of one sync. They are counted here because the informer only sees them later. */
interface PodChanges {
  readonly created: number
  readonly removed: number
  readonly readyRemoved: number
  readonly failure?: PodControlFailure | undefined
}

const noPodChanges: PodChanges = { created: 0, removed: 0, readyRemoved: 0 }

class JobController {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #backoffRecords = new Map<string, BackoffRecord>()
  /** The UIDs of the pods that have lost their finalizer, although the informer still shows it. */
  readonly #releasedPods = new Set<string>()
  readonly #expectations
  readonly #podControl
  readonly #queue
  readonly #orphanQueue
  readonly #jobs
  readonly #pods
  readonly #vacancies

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('job-controller')
    const { concurrentJobSyncs: workers, jobBatchMs } = scope.options
    const enqueueBatched = (key: string): void => this.#queue.addAwaited(key, jobBatchMs)
    this.#expectations = new PodExpectations(scope, 'StaleControllerConsistencyJob', enqueueBatched)
    this.#podControl = new PodControl(scope, this.#recorder, this.#expectations)
    this.#queue = scope.loop({
      ...retryLimits,
      workers,
      objectOf: key => this.#jobs.store.get(key),
      reconcile: key => this.#reconcile(key)
    })
    this.#orphanQueue = scope.loop({ ...retryLimits, workers, reconcile: key => this.#syncOrphanPod(key) })
    this.#jobs = scope.informer({ resource: resources.jobs, indexers: { namespace: indexers.namespace } })
    this.#pods = new OwnedPods<Job>(scope, {
      kind: 'Job',
      owners: this.#jobs,
      selects: ({ spec }, pod) => matchesLabels(selectorOf(spec.selector ?? {}), pod.metadata.labels),
      queue: { add: enqueueBatched }
    })
    const jobOf = (pod: Pod): Job | undefined =>
      this.#jobs.store.get(`${pod.metadata.namespace}/${controllerOf(pod)?.name}`)
    this.#vacancies = new VacancyTracker(this.#jobs, this.#pods.informer, pod => needsSuccessor(pod, jobOf(pod)))
    scope.endHoldsOnDeletion(this.#jobs)
    const enqueueIfOrphan = (pod: Pod): void => {
      if (this.#isOrphan(pod)) this.#orphanQueue.add(objectKey(pod.metadata))
    }
    this.#pods.informer.addHandler({ add: enqueueIfOrphan, update: (_, pod) => enqueueIfOrphan(pod) })
    this.#pods.informer.addHandler({
      update: (_, pod) => (hasTrackingFinalizer(pod) ? undefined : void this.#releasedPods.delete(uidOf(pod))),
      delete: pod => void this.#releasedPods.delete(uidOf(pod))
    })
    const onJobChange = (job: Job, delayMs = 0): void => {
      this.#queue.addAwaited(objectKey(job.metadata), delayMs)
      if (isJobFinished(job)) this.#enqueueOrphanPods(job)
    }
    this.#jobs.addHandler({
      add: job => onJobChange(job),
      update: (old, job) => onJobChange(job, old.metadata.generation === job.metadata.generation ? jobBatchMs : 0),
      delete: job => {
        this.#backoffRecords.delete(objectKey(job.metadata))
        this.#enqueueOrphanPods(job)
      }
    })
  }

  // Removing the finalizer from pods that no Job tracks ----------------------------------------------

  #enqueueOrphanPods(job: Job): void {
    for (const pod of this.#pods.controlledBy(job))
      if (hasTrackingFinalizer(pod)) this.#orphanQueue.add(objectKey(pod.metadata))
  }

  #isOrphan(pod: Pod): boolean {
    if (!hasTrackingFinalizer(pod)) return false
    const controller = controllerOf(pod)
    if (controller === undefined) return true
    if (controller.kind !== 'Job') return false
    const job = this.#jobs.store.get(`${pod.metadata.namespace}/${controller.name}`)
    return job?.metadata.uid !== controller.uid || (isManagedByThisController(job) && isJobFinished(job))
  }

  *#syncOrphanPod(key: string): Flow<ReconcileResult> {
    const pod = this.#pods.informer.store.get(key)
    return pod === undefined || !this.#isOrphan(pod) || (yield* this.#removeTrackingFinalizer(pod)) ? 'done' : 'retry'
  }

  *#removeTrackingFinalizer(pod: Pod): Flow<boolean> {
    if (!hasTrackingFinalizer(pod)) return true
    const patch = { metadata: { uid: pod.metadata.uid, '$deleteFromPrimitiveList/finalizers': [trackingFinalizer] } }
    const result = yield* this.#scope.client.patch(resources.pods, pod.metadata, patch, { type: 'strategic' })
    if (!result.ok && result.error.reason !== 'NotFound') return false
    const cached = this.#pods.informer.store.get(objectKey(pod.metadata))
    if (cached !== undefined && uidOf(cached) === uidOf(pod) && hasTrackingFinalizer(cached))
      this.#releasedPods.add(uidOf(pod))
    return true
  }

  /** A pod that has been counted and released must not be counted again. */
  #withoutRemovedFinalizer(pod: Pod): Pod {
    if (!this.#releasedPods.has(uidOf(pod))) return pod
    const finalizers = (pod.metadata.finalizers ?? []).filter(name => name !== trackingFinalizer)
    return { ...pod, metadata: { ...pod.metadata, finalizers } }
  }

  // Reconciling -------------------------------------------------------------------------------------

  *#reconcile(key: string): Flow<ReconcileResult> {
    const cached = this.#jobs.store.get(key)
    if (cached === undefined || isJobFinished(cached)) {
      this.#backoffRecords.delete(key)
      if (cached !== undefined) this.#scope.holds.set(cached, undefined)
      return 'done'
    }
    if (!isManagedByThisController(cached)) {
      this.#scope.holds.set(cached, { text: `leaves {} to ${cached.spec.managedBy}, which its managedBy names` })
      return 'done'
    }
    if (this.#expectations.isCacheStale(cached)) return 'retry'
    const areExpectationsMet = this.#expectations.areMet(cached)
    const claimable = this.#pods.claimable(cached).map(pod => this.#withoutRemovedFinalizer(pod))
    const jobWithSelector = { ...cached, spec: { ...cached.spec, selector: cached.spec.selector ?? {} } }
    const plan = planAdoption(jobWithSelector, claimable)
    const pods = yield* applyAdoptionPlan(this.#scope, jobWithSelector, resources.jobs, resources.pods, plan, [
      trackingFinalizer
    ])
    if (pods === undefined) return 'retry'
    const nowMs = this.#scope.ctx.clusterMs
    const startTime = cached.status?.startTime ?? (isSuspended(cached) ? undefined : formatTime(nowMs))
    const job = startTime === undefined ? cached : { ...cached, status: { ...cached.status, startTime } }
    return yield* this.#sync(cached, buildJobSnapshot(job, pods), areExpectationsMet)
  }

  /**
   * `stored` is the Job as the API server has it. The Job in `snapshot` may also have a `startTime` that has not been
   * written yet.
   */
  *#sync(stored: Job, snapshot: JobSnapshot, areExpectationsMet: boolean): Flow<ReconcileResult> {
    const { ctx } = this.#scope
    const { job, active } = snapshot
    const key = objectKey(job.metadata)
    const backoff = updateBackoffRecord(this.#backoffRecords.get(key), snapshot.newSucceeded, snapshot.newFailed)
    let finishedCondition = evaluateFinishedCondition(snapshot, ctx.clusterMs)
    let podChanges = noPodChanges
    let suspension: JobStatus = {}
    if (finishedCondition !== undefined) {
      podChanges = yield* this.#deletePods(job, active, explainCleanup(job, explainFinish(snapshot, finishedCondition)))
      const { failure } = podChanges
      this.#scope.holds.set(job, failure === undefined ? holdOfEndingJob(snapshot) : holdOfFailure(failure))
      // The Job cannot finish yet, because some pods could not be deleted.
      if (podChanges.removed !== active.length) finishedCondition = undefined
    } else {
      const dueMs = activeDeadlineAtMs(job)
      if (dueMs < Number.POSITIVE_INFINITY) this.#scope.addPeriodic(this.#queue, key, dueMs - ctx.clusterMs, 'cluster')
      const shouldManagePods = areExpectationsMet && !isBeingDeleted(job)
      if (shouldManagePods) podChanges = yield* this.#managePods(stored, snapshot, backoff)
      else if (isBeingDeleted(job)) this.#scope.holds.set(job, undefined)
      if (isComplete(snapshot, active.length + podChanges.created - podChanges.removed)) {
        finishedCondition = jobCondition(
          'SuccessCriteriaMet',
          'CompletionsReached',
          'Reached expected number of succeeded pods',
          ctx.clusterMs
        )
      } else if (shouldManagePods) suspension = this.#suspensionStatus(job)
    }
    const activeCount = active.length + podChanges.created - podChanges.removed
    const ready = Math.min(activeCount, snapshot.ready - podChanges.readyRemoved)
    const status = {
      ...job.status,
      ...suspension,
      active: activeCount,
      ready,
      terminating: snapshot.terminating.length + podChanges.removed
    }
    const isSuspendedNow = isSuspended(job) && suspension.conditions !== undefined
    if (isSuspendedNow && this.#scope.gates.has('MutableSchedulingDirectivesForSuspendedJobs')) delete status.startTime
    const why = finishedCondition === undefined ? {} : explainFinish(snapshot, finishedCondition)
    const isCounted = yield* this.#trackFinishedPods(stored, snapshot, status, finishedCondition, backoff, why)
    return isCounted && podChanges.failure === undefined ? 'done' : 'retry'
  }

  *#managePods(stored: Job, snapshot: JobSnapshot, backoff: BackoffRecord | undefined): Flow<PodChanges> {
    const { job, indexes } = snapshot
    const plan = planPods(snapshot, backoff, this.#scope.ctx.clusterMs)
    const { create, remove, afterMs } = plan
    if (afterMs !== undefined) this.#queue.addAwaited(objectKey(job.metadata), afterMs)
    const wanted = wantedCountOf(snapshot)
    const vacancies = this.#vacancies.of(job, stored.status?.startTime === undefined ? 0 : wanted)
    vacancies.update(wanted, snapshot.active.length, lastChangeOf(job, 'suspended', 'parallelism'))
    const publishHold = (failure: PodControlFailure | undefined): void =>
      this.#scope.holds.set(job, failure === undefined ? holdOfJob(snapshot, plan, backoff) : holdOfFailure(failure))
    if (remove.length > 0) {
      // Remove the finalizer before deleting these pods, so that they are not counted as failures.
      const released = yield* this.#scope.all(remove.map(pod => this.#removeTrackingFinalizer(pod)))
      const changes = yield* this.#deletePods(
        job,
        remove.filter((_, index) => released[index] === true),
        explainSurplus(snapshot, vacancies.isScaledDown)
      )
      publishHold(changes.failure)
      return changes
    }
    if (create.length === 0) {
      publishHold(undefined)
      return noPodChanges
    }
    const buildPod = (position: number) => {
      const index = create[position]
      return buildJobPod(job, index, indexes?.awaitingReplacement.get(index ?? -1))
    }
    const explain = vacancies.explainNext(create.length, describeSize(snapshot))
    const { count, failure } = yield* this.#podControl.create(job, create.length, buildPod, explain)
    publishHold(failure)
    return { ...noPodChanges, created: count, failure }
  }

  *#deletePods(job: Job, pods: readonly Pod[], why: Why): Flow<PodChanges> {
    const { count, failure } = yield* this.#podControl.remove(job, pods, () => why)
    return { created: 0, removed: count, readyRemoved: pods.filter(isPodReady).length, failure }
  }

  /** Returns the status fields that change when the Job is suspended or resumed. Resuming resets `startTime`. */
  #suspensionStatus(job: Job): JobStatus {
    const { ctx } = this.#scope
    const { conditions = [] } = job.status ?? {}
    const suspendedCondition = findCondition(conditions, 'Suspended')
    const suspended = isSuspended(job)
    if ((suspendedCondition?.status === 'True') === suspended) return {}
    const [reason, message] = suspended ? ['JobSuspended', 'Job suspended'] : ['JobResumed', 'Job resumed']
    const condition = {
      ...jobCondition('Suspended', reason, message, ctx.clusterMs),
      status: suspended ? 'True' : 'False'
    }
    const next = {
      conditions:
        suspendedCondition === undefined
          ? [...conditions, condition]
          : conditions.map(existing => (existing === suspendedCondition ? condition : existing))
    }
    return suspended ? next : { ...next, startTime: formatTime(ctx.clusterMs) }
  }

  // Counting finished pods ---------------------------------------------------------------------------

  /**
   * Records the finished pods in the status, removes their finalizers, and then counts them. Marks the Job as finished
   * if nothing remains, for which `why` gives the reason. Returns false if the sync must be retried.
   */
  *#trackFinishedPods(
    stored: Job,
    snapshot: JobSnapshot,
    oldStatus: JobStatus,
    finishedCondition: Condition | undefined,
    backoff: BackoffRecord | undefined,
    why: Why
  ): Flow<boolean> {
    const tracking = recordFinishedPods(snapshot, oldStatus, finishedCondition, this.#scope.ctx.clusterMs)
    const key = objectKey(stored.metadata)
    let job = yield* this.#scope.because(why, this.#updateStatus(stored, tracking.status))
    if (job === undefined) return false
    this.#recordSuspensionEvent(stored, job)
    if (backoff === undefined) this.#backoffRecords.delete(key)
    else this.#backoffRecords.set(key, backoff)
    const released = yield* this.#scope.all(tracking.podsToRelease.map(pod => this.#removeTrackingFinalizer(pod)))
    const tracked = new Set(snapshot.tracked)
    for (const [index, pod] of tracking.podsToRelease.entries())
      if (released[index] === true) tracked.delete(uidOf(pod))
    const counted = countReleasedPods(tracking.status, tracked)
    const finished = tracking.isFull
      ? undefined
      : finishJob(counted, tracking.finishedCondition, this.#scope.ctx.clusterMs)
    job = yield* this.#scope.because(finished === undefined ? {} : why, this.#updateStatus(job, finished ?? counted))
    if (job !== undefined && finished !== undefined && tracking.finishedCondition !== undefined)
      this.#recordFinishedEvents(job, tracking.finishedCondition)
    return job !== undefined && !released.includes(false)
  }

  #recordSuspensionEvent({ status: oldStatus }: Job, job: Job): void {
    const suspendedCondition = findCondition(job.status?.conditions, 'Suspended')
    if (
      suspendedCondition === undefined ||
      suspendedCondition.status === findCondition(oldStatus?.conditions, 'Suspended')?.status
    )
      return
    this.#recorder.event(
      job,
      'Normal',
      suspendedCondition.status === 'True' ? 'Suspended' : 'Resumed',
      suspendedCondition.message ?? ''
    )
  }

  #recordFinishedEvents(job: Job, { type, reason = '', message = '' }: Condition): void {
    if (type !== 'Complete') return this.#recorder.event(job, 'Warning', reason, message)
    if (job.spec.completions !== undefined && (job.status?.succeeded ?? 0) > job.spec.completions) {
      const tooManyMessage = 'Too many succeeded pods running after completion count reached'
      this.#recorder.event(job, 'Warning', 'TooManySucceededPods', tooManyMessage)
    }
    this.#recorder.event(job, 'Normal', 'Completed', 'Job completed')
  }

  /**
   * Writes the status and returns the updated Job. Returns undefined if the write fails, typically because of a
   * conflict.
   */
  *#updateStatus(job: Job, status: JobStatus): Flow<Job | undefined> {
    const next = withoutZeros(status)
    if (semanticEqual(next, job.status)) return job
    const result = yield* this.#expectations.statusClientOf(job).updateStatus(resources.jobs, { ...job, status: next })
    return result.ok ? result.value : undefined
  }
}

const isManagedByThisController = ({ spec }: Job): boolean =>
  spec.managedBy === undefined || spec.managedBy === managedByName

/** Omits zero counts, as upstream does. The counts for which absence means "unknown" are kept. */
function withoutZeros(status: JobStatus): JobStatus {
  const next = { ...status }
  for (const name of ['active', 'succeeded', 'failed'] as const) if (next[name] === 0) delete next[name]
  return next
}
