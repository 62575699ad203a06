// A simulated API user that sends the requests of its script, one at a time.

import type { ApiClient } from '../../kubernetes/client/index.js'
import { type Flow, sleep } from '../../runtime/actor/index.js'
import type { Random } from '../../runtime/std/index.js'
import type { Running } from '../store/client.js'
import type { ClusterRunPlan } from './plan.js'
import type { UserScript } from './user-script.js'

const pauseMs = 50 // After a failure.

export function* clusterUser(
  script: UserScript,
  client: ApiClient,
  { thinkMs, timeoutMs }: ClusterRunPlan,
  random: Random,
  running: Running
): Flow<void> {
  while (!running.stopping) {
    yield* sleep('real', -Math.log(1 - random()) * thinkMs)
    // A thought may outlast the run, and a write in its last moment would reach no watcher.
    if (running.stopping || --running.operationsLeft < 0) return
    const call = script.next()
    const { method, path, body, contentType } = call
    const result = yield* client.call(method, path, body, { timeoutMs, ...(contentType === undefined ? {} : { contentType }) })
    if (!script.answered(call, result)) yield* sleep('real', pauseMs)
  }
}
