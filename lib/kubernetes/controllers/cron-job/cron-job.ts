// The CronJob controller creates Jobs on each CronJob's schedule, using the cluster's clock. This file makes the API
// calls. The decisions are in `cron-plan.ts`.

import type { Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, indexers, isNamespaceTerminating, referenceOf, resources } from '../../client/index.js'
import type { CronJob, Job } from '../../kinds/index.js'
import {
  controllerOf,
  formatTime,
  isControlledBy,
  type ObjectReference,
  objectKey,
  parseTime,
  semanticEqual
} from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'
import { isJobFinished } from '../job/classify-and-count-pods.js'
import type { Failure } from '../reasons.js'
import { buildJob, jobName, jobsOverHistoryLimit, planCronJob } from './cron-plan.js'
import {
  explainHistoryLimit,
  explainReplacement,
  explainRun,
  type Refusal,
  refusalOfActiveJob,
  refusalOfFailure,
  refusalOfPlan
} from './cron-reasons.js'
import { RunLog } from './missed-runs.js'

export const cronJobController: ControllerDefinition = {
  name: 'cronjob-controller',
  startTriggers: [{ resource: resources.cronJobs }],
  start: scope => new CronJobController(scope)
}

type CronJobStatus = NonNullable<CronJob['status']>

/** The result of a step towards a new run. Without a status, the sync must be retried. */
interface StepResult {
  readonly status: CronJobStatus | undefined
  readonly refusal?: Refusal
}

class CronJobController {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #queue
  readonly #cronJobs
  readonly #jobs
  readonly #runLogs = new Map<string | undefined, RunLog>() // Keyed by the CronJob's UID.

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('cronjob-controller')
    this.#queue = scope.loop({
      workers: scope.options.concurrentCronJobSyncs,
      objectOf: key => this.#cronJobs.store.get(key),
      reconcile: key => this.#reconcile(key)
    })
    this.#cronJobs = scope.informer({ resource: resources.cronJobs })
    this.#jobs = scope.informer({ resource: resources.jobs, indexers: { controller: indexers.controller } })
    const enqueue = (cronJob: CronJob): void => this.#queue.add(objectKey(cronJob.metadata))
    this.#cronJobs.addHandler({
      add: enqueue,
      update: (old, cronJob) =>
        hasSameSchedule(old, cronJob) ? enqueue(cronJob) : this.#handleScheduleChange(cronJob),
      delete: enqueue
    })
    this.#cronJobs.addHandler({ delete: ({ metadata }) => void this.#runLogs.delete(metadata.uid) })
    scope.endHoldsOnDeletion(this.#cronJobs)
    const enqueueOwner = (job: Job): void => {
      const controller = controllerOf(job)
      if (controller?.kind === 'CronJob') this.#queue.add(`${job.metadata.namespace}/${controller.name}`)
    }
    this.#jobs.addHandler({
      add: enqueueOwner,
      update: (old, job) => [old, job].forEach(enqueueOwner),
      delete: enqueueOwner
    })
  }

  /**
   * Queues the CronJob for the next run of its new schedule, so that the change does not immediately start a run that
   * lies in the past.
   */
  #handleScheduleChange(cronJob: CronJob): void {
    this.#runLogOf(cronJob).settle(this.#scope.ctx.clusterMs)
    const { nextSyncMs } = planCronJob(cronJob, this.#scope.ctx.clusterMs)
    if (nextSyncMs === undefined) this.#queue.add(objectKey(cronJob.metadata))
    else this.#queue.addAfter(objectKey(cronJob.metadata), nextSyncMs - this.#scope.ctx.clusterMs, 'cluster')
  }

  #runLogOf({ metadata }: CronJob): RunLog {
    return this.#runLogs.getOrInsertComputed(
      metadata.uid,
      () => new RunLog(this.#scope.ctx, this.#scope.options.leadingSinceMs ?? 0)
    )
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    const cronJob = this.#cronJobs.store.get(key)
    if (cronJob === undefined) return 'done'
    const runLog = this.#runLogOf(cronJob)
    const jobs = this.#jobs.store.byIndex('controller', cronJob.metadata.uid ?? '')
    for (const job of jobsOverHistoryLimit(cronJob, jobs))
      yield* this.#scope.because(explainHistoryLimit(cronJob, job, jobs), this.#deleteJob(cronJob, job))
    const observedStatus = yield* this.#observeJobs(cronJob, jobs)
    if (observedStatus === undefined) return 'retry'
    const observed = { ...cronJob, status: observedStatus }
    const nowMs = this.#scope.ctx.clusterMs
    const { startMs, nextSyncMs, notes, missed } = planCronJob(observed, nowMs, runLog.settledMs)
    for (const { type, reason, message } of notes) this.#recorder.event(cronJob, type, reason, message)
    // An earlier controller may have created a Job without recording it in the status.
    if (missed !== undefined && !jobs.some(({ metadata }) => metadata.name === jobName(cronJob, missed.lastMs)))
      runLog.recordMissed(cronJob, missed, refusalOfActiveJob(observed, jobs)?.obstacle)
    if (nextSyncMs !== undefined) this.#scope.addPeriodic(this.#queue, key, nextSyncMs - nowMs, 'cluster')
    // The status records finished and deleted Jobs even if the new Job cannot be created.
    const shouldReplace = startMs !== undefined && cronJob.spec.concurrencyPolicy === 'Replace'
    const replacement = shouldReplace
      ? yield* this.#scope.because(
          explainReplacement(cronJob, startMs),
          this.#deleteActiveJobs(cronJob, observedStatus)
        )
      : undefined
    const statusBeforeStart = replacement?.status ?? observedStatus
    const isBlocked = replacement?.refusal !== undefined
    const start =
      startMs === undefined || isBlocked ? undefined : yield* this.#startJob(cronJob, statusBeforeStart, startMs)
    const refusal = replacement?.refusal ?? start?.refusal ?? refusalOfPlan(observed, notes, jobs)
    this.#scope.holds.set(cronJob, refusal?.hold)
    runLog.synced(nowMs, refusal?.obstacle)
    if (startMs !== undefined && refusal === undefined) runLog.settle(startMs)
    const isUpdated = yield* this.#updateStatus(cronJob, start?.status ?? statusBeforeStart)
    const hasFailed = isBlocked || (start !== undefined && start.status === undefined)
    return isUpdated && !hasFailed ? 'done' : 'retry'
  }

  /** Returns the CronJob's status with `active` and `lastSuccessfulTime` updated from the current state of its Jobs. */
  *#observeJobs(cronJob: CronJob, jobs: readonly Job[]): Flow<CronJobStatus | undefined> {
    const { active = [], ...status } = cronJob.status ?? {}
    const stillActive: ObjectReference[] = []
    for (const reference of active) {
      const job = jobs.find(({ metadata }) => metadata.uid === reference.uid)
      if (job !== undefined && isJobFinished(job)) {
        const { type } =
          job.status?.conditions?.find(
            condition => ['Complete', 'Failed'].includes(condition.type) && condition.status === 'True'
          ) ?? {}
        const message = `Saw completed job: ${job.metadata.name}, condition: ${type}`
        this.#recorder.event(cronJob, 'Normal', 'SawCompletedJob', message)
      } else if (job !== undefined || (yield* this.#jobExists(reference))) stillActive.push(reference)
      else this.#recorder.event(cronJob, 'Normal', 'MissingJob', `Active job went missing: ${reference.name}`)
    }
    for (const job of jobs) {
      if (isJobFinished(job) || active.some(({ uid }) => uid === job.metadata.uid)) continue
      const message = `Saw a job that the controller did not create or forgot: ${job.metadata.name}`
      this.#recorder.event(cronJob, 'Warning', 'UnexpectedJob', message)
    }
    const times = [status.lastSuccessfulTime, ...jobs.map(job => job.status?.completionTime)].map(
      time => parseTime(time ?? '') ?? 0
    )
    const lastSuccessMs = Math.max(...times)
    return {
      ...status,
      ...(stillActive.length === 0 ? {} : { active: stillActive }),
      ...(lastSuccessMs === 0 ? {} : { lastSuccessfulTime: formatTime(lastSuccessMs) })
    }
  }

  /** Checks with the API server whether the Job exists, because the informer's cache may be stale. */
  *#jobExists(reference: ObjectReference): Flow<boolean> {
    const found = yield* this.#scope.client.get(resources.jobs, reference)
    return found.ok ? found.value.metadata.uid === reference.uid : found.error.reason !== 'NotFound'
  }

  /**
   * Deletes the active Jobs, stopping at the first failure. The returned status lists the Jobs that were not deleted.
   */
  *#deleteActiveJobs(cronJob: CronJob, { active = [], ...status }: CronJobStatus): Flow<StepResult> {
    for (const [index, reference] of active.entries()) {
      const found = yield* this.#scope.client.get(resources.jobs, reference)
      if (!found.ok && found.error.reason === 'NotFound') continue
      if (!found.ok) this.#recorder.event(cronJob, 'Warning', 'FailedGet', `Get job: ${found.error.message}`)
      const failure = found.ok ? yield* this.#deleteJob(cronJob, found.value) : found.error
      if (failure === undefined) continue
      const refusal = refusalOfFailure('replace the active Job of', failure)
      return { status: { ...status, active: active.slice(index) }, refusal }
    }
    return { status }
  }

  /**
   * Creates the Job and returns the status that includes it. The status is unchanged if the namespace is terminating or
   * an unrelated Job has the same name.
   */
  *#startJob(cronJob: CronJob, status: CronJobStatus, startMs: number): Flow<StepResult> {
    const desired = buildJob(cronJob, startMs)
    const created = yield* this.#scope.because(
      explainRun(cronJob, startMs),
      this.#scope.client.create(resources.jobs, desired)
    )
    const refuse = (failure: Failure): Refusal => refusalOfFailure('create a Job for', failure)
    let job: Job
    if (created.ok) {
      job = created.value
      this.#recorder.event(cronJob, 'Normal', 'SuccessfulCreate', `Created job ${job.metadata.name}`)
    } else if (created.error.reason === 'AlreadyExists') {
      // Either an earlier sync created this Job but did not record it in the status, or the Job has another owner.
      const found = yield* this.#scope.client.get(resources.jobs, desired.metadata)
      if (!found.ok) return { status: undefined, refusal: refuse(found.error) }
      if (!isControlledBy(found.value, cronJob)) return { status, refusal: refuse(created.error) }
      job = found.value
    } else {
      if (isNamespaceTerminating(created.error)) return { status, refusal: refuse(created.error) }
      this.#recorder.event(cronJob, 'Warning', 'FailedCreate', `Error creating job: ${created.error.message}`)
      return { status: undefined, refusal: refuse(created.error) }
    }
    const active = [...(status.active ?? []), referenceOf(job)]
    return { status: { ...status, active, lastScheduleTime: formatTime(startMs) } }
  }

  /** Returns the failure, if the Job is still there. */
  *#deleteJob(cronJob: CronJob, job: Job): Flow<Failure | undefined> {
    const deleted = yield* this.#scope.client.delete(resources.jobs, job.metadata, { propagationPolicy: 'Background' })
    if (!deleted.ok && deleted.error.reason === 'NotFound') return undefined
    if (deleted.ok) this.#recorder.event(cronJob, 'Normal', 'SuccessfulDelete', `Deleted job ${job.metadata.name}`)
    else this.#recorder.event(cronJob, 'Warning', 'FailedDelete', `Deleted job: ${deleted.error.message}`)
    return deleted.ok ? undefined : deleted.error
  }

  *#updateStatus(cronJob: CronJob, status: CronJobStatus): Flow<boolean> {
    if (semanticEqual(status, cronJob.status)) return true
    const written = yield* this.#scope.client.updateStatus(resources.cronJobs, { ...cronJob, status })
    return written.ok || written.error.reason === 'NotFound'
  }
}

const hasSameSchedule = ({ spec }: CronJob, { spec: other }: CronJob): boolean =>
  spec.schedule === other.schedule && spec.timeZone === other.timeZone
