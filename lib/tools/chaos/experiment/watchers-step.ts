// Waits until the latest change of an object has reached every cache that watches it, by an event or by a list. A
// cache knows when it took its last changes, so the result has the time of the last delivery, however long the question
// takes.
//
// Caches with a selector are left out, because they may never get the change.

import type { CacheArrival, CacheInspection } from '../../../runtime/actor/index.js'
import { firstNames, formatCount } from '../../../runtime/std/index.js'
import { describeApiError, type ExperimentApiClient } from './api-client.js'
import {
  awaitResult,
  type ExperimentHost,
  ExperimentRunError,
  sleep,
  startDeadline,
  type Task
} from './cluster-interface.js'
import type { ConditionResult } from './expected-condition.js'
import type { ActionStep } from './experiment.js'

/** The first question waits this long too, so that it does not compete with the deliveries. */
const pollMs = 500
const namesMax = 3

interface Watcher extends CacheInspection {
  readonly address: string
}

export function* awaitWatchers(
  host: ExperimentHost,
  client: ExperimentApiClient,
  { object, withinMs, path }: Extract<ActionStep, { verb: 'awaitWatchers' }>
): Task<ConditionResult> {
  if (host.clusterMs === undefined)
    throw new ExperimentRunError(
      'needs a cluster in this process: add `cluster`, without `crds`, `images` or runc',
      path
    )
  const isOver = startDeadline(host, withinMs)
  yield* sleep(host, pollMs)
  const { kind, group } = yield* client.resolveResource(object)
  let list = yield* client.list(object)
  while (!list.ok && !isOver()) {
    yield* sleep(host, pollMs)
    list = yield* client.list(object)
  }
  const [item] = list.ok ? list.value.items : []
  if (item === undefined) return { holds: false, text: list.ok ? 'none found' : describeApiError(list.error) }
  const { namespace, resourceVersion } = item.metadata
  const watchesObject = (cache: CacheInspection): boolean =>
    cache.kind === (group === '' ? kind : `${kind}.${group}`) && (cache.namespace ?? namespace) === namespace
  for (; ; yield* sleep(host, pollMs)) {
    const watchers = (yield* findCaches(host)).filter(watchesObject)
    if (watchers.length === 0) return { holds: false, text: 'no component watches it' }
    const behind = watchers.filter(({ revision }) => revision < Number(resourceVersion))
    if (behind.length === 0) return describeDelivery(host, watchers, Number(resourceVersion), host.clusterMs())
    const names = behind.map(({ address }) => address)
    if (isOver()) return { holds: false, text: `still behind: ${firstNames(names, namesMax)}` }
  }
}

function describeDelivery(
  host: ExperimentHost,
  watchers: readonly Watcher[],
  revision: number,
  clusterMs: number
): ConditionResult {
  const text = formatCount(watchers.length, 'watcher')
  const last = watchers.map(watcher => arrivalOf(watcher, revision)).reduce((a, b) => (b.atMs > a.atMs ? b : a))
  if (last.from >= revision)
    return { holds: false, text: `${text} have it, but too many later changes of its kind hide since when` }
  const ageMs = clusterMs - last.atMs
  return { holds: true, text, sinceMs: host.nowMs() - ageMs / (host.timeScale ?? 1) }
}

/** If the cache no longer knows the arrival of this revision, the result is a later one. */
function arrivalOf({ arrivals = [] }: Watcher, revision: number): CacheArrival {
  return arrivals.find(({ to }) => to >= revision) ?? { from: 0, to: revision, atMs: 0 }
}

function* findCaches(host: ExperimentHost): Task<Watcher[]> {
  const { parts } = yield* awaitResult(host.topology({ pods: false, zones: false }))
  const running = parts.filter(({ state }) => state === 'running')
  const questions = running.map(({ address }) => ({ address, pending: host.inspect(address) }))
  const watchers: Watcher[] = []
  for (const { address, pending } of questions) {
    const { caches = [] } = (yield* awaitResult(pending)) ?? {}
    watchers.push(...caches.filter(({ selector }) => selector === '').map(cache => ({ ...cache, address })))
  }
  return watchers
}
