// The TTL-after-finished controller deletes a finished Job once its `ttlSecondsAfterFinished` has elapsed on the
// cluster's clock.

import type { Flow } from '../../../runtime/actor/index.js'
import { lastChangeOf, resources } from '../../client/index.js'
import type { Job } from '../../kinds/index.js'
import { isBeingDeleted, objectKey, parseTime } from '../../object/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'

export const ttlAfterFinishedController: ControllerDefinition = {
  name: 'ttl-after-finished-controller',
  queueName: 'ttl_jobs_to_delete',
  startTriggers: [{ resource: resources.jobs }],
  start: scope => new TtlAfterFinishedController(scope)
}

class TtlAfterFinishedController {
  readonly #scope: ControllerScope
  readonly #jobs

  constructor(scope: ControllerScope) {
    this.#scope = scope
    const filter = (job: Job): boolean => jobExpiresAtMs(job) !== undefined
    this.#jobs = scope.reconcileEach({
      workers: scope.options.concurrentTtlAfterFinishedSyncs,
      resource: resources.jobs,
      filter,
      reconcile: job => this.#reconcile(job)
    })
  }

  *#reconcile(cached: Job): Flow<ReconcileResult> {
    const { client } = this.#scope
    if (this.#deferUnlessExpired(cached)) return 'done'
    // The TTL may have just changed, so confirm it with a live read before deleting the Job.
    const live = yield* client.get(resources.jobs, cached.metadata)
    if (!live.ok) return doneOrRetry(live)
    if (this.#deferUnlessExpired(live.value)) return 'done'
    const preconditions = { uid: live.value.metadata.uid ?? '' }
    const deletion = client.delete(resources.jobs, cached.metadata, { propagationPolicy: 'Foreground', preconditions })
    const reason = `it had finished, and its ttlSecondsAfterFinished of ${live.value.spec.ttlSecondsAfterFinished} had passed`
    return doneOrRetry(
      yield* this.#scope.because({ reason, causes: [lastChangeOf(live.value, 'Complete', 'Failed')] }, deletion)
    )
  }

  #deferUnlessExpired(job: Job): boolean {
    const atMs = jobExpiresAtMs(job)
    const remainingMs = (atMs ?? 0) - this.#scope.ctx.clusterMs
    if (atMs !== undefined && remainingMs > 0) this.#jobs.requeue(objectKey(job.metadata), remainingMs)
    return atMs === undefined || remainingMs > 0
  }
}

/**
 * Returns the time at which to delete the Job, in Unix milliseconds. Returns undefined if it has no TTL, has not
 * finished, or is already being deleted.
 */
export function jobExpiresAtMs(job: Job): number | undefined {
  const { ttlSecondsAfterFinished: seconds } = job.spec
  const finished = job.status?.conditions?.find(
    ({ type, status }) => (type === 'Complete' || type === 'Failed') && status === 'True'
  )
  const finishedMs = parseTime(finished?.lastTransitionTime ?? '')
  return seconds === undefined || finishedMs === undefined || isBeingDeleted(job)
    ? undefined
    : finishedMs + seconds * 1000
}
