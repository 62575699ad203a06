// Checks whether conditions hold now, by a deadline, for a period, or always. A condition that cannot be read does not
// hold.
//
// `always` checks every change to the selected objects, including changes made while the API was unreachable.
// Components and all other conditions are polled every `lookEveryMs`, so shorter states can be missed.

import { isExpired, type Result } from '../../kubernetes/client/index.js'
import { objectKey } from '../../kubernetes/object/index.js'
import { type Condition, type Item, type Judgement, judge, type ObjectName, type PartName } from './condition.js'
import { answerOf, type ExperimentHost, Obstacle, sleep, type Task } from './host.js'
import { type Listed, listPath, type Objects, whyOf } from './objects.js'

const lookEveryMs = 100
/** Watches are short, so that a watch on an unresponsive apiserver is soon replaced. */
const watchSeconds = 1
const watchTimeoutMs = 3_000

export class Observer {
  readonly #host: ExperimentHost
  readonly #objects: Objects

  constructor(host: ExperimentHost, objects: Objects) {
    this.#host = host
    this.#objects = objects
  }

  *look(condition: Condition): Task<Judgement> {
    const { of } = condition
    if ('parts' in of) return judge(condition, yield* this.#parts(of))
    const list = yield* this.#objects.list(of)
    return list.ok ? judge(condition, list.value.items) : { holds: false, text: whyOf(list.error) }
  }

  /** Polls until the result's `holds` equals `sought`, or the time is up. */
  *until(look: () => Task<Judgement>, sought: boolean, forMs: number): Task<Judgement> {
    for (const untilMs = this.#host.nowMs() + forMs; ; yield* sleep(this.#host, lookEveryMs)) {
      const seen = yield* look()
      if (seen.holds === sought || this.#host.nowMs() >= untilMs) return seen
    }
  }

  /**
   * Reads the initial state, and returns a task that keeps checking the condition from there. That task ends when the
   * condition fails, or when it has held until `isOver` returned true.
   */
  *always(condition: Condition, isOver: () => boolean): Task<Task<Judgement>> {
    const { of } = condition
    if ('parts' in of) return this.#poll(condition, isOver)
    const first = yield* this.#objects.list(of)
    if (!first.ok) throw new Obstacle(whyOf(first.error), of.path)
    return this.#follow(condition, of, first, isOver)
  }

  *#poll(condition: Condition, isOver: () => boolean): Task<Judgement> {
    for (; ; yield* sleep(this.#host, lookEveryMs)) {
      const seen = yield* this.look(condition)
      if (!seen.holds || isOver()) return { ...seen, text: seen.holds ? '' : seen.text }
    }
  }

  *#follow(condition: Condition, of: ObjectName, first: Result<Listed>, isOver: () => boolean): Task<Judgement> {
    const resource = yield* this.#objects.resourceOf(of)
    let items: Map<string, Item> | undefined
    let [revision, changes] = ['', 0]
    let seen: Judgement = { holds: true, text: '' }
    for (let isLast = false; seen.holds && !isLast; ) {
      if (revision === '') {
        const list: Result<Listed> = items === undefined ? first : yield* this.#objects.list(of)
        if (!list.ok) {
          yield* sleep(this.#host, lookEveryMs)
          continue
        }
        items = new Map(list.value.items.map(item => [objectKey(item.metadata), item]))
        revision = list.value.revision
        seen = judge(condition, list.value.items)
      }
      const wasOver = isOver()
      const query = { watch: true, resourceVersion: revision, allowWatchBookmarks: true, timeoutSeconds: watchSeconds }
      const watch = this.#host.watch(listPath(resource, of, query), watchTimeoutMs, ({ type, object }) => {
        revision = type === 'ERROR' ? '' : (object.metadata.resourceVersion ?? '')
        if (type === 'ERROR' || type === 'BOOKMARK' || !seen.holds || items === undefined) return
        if (type === 'DELETED') items.delete(objectKey(object.metadata))
        else items.set(objectKey(object.metadata), object)
        changes++
        seen = judge(condition, [...items.values()])
      })
      while (!watch.done && seen.holds) yield
      if (watch.value?.ok === false && isExpired(watch.value.error)) revision = ''
      if (watch.value?.ok === false) yield* sleep(this.#host, lookEveryMs)
      else isLast = wasOver && revision !== ''
    }
    return seen.holds ? { holds: true, text: `through ${changes} ${changes === 1 ? 'change' : 'changes'}` } : seen
  }

  *#parts({ parts: name, path }: PartName): Task<readonly Item[]> {
    const { parts } = yield* answerOf(this.#host.topology({ pods: false, zones: false }))
    const found = parts.filter(({ role, address }) => role === name || address === name)
    if (found.length > 0) return found
    const roles = new Set(parts.map(({ role }) => role).filter(role => !role.endsWith('-controller')))
    throw new Obstacle(`there is no component ${name}: name an address, a controller, or one of ${[...roles].join(', ')}`, path)
  }
}
