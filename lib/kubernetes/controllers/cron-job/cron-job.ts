// The CronJob controller creates Jobs on each CronJob's schedule, using the cluster's clock. This file makes the API
// calls. The decisions are in `cron-plan.ts`.

import type { Flow } from '../../../runtime/actor/index.js'
import { indexers, isNamespaceTerminating, type Recorder, referenceOf, resources } from '../../client/index.js'
import type { CronJob, Job } from '../../kinds/index.js'
import { controllerOf, formatTime, isControlledBy, type ObjectReference, objectKey, parseTime, semanticEqual } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, Reconciled } from '../controller.js'
import { isJobFinished } from '../job/job-look.js'
import { jobOf, planCronJob, surplusJobs } from './cron-plan.js'

export const cronJobController: ControllerDefinition = {
  name: 'cronjob-controller',
  interests: [{ resource: resources.cronJobs }],
  needs: [],
  start: scope => new CronJobController(scope)
}

type Status = NonNullable<CronJob['status']>

class CronJobController {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder
  readonly #queue
  readonly #cronJobs
  readonly #jobs

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('cronjob-controller')
    this.#queue = scope.loop({ reconcile: key => this.#reconcile(key) })
    this.#cronJobs = scope.informer({ resource: resources.cronJobs })
    this.#jobs = scope.informer({ resource: resources.jobs, indexers: { controller: indexers.controller } })
    const changed = (cronJob: CronJob): void => this.#queue.add(objectKey(cronJob.metadata))
    this.#cronJobs.addHandler({
      add: changed,
      update: (old, cronJob) => (hasSchedule(old, cronJob) ? changed(cronJob) : this.#rescheduled(cronJob)),
      delete: changed
    })
    const jobChanged = (job: Job): void => {
      const controller = controllerOf(job)
      if (controller?.kind === 'CronJob') this.#queue.add(`${job.metadata.namespace}/${controller.name}`)
    }
    this.#jobs.addHandler({ add: jobChanged, update: (old, job) => [old, job].forEach(jobChanged), delete: jobChanged })
  }

  /** Queues the CronJob for the next run of its new schedule. Runs of the new schedule that lie in the past are skipped. */
  #rescheduled(cronJob: CronJob): void {
    const { nextMs } = planCronJob(cronJob, this.#scope.ctx.clusterMs)
    if (nextMs === undefined) this.#queue.add(objectKey(cronJob.metadata))
    else this.#queue.addAfter(objectKey(cronJob.metadata), nextMs - this.#scope.ctx.clusterMs, 'cluster')
  }

  *#reconcile(key: string): Flow<Reconciled> {
    const cronJob = this.#cronJobs.store.get(key)
    if (cronJob === undefined) return 'done'
    const jobs = this.#jobs.store.byIndex('controller', cronJob.metadata.uid ?? '')
    for (const job of surplusJobs(cronJob, jobs)) yield* this.#delete(cronJob, job)
    const seen = yield* this.#look(cronJob, jobs)
    if (seen === undefined) return 'retry'
    const { startMs, nextMs, notes } = planCronJob({ ...cronJob, status: seen }, this.#scope.ctx.clusterMs)
    for (const { type, reason, message } of notes) this.#recorder.event(cronJob, type, reason, message)
    if (nextMs !== undefined) this.#queue.addAfter(key, nextMs - this.#scope.ctx.clusterMs, 'cluster')
    // The status records finished and deleted Jobs even if the new Job cannot be created.
    const replaces = startMs !== undefined && cronJob.spec.concurrencyPolicy === 'Replace'
    const before = replaces ? yield* this.#replace(cronJob, seen) : seen
    const isBlocked = replaces && (before.active ?? []).length > 0
    const status = startMs === undefined || isBlocked ? before : yield* this.#start(cronJob, before, startMs)
    return (yield* this.#store(cronJob, status ?? before)) && status !== undefined && !isBlocked ? 'done' : 'retry'
  }

  /** Returns the CronJob's status with `active` and `lastSuccessfulTime` updated from the current state of its Jobs. */
  *#look(cronJob: CronJob, jobs: readonly Job[]): Flow<Status | undefined> {
    const { active = [], ...status } = cronJob.status ?? {}
    const left: ObjectReference[] = []
    for (const reference of active) {
      const job = jobs.find(({ metadata }) => metadata.uid === reference.uid)
      if (job !== undefined && isJobFinished(job)) {
        const { type } = job.status?.conditions?.find(one => ['Complete', 'Failed'].includes(one.type) && one.status === 'True') ?? {}
        const message = `Saw completed job: ${job.metadata.name}, condition: ${type}`
        this.#recorder.event(cronJob, 'Normal', 'SawCompletedJob', message)
      } else if (job !== undefined || (yield* this.#exists(reference))) left.push(reference)
      else this.#recorder.event(cronJob, 'Normal', 'MissingJob', `Active job went missing: ${reference.name}`)
    }
    for (const job of jobs) {
      if (isJobFinished(job) || active.some(({ uid }) => uid === job.metadata.uid)) continue
      const message = `Saw a job that the controller did not create or forgot: ${job.metadata.name}`
      this.#recorder.event(cronJob, 'Warning', 'UnexpectedJob', message)
    }
    const times = [status.lastSuccessfulTime, ...jobs.map(job => job.status?.completionTime)].map(time => parseTime(time ?? '') ?? 0)
    const lastMs = Math.max(...times)
    return {
      ...status,
      ...(left.length === 0 ? {} : { active: left }),
      ...(lastMs === 0 ? {} : { lastSuccessfulTime: formatTime(lastMs) })
    }
  }

  /** Checks with the API server whether the Job exists, because the informer's cache may be stale. */
  *#exists(reference: ObjectReference): Flow<boolean> {
    const found = yield* this.#scope.client.get(resources.jobs, reference)
    return found.ok ? found.value.metadata.uid === reference.uid : found.error.reason !== 'NotFound'
  }

  /** Deletes the active Jobs, stopping at the first failure. The returned status lists the Jobs that were not deleted. */
  *#replace(cronJob: CronJob, { active = [], ...status }: Status): Flow<Status> {
    for (const [index, reference] of active.entries()) {
      const found = yield* this.#scope.client.get(resources.jobs, reference)
      if (found.ok ? yield* this.#delete(cronJob, found.value) : found.error.reason === 'NotFound') continue
      if (!found.ok) this.#recorder.event(cronJob, 'Warning', 'FailedGet', `Get job: ${found.error.message}`)
      return { ...status, active: active.slice(index) }
    }
    return status
  }

  /** Creates the Job and returns the status that includes it. Returns undefined if the caller should retry. */
  *#start(cronJob: CronJob, status: Status, startMs: number): Flow<Status | undefined> {
    const wanted = jobOf(cronJob, startMs)
    const made = yield* this.#scope.client.create(resources.jobs, wanted)
    let job: Job
    if (made.ok) {
      job = made.value
      this.#recorder.event(cronJob, 'Normal', 'SuccessfulCreate', `Created job ${job.metadata.name}`)
    } else if (made.error.reason === 'AlreadyExists') {
      // Either an earlier sync created this Job but did not record it in the status, or the Job has another owner.
      const found = yield* this.#scope.client.get(resources.jobs, wanted.metadata)
      if (!found.ok) return undefined
      if (!isControlledBy(found.value, cronJob)) return status
      job = found.value
    } else {
      if (isNamespaceTerminating(made.error)) return status
      this.#recorder.event(cronJob, 'Warning', 'FailedCreate', `Error creating job: ${made.error.message}`)
      return undefined
    }
    return { ...status, active: [...(status.active ?? []), referenceOf(job)], lastScheduleTime: formatTime(startMs) }
  }

  *#delete(cronJob: CronJob, job: Job): Flow<boolean> {
    const deleted = yield* this.#scope.client.delete(resources.jobs, job.metadata, { propagationPolicy: 'Background' })
    if (!deleted.ok && deleted.error.reason === 'NotFound') return true
    if (deleted.ok) this.#recorder.event(cronJob, 'Normal', 'SuccessfulDelete', `Deleted job ${job.metadata.name}`)
    else this.#recorder.event(cronJob, 'Warning', 'FailedDelete', `Deleted job: ${deleted.error.message}`)
    return deleted.ok
  }

  *#store(cronJob: CronJob, status: Status): Flow<boolean> {
    if (semanticEqual(status, cronJob.status)) return true
    const written = yield* this.#scope.client.updateStatus(resources.cronJobs, { ...cronJob, status })
    return written.ok || written.error.reason === 'NotFound'
  }
}

const hasSchedule = ({ spec }: CronJob, { spec: other }: CronJob): boolean =>
  spec.schedule === other.schedule && spec.timeZone === other.timeZone
