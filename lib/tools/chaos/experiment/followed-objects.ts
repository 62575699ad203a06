// Holds the objects that a watch follows, and keeps count of those that pass a condition's tests. A change tests only
// the object that has changed.

import { objectKey } from '../../../kubernetes/object/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import { countPassing, type ExperimentCondition, holdsWith } from './expected-condition.js'

export class FollowedObjects {
  readonly #objects: Map<string, TracedObject>
  readonly #passingCounts = new Map<ExperimentCondition, number>()

  constructor(objects: readonly TracedObject[]) {
    this.#objects = new Map(objects.map(object => [objectKey(object.metadata), object]))
  }

  list(): TracedObject[] {
    return [...this.#objects.values()]
  }

  satisfy(condition: ExperimentCondition): boolean {
    const passingCount = this.#passingCounts.getOrInsertComputed(condition, () => countPassing(condition, this.list()))
    return holdsWith(condition, passingCount, this.#objects.size)
  }

  update(object: TracedObject, isDeleted: boolean): void {
    const key = objectKey(object.metadata)
    const old = this.#objects.get(key)
    const removed = old === undefined ? [] : [old]
    const added = isDeleted ? [] : [object]
    for (const [condition, count] of this.#passingCounts)
      this.#passingCounts.set(condition, count - countPassing(condition, removed) + countPassing(condition, added))
    if (isDeleted) this.#objects.delete(key)
    else this.#objects.set(key, object)
  }
}
