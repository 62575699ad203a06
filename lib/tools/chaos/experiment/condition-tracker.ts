// Follows a condition through a whole run, and knows the change that last made it true.

import type { ExperimentHost, Task } from './cluster-interface.js'
import { readAtComponentChanges } from './component-changes.js'
import { type ConditionObserver, keepWatching, type ObservedChange } from './condition-observer.js'
import type { ConditionResult, ExperimentCondition } from './expected-condition.js'
import type { FollowedObjects } from './followed-objects.js'

export class ConditionTracker {
  /** When the condition began to hold. It is undefined while the condition does not hold. */
  sinceMs: number | undefined
  /** True if the watch missed the change, so that `sinceMs` is only the time of the next list. */
  isFromRelist = false
  readonly #host: ExperimentHost
  readonly #observer: ConditionObserver
  readonly #condition: ExperimentCondition

  constructor(host: ExperimentHost, observer: ConditionObserver, condition: ExperimentCondition) {
    this.#host = host
    this.#observer = observer
    this.#condition = condition
  }

  /** Reads the initial state, and returns a task that follows the changes until it is cancelled. */
  *start(): Task<Task<unknown>> {
    const { of: selection } = this.#condition
    if ('parts' in selection) {
      this.#record((yield* this.#observer.check(this.#condition)).holds, this.#host.nowMs())
      const check = (): Task<ConditionResult> => this.#observer.check(this.#condition)
      return readAtComponentChanges(this.#host, check, ({ holds }, atMs) => this.#record(holds, atMs))
    }
    const evaluate = (objects: FollowedObjects, { type, revision }: ObservedChange): ConditionResult => {
      const holds = objects.satisfy(this.#condition)
      if (this.sinceMs === undefined) this.isFromRelist = type === 'relist'
      const storedMs = type === 'event' ? this.#host.storedAtMs?.(revision) : undefined
      this.#record(holds, storedMs ?? this.#host.nowMs())
      return keepWatching
    }
    return yield* this.#observer.follow(selection, evaluate, () => false)
  }

  #record(holds: boolean, atMs: number): void {
    this.sinceMs = holds ? (this.sinceMs ?? atMs) : undefined
  }
}
