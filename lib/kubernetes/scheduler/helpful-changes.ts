// Finds the changes that let a pod fit after it had to wait, for `kabuki why`. They are the changes since its last
// attempt that the plugins which rejected it consider helpful.

import type { Cause } from '../../runtime/actor/index.js'
import type { ClusterEvent } from './framework/plugin.js'

interface WaitingPod {
  /** The number of changes that had been logged before the pod's last attempt. */
  readonly position: number
  readonly plugins: ReadonlySet<string>
  /** An update of the pod itself that made the scheduler try again. */
  ownChange?: Cause | undefined
}

/** A pod is tried soon after the change that helps it, so only the latest changes are kept. */
const changesMax = 256
const causesMax = 3
const noCauses: readonly Cause[] = []
const noPlugins: ReadonlySet<string> = new Set()

export class HelpfulChanges {
  /** The write that the scheduler's cache is being told of, if any. */
  current: Cause | undefined
  readonly #waiting = new Map<string, WaitingPod>()
  readonly #log: { readonly event: ClusterEvent; readonly cause: Cause }[] = [] // A ring buffer.
  #count = 0

  recordEvent(event: ClusterEvent): void {
    if (this.#waiting.size > 0 && this.current !== undefined)
      this.#log[this.#count++ % changesMax] = { event, cause: this.current }
  }

  recordFailure(uid: string, plugins: ReadonlySet<string>): void {
    this.#waiting.set(uid, { position: this.#count, plugins })
  }

  /** Called when an update of the pod ends its wait, such as the removal of its gates. */
  recordOwnChange(uid: string, ownChange: Cause | undefined): void {
    const waiting = this.#waiting.get(uid) ?? { position: this.#count, plugins: noPlugins }
    this.#waiting.set(uid, { ...waiting, ownChange })
  }

  forget(uid: string): void {
    this.#waiting.delete(uid)
  }

  /** Returns the latest changes that may have let the pod fit. The list is empty if the pod did not wait. */
  find(uid: string, helps: (event: ClusterEvent, plugins: ReadonlySet<string>) => boolean): readonly Cause[] {
    const waiting = this.#waiting.get(uid)
    if (waiting === undefined) return noCauses
    const causes = new Set<Cause>(waiting.ownChange === undefined ? [] : [waiting.ownChange])
    const oldest = Math.max(waiting.position, this.#count - changesMax)
    for (let position = this.#count - 1; position >= oldest && causes.size < causesMax; position--) {
      const change = this.#log[position % changesMax]
      if (change !== undefined && helps(change.event, waiting.plugins)) causes.add(change.cause)
    }
    return [...causes]
  }
}
