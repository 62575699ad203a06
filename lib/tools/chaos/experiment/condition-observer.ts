// Checks whether conditions hold now, by a deadline, for a period, or always. A condition that cannot be read does not
// hold.
//
// For a condition on API objects, `always` checks every change. This includes changes made while the API was
// unreachable, unless the watch cannot be resumed and the objects must be listed again. All other checks poll every
// `pollIntervalMs`, so they can miss shorter states. Many objects are listed again only once a watch shows the
// expected result.

import { type ApiResult, isExpired } from '../../../kubernetes/client/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import { describeApiError, type ExperimentApiClient, type ListedObjects, listPath } from './api-client.js'
import {
  awaitResult,
  type ExperimentHost,
  ExperimentRunError,
  sleep,
  startDeadline,
  type Task
} from './cluster-interface.js'
import {
  type ComponentSelection,
  type ConditionItem,
  type ConditionResult,
  type ExperimentCondition,
  evaluateCondition,
  type ObjectSelection
} from './expected-condition.js'
import { FollowedObjects } from './followed-objects.js'

/** Says how the objects came to be known. After a `relist`, some changes may have been missed. */
export interface ObservedChange {
  readonly type: 'list' | 'relist' | 'event'
  readonly revision: number
}

type Evaluate = (objects: FollowedObjects, change: ObservedChange) => ConditionResult
type WatchListener = (isComplete: boolean, beganMs: number) => void

/** A watch goes on for as long as its result holds. */
export const keepWatching: ConditionResult = { holds: true, text: '' }
const stopWatching: ConditionResult = { holds: false, text: '' }

const pollIntervalMs = 100
/** Above this size, lists cost more than a watch, although that gets every change. */
const polledObjectsMax = 50
/** Watches are short, so that a watch on an unresponsive apiserver is soon replaced. */
const watchSeconds = 1
const watchTimeoutMs = 3_000
/** An API server that has restarted cannot resume a watch, but the next one may. */
const resumeTriesMax = 3

export class ConditionObserver {
  readonly #host: ExperimentHost
  readonly #client: ExperimentApiClient

  constructor(host: ExperimentHost, client: ExperimentApiClient) {
    this.#host = host
    this.#client = client
  }

  *check(condition: ExperimentCondition): Task<ConditionResult> {
    const items = yield* this.select(condition)
    return typeof items === 'string' ? { holds: false, text: items } : evaluateCondition(condition, items)
  }

  /** Returns the objects or components that a condition tests, or the reason why they cannot be read. */
  *select({ of: selection }: ExperimentCondition): Task<readonly ConditionItem[] | string> {
    if ('parts' in selection) return yield* this.#findComponents(selection)
    const list = yield* this.#client.list(selection)
    return list.ok ? list.value.items : describeApiError(list.error)
  }

  /** Waits until a consistent read finds that the condition's `holds` equals `expected`, or the time is up. */
  *waitFor(condition: ExperimentCondition, expected: boolean, forMs: number): Task<ConditionResult> {
    const { of: selection } = condition
    if ('parts' in selection) return yield* this.pollUntil(() => this.check(condition), expected, forMs)
    let failedAtMs: number | undefined
    for (const isOver = startDeadline(this.#host, forMs); ;) {
      const beganMs = this.#host.nowMs()
      const list = yield* this.#client.list(selection)
      const result = list.ok
        ? evaluateCondition(condition, list.value.items)
        : { holds: false, text: describeApiError(list.error) }
      if (result.holds === expected || isOver()) return { ...result, failedAtMs }
      failedAtMs = beganMs
      if (!list.ok || list.value.items.length <= polledObjectsMax) {
        yield* sleep(this.#host, pollIntervalMs)
        continue
      }
      let hasFailed = false
      const evaluate: Evaluate = objects => (objects.satisfy(condition) === expected ? stopWatching : keepWatching)
      const onEnd: WatchListener = isComplete => {
        hasFailed ||= !isComplete
      }
      const watch = this.#watchChanges(evaluate, selection, list, isOver, onEnd)
      while (!isOver() && !hasFailed && watch.next().done !== true) yield
    }
  }

  /** Polls until the result's `holds` equals `expected`, or the time is up. */
  *pollUntil(check: () => Task<ConditionResult>, expected: boolean, forMs: number): Task<ConditionResult> {
    let failedAtMs: number | undefined
    for (const isOver = startDeadline(this.#host, forMs); ; yield* sleep(this.#host, pollIntervalMs)) {
      const beganMs = this.#host.nowMs()
      const result = yield* check()
      if (result.holds === expected || isOver()) return { ...result, failedAtMs }
      failedAtMs = beganMs
    }
  }

  /**
   * Reads the initial state, and returns a task that keeps checking the condition from there. That task ends when the
   * condition fails, or when it has held until `isFinished` returned true.
   */
  *always(condition: ExperimentCondition, isFinished: () => boolean): Task<Task<ConditionResult>> {
    const { of: selection } = condition
    if ('parts' in selection) return this.#poll(condition, isFinished)
    const evaluate: Evaluate = objects =>
      objects.satisfy(condition) ? keepWatching : evaluateCondition(condition, objects.list())
    return yield* this.follow(selection, evaluate, isFinished)
  }

  /** Like `always`, but passes the selected objects to `evaluate` at first and after every change. */
  *follow(
    selection: ObjectSelection,
    evaluate: Evaluate,
    isFinished: () => boolean,
    onEnd?: WatchListener
  ): Task<Task<ConditionResult>> {
    const first = yield* this.#client.list(selection)
    if (!first.ok) throw new ExperimentRunError(describeApiError(first.error), selection.path)
    return this.#watchChanges(evaluate, selection, first, isFinished, onEnd)
  }

  *#poll(condition: ExperimentCondition, isFinished: () => boolean): Task<ConditionResult> {
    for (; ; yield* sleep(this.#host, pollIntervalMs)) {
      const result = yield* this.check(condition)
      if (!result.holds || isFinished()) return { ...result, text: result.holds ? '' : result.text }
    }
  }

  *#watchChanges(
    evaluate: Evaluate,
    selection: ObjectSelection,
    first: ApiResult<ListedObjects>,
    isFinished: () => boolean,
    onEnd?: WatchListener
  ): Task<ConditionResult> {
    const resource = yield* this.#client.resolveResource(selection)
    let objects: FollowedObjects | undefined
    let revision = ''
    let changes = 0
    let expiries = 0
    let result = keepWatching
    for (let isLast = false; result.holds && !isLast;) {
      if (revision === '') {
        const list: ApiResult<ListedObjects> = objects === undefined ? first : yield* this.#client.list(selection)
        if (!list.ok) {
          yield* sleep(this.#host, pollIntervalMs)
          continue
        }
        const type = objects === undefined ? 'list' : 'relist'
        objects = new FollowedObjects(list.value.items)
        revision = list.value.revision
        result = evaluate(objects, { type, revision: Number(revision) })
      }
      const wasFinished = isFinished()
      const beganMs = this.#host.nowMs()
      let hasExpired = false
      const query = { watch: true, resourceVersion: revision, allowWatchBookmarks: true, timeoutSeconds: watchSeconds }
      const watch = this.#host.watch(listPath(resource, selection, query), watchTimeoutMs, ({ type, object }) => {
        if (type === 'ERROR') hasExpired = true
        else revision = object.metadata.resourceVersion ?? ''
        if (type === 'ERROR' || type === 'BOOKMARK' || !result.holds || objects === undefined) return
        objects.update(object as TracedObject, type === 'DELETED')
        this.#client.onRead?.(resource.kind, [object])
        changes++
        result = evaluate(objects, { type: 'event', revision: Number(revision) })
      })
      while (!watch.done && result.holds) yield
      const error = watch.value?.ok === false ? watch.value.error : undefined
      hasExpired ||= error !== undefined && isExpired(error)
      const isComplete = error === undefined && !hasExpired
      onEnd?.(isComplete, beganMs)
      isLast = wasFinished && isComplete
      if (isComplete) expiries = 0
      if (hasExpired && ++expiries % resumeTriesMax === 0) revision = ''
      if (!hasExpired && error !== undefined) yield* sleep(this.#host, pollIntervalMs)
    }
    return result.holds ? { holds: true, text: `through ${changes} ${changes === 1 ? 'change' : 'changes'}` } : result
  }

  *#findComponents({ parts: name, path }: ComponentSelection): Task<readonly ConditionItem[]> {
    const { parts } = yield* awaitResult(this.#host.topology({ pods: false, zones: false }))
    const found = parts.filter(({ role, address }) => role === name || address === name)
    this.#client.onRead?.(name, found)
    if (found.length > 0) return found
    const roles = new Set(parts.map(({ role }) => role).filter(role => !role.endsWith('-controller')))
    throw new ExperimentRunError(
      `there is no component ${name}: name an address, a controller, or one of ${[...roles].join(', ')}`,
      path
    )
  }
}
