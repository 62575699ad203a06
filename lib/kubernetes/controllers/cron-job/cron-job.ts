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
import { withoutRejectedName } from '../reasons.js'
import { buildJob, jobsOverHistoryLimit, planCronJob } from './cron-plan.js'
import { explainHistoryLimit, explainReplacement, explainRun, holdOfCronJob } from './cron-reasons.js'

export const cronJobController: ControllerDefinition = {
  name: 'cronjob-controller',
  startTriggers: [{ resource: resources.cronJobs }],
  alsoStarts: [],
  start: scope => new CronJobController(scope)
}

type CronJobStatus = NonNullable<CronJob['status']>

class CronJobController {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #queue
  readonly #cronJobs
  readonly #jobs

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('cronjob-controller')
    this.#queue = scope.loop({ reconcile: key => this.#reconcile(key) })
    this.#cronJobs = scope.informer({ resource: resources.cronJobs })
    this.#jobs = scope.informer({ resource: resources.jobs, indexers: { controller: indexers.controller } })
    const enqueue = (cronJob: CronJob): void => this.#queue.add(objectKey(cronJob.metadata))
    this.#cronJobs.addHandler({
      add: enqueue,
      update: (old, cronJob) =>
        hasSameSchedule(old, cronJob) ? enqueue(cronJob) : this.#handleScheduleChange(cronJob),
      delete: enqueue
    })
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
    const { nextSyncMs } = planCronJob(cronJob, this.#scope.ctx.clusterMs)
    if (nextSyncMs === undefined) this.#queue.add(objectKey(cronJob.metadata))
    else this.#queue.addAfter(objectKey(cronJob.metadata), nextSyncMs - this.#scope.ctx.clusterMs, 'cluster')
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    const cronJob = this.#cronJobs.store.get(key)
    if (cronJob === undefined) return 'done'
    const jobs = this.#jobs.store.byIndex('controller', cronJob.metadata.uid ?? '')
    for (const job of jobsOverHistoryLimit(cronJob, jobs))
      yield* this.#scope.because(explainHistoryLimit(cronJob, job, jobs), this.#deleteJob(cronJob, job))
    const observedStatus = yield* this.#observeJobs(cronJob, jobs)
    if (observedStatus === undefined) return 'retry'
    const { startMs, nextSyncMs, notes } = planCronJob(
      { ...cronJob, status: observedStatus },
      this.#scope.ctx.clusterMs
    )
    for (const { type, reason, message } of notes) this.#recorder.event(cronJob, type, reason, message)
    // A failure to create the Job replaces this hold, so it is not ended before each attempt.
    if (startMs === undefined)
      this.#scope.holds.set(cronJob, holdOfCronJob({ ...cronJob, status: observedStatus }, notes))
    if (nextSyncMs !== undefined)
      this.#scope.addPeriodic(this.#queue, key, nextSyncMs - this.#scope.ctx.clusterMs, 'cluster')
    // The status records finished and deleted Jobs even if the new Job cannot be created.
    const shouldReplace = startMs !== undefined && cronJob.spec.concurrencyPolicy === 'Replace'
    const statusBeforeStart = shouldReplace
      ? yield* this.#scope.because(
          explainReplacement(cronJob, startMs),
          this.#deleteActiveJobs(cronJob, observedStatus)
        )
      : observedStatus
    const isBlocked = shouldReplace && (statusBeforeStart.active ?? []).length > 0
    const status =
      startMs === undefined || isBlocked
        ? statusBeforeStart
        : yield* this.#startJob(cronJob, statusBeforeStart, startMs)
    return (yield* this.#updateStatus(cronJob, status ?? statusBeforeStart)) && status !== undefined && !isBlocked
      ? 'done'
      : 'retry'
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
  *#deleteActiveJobs(cronJob: CronJob, { active = [], ...status }: CronJobStatus): Flow<CronJobStatus> {
    for (const [index, reference] of active.entries()) {
      const found = yield* this.#scope.client.get(resources.jobs, reference)
      if (found.ok ? yield* this.#deleteJob(cronJob, found.value) : found.error.reason === 'NotFound') continue
      if (!found.ok) this.#recorder.event(cronJob, 'Warning', 'FailedGet', `Get job: ${found.error.message}`)
      return { ...status, active: active.slice(index) }
    }
    return status
  }

  /**
   * Creates the Job and returns the status that includes it. The status is unchanged if the namespace is terminating or
   * an unrelated Job has the same name. Returns undefined if the caller should retry.
   */
  *#startJob(cronJob: CronJob, status: CronJobStatus, startMs: number): Flow<CronJobStatus | undefined> {
    const desired = buildJob(cronJob, startMs)
    const created = yield* this.#scope.because(
      explainRun(cronJob, startMs),
      this.#scope.client.create(resources.jobs, desired)
    )
    const error =
      created.ok || created.error.reason === 'AlreadyExists' ? undefined : withoutRejectedName(created.error.message)
    this.#scope.holds.set(cronJob, error === undefined ? undefined : { text: `cannot create a Job for {}: ${error}` })
    let job: Job
    if (created.ok) {
      job = created.value
      this.#recorder.event(cronJob, 'Normal', 'SuccessfulCreate', `Created job ${job.metadata.name}`)
    } else if (created.error.reason === 'AlreadyExists') {
      // Either an earlier sync created this Job but did not record it in the status, or the Job has another owner.
      const found = yield* this.#scope.client.get(resources.jobs, desired.metadata)
      if (!found.ok) return undefined
      if (!isControlledBy(found.value, cronJob)) return status
      job = found.value
    } else {
      if (isNamespaceTerminating(created.error)) return status
      this.#recorder.event(cronJob, 'Warning', 'FailedCreate', `Error creating job: ${created.error.message}`)
      return undefined
    }
    return { ...status, active: [...(status.active ?? []), referenceOf(job)], lastScheduleTime: formatTime(startMs) }
  }

  *#deleteJob(cronJob: CronJob, job: Job): Flow<boolean> {
    const deleted = yield* this.#scope.client.delete(resources.jobs, job.metadata, { propagationPolicy: 'Background' })
    if (!deleted.ok && deleted.error.reason === 'NotFound') return true
    if (deleted.ok) this.#recorder.event(cronJob, 'Normal', 'SuccessfulDelete', `Deleted job ${job.metadata.name}`)
    else this.#recorder.event(cronJob, 'Warning', 'FailedDelete', `Deleted job: ${deleted.error.message}`)
    return deleted.ok
  }

  *#updateStatus(cronJob: CronJob, status: CronJobStatus): Flow<boolean> {
    if (semanticEqual(status, cronJob.status)) return true
    const written = yield* this.#scope.client.updateStatus(resources.cronJobs, { ...cronJob, status })
    return written.ok || written.error.reason === 'NotFound'
  }
}

const hasSameSchedule = ({ spec }: CronJob, { spec: other }: CronJob): boolean =>
  spec.schedule === other.schedule && spec.timeZone === other.timeZone
