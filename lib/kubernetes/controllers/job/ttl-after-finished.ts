// The TTL-after-finished controller deletes a finished Job once its `ttlSecondsAfterFinished` has elapsed on the cluster's clock.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { Job } from '../../kinds/index.js'
import { isBeingDeleted, objectKey, parseTime } from '../../object/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'

export const ttlAfterFinishedController: ControllerDefinition = {
  name: 'ttl-after-finished-controller',
  interests: [{ resource: resources.jobs }],
  needs: [],
  start: scope => new TtlAfterFinishedController(scope)
}

class TtlAfterFinishedController {
  readonly #scope: ControllerScope
  readonly #jobs

  constructor(scope: ControllerScope) {
    this.#scope = scope
    const wants = (job: Job): boolean => expiresMs(job) !== undefined
    this.#jobs = scope.keep({ resource: resources.jobs, wants, reconcile: job => this.#reconcile(job) })
  }

  *#reconcile(known: Job): Flow<Reconciled> {
    const { client } = this.#scope
    if (this.#waits(known)) return 'done'
    // The TTL may have just changed, so confirm it with a live read before deleting the Job.
    const live = yield* client.get(resources.jobs, known.metadata)
    if (!live.ok) return doneIf(live)
    if (this.#waits(live.value)) return 'done'
    const preconditions = { uid: live.value.metadata.uid ?? '' }
    return doneIf(yield* client.delete(resources.jobs, known.metadata, { propagationPolicy: 'Foreground', preconditions }))
  }

  #waits(job: Job): boolean {
    const atMs = expiresMs(job)
    const leftMs = (atMs ?? 0) - this.#scope.ctx.clusterMs
    if (atMs !== undefined && leftMs > 0) this.#jobs.again(objectKey(job.metadata), leftMs)
    return atMs === undefined || leftMs > 0
  }
}

/**
 * Returns the time at which to delete the Job, in Unix milliseconds. Returns undefined if it has no TTL, has not
 * finished, or is already being deleted.
 */
export function expiresMs(job: Job): number | undefined {
  const { ttlSecondsAfterFinished: seconds } = job.spec
  const finished = job.status?.conditions?.find(({ type, status }) => (type === 'Complete' || type === 'Failed') && status === 'True')
  const finishedMs = parseTime(finished?.lastTransitionTime ?? '')
  return seconds === undefined || finishedMs === undefined || isBeingDeleted(job) ? undefined : finishedMs + seconds * 1000
}
