// Remembers the recent faults and heals of all clients, for the reports on their effects.

import type { FaultRecord } from '../../../faults/index.js'
import type { RequestedAction } from '../../../observability/history/story/index.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'

export interface LoggedAction {
  readonly record: FaultRecord
  readonly action: RequestedAction
}

const actionsMax = 100

export class ActionLog {
  readonly #actions: LoggedAction[] = []
  /** Called after each action is added. */
  onAdded: ((logged: LoggedAction) => void) | undefined

  add({ runtime }: ClusterInfo, record: FaultRecord, isHarm: boolean): void {
    const { id, fault, targets, sinceMs } = record
    // We subtract an extra millisecond, because the wall clock is only that precise and the request must not appear
    // after its entry in the history.
    const atUs = Math.max(0, Math.round((runtime.archive?.nowUs() ?? 0) - (Date.now() - sinceMs + 1) * 1000))
    const logged: LoggedAction = { record, action: { id, atUs, deed: fault.action, targets, isHarm } }
    if (this.#actions.push(logged) > actionsMax) this.#actions.shift()
    this.onAdded?.(logged)
  }

  latest(id: string): LoggedAction | undefined {
    return this.#actions.findLast(({ record }) => record.id === id)
  }
}
