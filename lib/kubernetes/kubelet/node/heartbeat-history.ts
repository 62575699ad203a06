// Records that a kubelet cannot renew its Lease, so that a missed heartbeat leads to whatever stopped it.

import type { Flow } from '../../../runtime/actor/index.js'
import { type ApiResult, type ClientContext, describeFailure, isNotFound } from '../../client/index.js'
import { historyNameOf } from '../../object/index.js'
import { leaseNamespace } from './build-node-status-and-lease.js'

/** While the failures go on, they are recorded again at this interval, because their cause may change. */
const repeatMs = 20_000
/** The number of records for one outage. The node is unreachable long before they are used up. */
const recordsMax = 4

export class HeartbeatHistory {
  readonly #ctx: ClientContext
  readonly #lease: string
  #recordCount = 0
  #recordedMs = Number.NEGATIVE_INFINITY

  constructor(ctx: ClientContext, node: string) {
    this.#ctx = ctx
    this.#lease = historyNameOf({
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { namespace: leaseNamespace, name: node }
    })
  }

  /** Sends a request on which the heartbeat depends. `action` describes its failure. */
  *send<V>(action: string, request: Flow<ApiResult<V>>): Flow<ApiResult<V>> {
    const result = yield* request
    const nowMs = this.#ctx.nowMs
    if (result.ok || isNotFound(result) || result.error.reason === 'AlreadyExists') {
      this.#recordCount = 0
      this.#recordedMs = Number.NEGATIVE_INFINITY
    } else if (this.#recordCount < recordsMax && nowMs - this.#recordedMs >= repeatMs) {
      this.#recordCount++
      this.#recordedMs = nowMs
      const { error } = result
      this.#ctx.recordDecision(this.#lease, action, { reason: describeFailure(error), causes: error.causes ?? [] })
    }
    return result
  }
}
