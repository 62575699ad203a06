// A simulated API user that sends the requests of its script, one at a time.

import type { ApiClient } from '../../../../kubernetes/client/index.js'
import { type Flow, sleep } from '../../../../runtime/actor/index.js'
import type { Random } from '../../../../runtime/std/index.js'
import type { RunControl } from '../store/client.js'
import type { UserScript } from './choose-next-user-request.js'
import type { ClusterRunConfig } from './run-config.js'

const backoffMs = 50 // The delay after a failed request.

export function* runClusterUser(
  script: UserScript,
  client: ApiClient,
  { thinkMs, timeoutMs }: ClusterRunConfig,
  random: Random,
  control: RunControl
): Flow<void> {
  while (!control.stopping) {
    yield* sleep('monotonic', -Math.log(1 - random()) * thinkMs)
    // Check again, because the run may have started to stop during the sleep. A write at the very end would not reach
    // the watchers.
    if (control.stopping || --control.operationsLeft < 0) return
    const call = script.next()
    const { method, path, body, contentType } = call
    const result = yield* client.call(method, path, body, {
      timeoutMs,
      ...(contentType === undefined ? {} : { contentType })
    })
    if (!script.handleResponse(call, result)) yield* sleep('monotonic', backoffMs)
  }
}
