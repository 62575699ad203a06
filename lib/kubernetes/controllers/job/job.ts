// The Job controller runs pods until enough have succeeded or too many have failed. This file makes the API calls. The
// decisions are in `job-look.ts`, `job-plan.ts` and `job-count.ts`.

import type { Flow } from '../../../runtime/actor/index.js'
import { indexers, type Recorder, resources } from '../../client/index.js'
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
import type { ControllerDefinition, ControllerScope, Reconciled } from '../controller.js'
import { claim, planClaim } from '../pods/claim.js'
import { OwnedPods } from '../pods/owned-pods.js'
import { type Failure, PodControl } from '../pods/pod-control.js'
import { isPodReady } from '../pods/pod-state.js'
import { type FailureRecord, recordAfter } from './job-back-off.js'
import { finishJob, notePods, settleNoted } from './job-count.js'
import { hasFinalizer, isJobFinished, isSuspended, type JobLook, lookAtJob, trackingFinalizer, uidOf } from './job-look.js'
import { deadlineMs, endOfJob, isComplete, jobCondition, planPods } from './job-plan.js'
import { jobPod } from './job-pod.js'

export const jobController: ControllerDefinition = {
  name: 'job-controller',
  // A pod with the tracking finalizer also starts this controller. No other component removes the finalizer, even if
  // the Job was deleted long ago.
  interests: [{ resource: resources.jobs }, { resource: resources.pods, wants: pod => hasFinalizer(pod as Pod), initialListOnly: true }],
  needs: [],
  start: scope => new JobController(scope)
}

const retryLimits = { backOffBaseMs: 1_000, backOffMaxMs: 60_000 } // Upstream's Job controller uses the same retry backoff.
const ownName = 'kubernetes.io/job-controller'

/** The pod creations and deletions of one sync. They are counted here because the informer only sees them later. */
interface Managed {
  readonly created: number
  readonly removed: number
  readonly readyRemoved: number
  readonly failure?: Failure | undefined
}

const nothing: Managed = { created: 0, removed: 0, readyRemoved: 0 }

class JobController {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder
  readonly #records = new Map<string, FailureRecord>()
  readonly #control
  readonly #queue
  readonly #orphans
  readonly #jobs
  readonly #pods

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('job-controller')
    this.#control = new PodControl(scope, this.#recorder)
    this.#queue = scope.loop({ ...retryLimits, reconcile: key => this.#reconcile(key) })
    this.#orphans = scope.loop({ reconcile: key => this.#letGo(key) })
    this.#jobs = scope.informer({ resource: resources.jobs, indexers: { namespace: indexers.namespace } })
    this.#pods = new OwnedPods<Job>(scope, {
      kind: 'Job',
      owners: this.#jobs,
      selects: ({ spec }, pod) => matchesLabels(selectorOf(spec.selector ?? {}), pod.metadata.labels),
      queue: this.#queue
    })
    const orphaned = (pod: Pod): void => {
      if (this.#isOrphan(pod)) this.#orphans.add(objectKey(pod.metadata))
    }
    this.#pods.informer.addHandler({ add: orphaned, update: (_, pod) => orphaned(pod) })
    const changed = (job: Job): void => {
      this.#queue.add(objectKey(job.metadata))
      if (isJobFinished(job)) this.#orphanPods(job)
    }
    this.#jobs.addHandler({
      add: changed,
      update: (_, job) => changed(job),
      delete: job => {
        this.#records.delete(objectKey(job.metadata))
        this.#orphanPods(job)
      }
    })
  }

  // Removing the finalizer from pods that no Job tracks ----------------------------------------------

  #orphanPods(job: Job): void {
    for (const pod of this.#pods.of(job)) if (hasFinalizer(pod)) this.#orphans.add(objectKey(pod.metadata))
  }

  #isOrphan(pod: Pod): boolean {
    if (!hasFinalizer(pod)) return false
    const controller = controllerOf(pod)
    if (controller === undefined) return true
    if (controller.kind !== 'Job') return false
    const job = this.#jobs.store.get(`${pod.metadata.namespace}/${controller.name}`)
    return job?.metadata.uid !== controller.uid || (isOurs(job) && isJobFinished(job))
  }

  *#letGo(key: string): Flow<Reconciled> {
    const pod = this.#pods.informer.store.get(key)
    return pod === undefined || !this.#isOrphan(pod) || (yield* this.#release(pod)) ? 'done' : 'retry'
  }

  *#release(pod: Pod): Flow<boolean> {
    if (!hasFinalizer(pod)) return true
    const patch = { metadata: { uid: pod.metadata.uid, '$deleteFromPrimitiveList/finalizers': [trackingFinalizer] } }
    const result = yield* this.#scope.client.patch(resources.pods, pod.metadata, patch, { type: 'strategic' })
    return result.ok || result.error.reason === 'NotFound'
  }

  // Reconciling -------------------------------------------------------------------------------------

  *#reconcile(key: string): Flow<Reconciled> {
    const known = this.#jobs.store.get(key)
    if (known === undefined || isJobFinished(known)) {
      this.#records.delete(key)
      return 'done'
    }
    if (!isOurs(known)) return 'done'
    const selected = { ...known, spec: { ...known.spec, selector: known.spec.selector ?? {} } }
    const plan = planClaim(selected, this.#pods.claimable(known))
    const pods = yield* claim(this.#scope, known, resources.jobs, resources.pods, plan, [trackingFinalizer])
    if (pods === undefined) return 'retry'
    const nowMs = this.#scope.ctx.clusterMs
    const startTime = known.status?.startTime ?? (isSuspended(known) ? undefined : formatTime(nowMs))
    const job = startTime === undefined ? known : { ...known, status: { ...known.status, startTime } }
    return yield* this.#sync(known, lookAtJob(job, pods))
  }

  /** `stored` is the Job as the API server has it. The Job in `look` may also have a `startTime` that has not been written yet. */
  *#sync(stored: Job, look: JobLook): Flow<Reconciled> {
    const { ctx } = this.#scope
    const { job, active } = look
    const key = objectKey(job.metadata)
    const record = recordAfter(this.#records.get(key), look.newSucceeded, look.newFailed)
    let end = endOfJob(look, ctx.clusterMs)
    let managed = nothing
    let suspension: JobStatus = {}
    if (end !== undefined) {
      managed = yield* this.#remove(job, active)
      // The Job cannot finish yet, because some pods could not be deleted.
      if (managed.removed !== active.length) end = undefined
    } else {
      const dueMs = deadlineMs(job)
      if (dueMs < Number.POSITIVE_INFINITY) this.#queue.addAfter(key, dueMs - ctx.clusterMs, 'cluster')
      const isManaged = !isBeingDeleted(job)
      if (isManaged) managed = yield* this.#manage(key, look, record)
      if (isComplete(look, active.length + managed.created - managed.removed)) {
        end = jobCondition('SuccessCriteriaMet', 'CompletionsReached', 'Reached expected number of succeeded pods', ctx.clusterMs)
      } else if (isManaged) suspension = this.#suspension(job)
    }
    const left = active.length + managed.created - managed.removed
    const ready = Math.min(left, look.ready - managed.readyRemoved)
    const status = { ...job.status, ...suspension, active: left, ready, terminating: look.terminating.length + managed.removed }
    const isSuspendedNow = isSuspended(job) && suspension.conditions !== undefined
    if (isSuspendedNow && this.#scope.gates.has('MutableSchedulingDirectivesForSuspendedJobs')) delete status.startTime
    const isCounted = yield* this.#count(stored, look, status, end, record)
    return isCounted && managed.failure === undefined ? 'done' : 'retry'
  }

  *#manage(key: string, look: JobLook, record: FailureRecord | undefined): Flow<Managed> {
    const { job, indexes } = look
    const { create, remove, afterMs } = planPods(look, record, this.#scope.ctx.clusterMs)
    if (afterMs !== undefined) this.#queue.addAwaited(key, afterMs)
    if (remove.length > 0) {
      // Remove the finalizer before deleting these pods, so that they are not counted as failures.
      const released = yield* this.#scope.all(remove.map(pod => this.#release(pod)))
      return yield* this.#remove(
        job,
        remove.filter((_, index) => released[index] === true)
      )
    }
    if (create.length === 0) return nothing
    const { count, failure } = yield* this.#control.create(job, create.length, at => {
      const index = create[at]
      return jobPod(job, index, indexes?.awaited.get(index ?? -1))
    })
    return { ...nothing, created: count, failure }
  }

  *#remove(job: Job, pods: readonly Pod[]): Flow<Managed> {
    const { count, failure } = yield* this.#control.remove(job, pods)
    return { created: 0, removed: count, readyRemoved: pods.filter(isPodReady).length, failure }
  }

  /** Returns the status fields that change when the Job is suspended or resumed. Resuming resets `startTime`. */
  #suspension(job: Job): JobStatus {
    const { ctx } = this.#scope
    const { conditions = [] } = job.status ?? {}
    const known = findCondition(conditions, 'Suspended')
    const suspended = isSuspended(job)
    if ((known?.status === 'True') === suspended) return {}
    const [reason, message] = suspended ? ['JobSuspended', 'Job suspended'] : ['JobResumed', 'Job resumed']
    const condition = { ...jobCondition('Suspended', reason, message, ctx.clusterMs), status: suspended ? 'True' : 'False' }
    const next = { conditions: known === undefined ? [...conditions, condition] : conditions.map(one => (one === known ? condition : one)) }
    return suspended ? next : { ...next, startTime: formatTime(ctx.clusterMs) }
  }

  // Counting finished pods ---------------------------------------------------------------------------

  /**
   * Records the finished pods in the status, removes their finalizers, and then counts them. Marks the Job as finished
   * if nothing remains. Returns false if the sync must be retried.
   */
  *#count(stored: Job, look: JobLook, before: JobStatus, ending: Condition | undefined, record: FailureRecord | undefined): Flow<boolean> {
    const noted = notePods(look, before, ending, this.#scope.ctx.clusterMs)
    const key = objectKey(stored.metadata)
    let job = yield* this.#store(stored, noted.status)
    if (job === undefined) return false
    this.#tellSuspension(stored, job)
    if (record === undefined) this.#records.delete(key)
    else this.#records.set(key, record)
    const released = yield* this.#scope.all(noted.release.map(pod => this.#release(pod)))
    const tracked = new Set(look.tracked)
    for (const [index, pod] of noted.release.entries()) if (released[index] === true) tracked.delete(uidOf(pod))
    const counted = settleNoted(noted.status, tracked)
    const finished = noted.isFull ? undefined : finishJob(counted, noted.end, this.#scope.ctx.clusterMs)
    job = yield* this.#store(job, finished ?? counted)
    if (job !== undefined && finished !== undefined && noted.end !== undefined) this.#tellEnd(job, noted.end)
    return job !== undefined && !released.includes(false)
  }

  #tellSuspension({ status: before }: Job, job: Job): void {
    const known = findCondition(job.status?.conditions, 'Suspended')
    if (known === undefined || known.status === findCondition(before?.conditions, 'Suspended')?.status) return
    this.#recorder.event(job, 'Normal', known.status === 'True' ? 'Suspended' : 'Resumed', known.message ?? '')
  }

  #tellEnd(job: Job, { type, reason = '', message = '' }: Condition): void {
    if (type !== 'Complete') return this.#recorder.event(job, 'Warning', reason, message)
    if (job.spec.completions !== undefined && (job.status?.succeeded ?? 0) > job.spec.completions) {
      const many = 'Too many succeeded pods running after completion count reached'
      this.#recorder.event(job, 'Warning', 'TooManySucceededPods', many)
    }
    this.#recorder.event(job, 'Normal', 'Completed', 'Job completed')
  }

  /** Writes the status and returns the updated Job. Returns undefined if the write fails, typically because of a conflict. */
  *#store(job: Job, status: JobStatus): Flow<Job | undefined> {
    const next = withoutZeros(status)
    if (semanticEqual(next, job.status)) return job
    const result = yield* this.#scope.client.updateStatus(resources.jobs, { ...job, status: next })
    return result.ok ? result.value : undefined
  }
}

const isOurs = ({ spec }: Job): boolean => spec.managedBy === undefined || spec.managedBy === ownName

/** Omits zero counts, as upstream does. The counts for which absence means "unknown" are kept. */
function withoutZeros(status: JobStatus): JobStatus {
  const next = { ...status }
  for (const name of ['active', 'succeeded', 'failed'] as const) if (next[name] === 0) delete next[name]
  return next
}
