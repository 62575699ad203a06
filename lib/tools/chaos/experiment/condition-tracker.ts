// Follows a condition through a whole run, and knows the change that last made it true. A poll would learn of that
// change up to a tenth of a second late, which is as long as some elections take.

import type { ActorFacts } from '../../../runtime/actor/index.js'
import type { ExperimentHost, Task } from './cluster-interface.js'
import { type ConditionObserver, keepWatching } from './condition-observer.js'
import type { ConditionResult, ExperimentCondition } from './expected-condition.js'
import type { FollowedObjects } from './followed-objects.js'

/** Returns the facts that a condition on components can test. */
const standingOf = (facts: ActorFacts | undefined): string =>
  facts === undefined ? 'down' : JSON.stringify([facts.role, facts.leader, facts.term, facts.down])

export class ConditionTracker {
  /** When the condition began to hold. It is undefined while the condition does not hold. */
  sinceMs: number | undefined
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
      return this.#followComponents()
    }
    const evaluate = (objects: FollowedObjects, revision = 0): ConditionResult => {
      const holds = objects.satisfy(this.#condition)
      this.#record(holds, this.#host.storedAtMs?.(revision) ?? this.#host.nowMs())
      return keepWatching
    }
    return yield* this.#observer.follow(selection, evaluate, () => false)
  }

  #record(holds: boolean, atMs: number): void {
    this.sinceMs = holds ? (this.sinceMs ?? atMs) : undefined
  }

  *#followComponents(): Task<void> {
    const standings = new Map<string, string>()
    const checks: {
      readonly atMs: number
      readonly task: Task<ConditionResult>
      result: ConditionResult | undefined
    }[] = []
    const stop = this.#host.followFacts?.((address, facts) => {
      const standing = standingOf(facts)
      if (standings.get(address) === standing) return
      standings.set(address, standing)
      // The check starts here, so that it sees the components as they are after this very change.
      const task = this.#observer.check(this.#condition)
      checks.push({ atMs: this.#host.nowMs(), task, result: task.next().value ?? undefined })
    })
    try {
      for (; ; yield)
        for (let check = checks.shift(); check !== undefined; check = checks.shift())
          this.#record((check.result ?? (yield* check.task)).holds, check.atMs)
    } finally {
      stop?.()
    }
  }
}
