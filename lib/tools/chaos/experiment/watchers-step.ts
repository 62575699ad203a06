// Waits until the latest change of an object has reached every cache that watches it, by an event or by a list. A
// cache knows when it took its last changes, so the result has the time of the last delivery, however long the question
// takes.
//
// Caches with a selector are left out, because they may never get the change. A watcher that is paused or restarts is
// awaited, and only one that a fault keeps down for good is not.

import type { ComponentInfo, FaultRecord } from '../../../faults/index.js'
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

export class WatcherSteps {
  readonly #host: ExperimentHost
  readonly #client: ExperimentApiClient
  /** The caches that each component had when it last answered. */
  readonly #caches = new Map<string, readonly Watcher[]>()

  constructor(host: ExperimentHost, client: ExperimentApiClient) {
    this.#host = host
    this.#client = client
  }

  /** Asks the components for their caches, and returns those that have not answered. */
  *survey(): Task<ComponentInfo[]> {
    const { parts } = yield* awaitResult(this.#host.topology({ pods: false, zones: false }))
    const started = parts.filter(({ state }) => state !== 'not started')
    const questions = started.map(part => ({ part, pending: this.#host.inspect(part.address) }))
    const silent: ComponentInfo[] = []
    for (const address of new Set(this.#caches.keys()).difference(new Set(started.map(part => part.address))))
      this.#caches.delete(address)
    for (const { part, pending } of questions) {
      const inspection = yield* awaitResult(pending)
      const caches = (inspection?.caches ?? []).filter(({ selector }) => selector === '')
      if (inspection === undefined) silent.push(part)
      else
        this.#caches.set(
          part.address,
          caches.map(cache => ({ ...cache, address: part.address }))
        )
    }
    return silent
  }

  *awaitDelivery({ object, withinMs, path }: Extract<ActionStep, { verb: 'awaitWatchers' }>): Task<ConditionResult> {
    const host = this.#host
    if (host.clusterMs === undefined)
      throw new ExperimentRunError(
        'needs a cluster in this process: add `cluster`, without `crds`, `images` or runc',
        path
      )
    const isOver = startDeadline(host, withinMs)
    yield* sleep(host, pollMs)
    const { kind, group } = yield* this.#client.resolveResource(object)
    let list = yield* this.#client.list(object)
    while (!list.ok && !isOver()) {
      yield* sleep(host, pollMs)
      list = yield* this.#client.list(object)
    }
    const [item] = list.ok ? list.value.items : []
    if (item === undefined) return { holds: false, text: list.ok ? 'none found' : describeApiError(list.error) }
    const { namespace, resourceVersion } = item.metadata
    const revision = Number(resourceVersion)
    const watchesObject = (cache: CacheInspection): boolean =>
      cache.kind === (group === '' ? kind : `${kind}.${group}`) && (cache.namespace ?? namespace) === namespace
    for (; ; yield* sleep(host, pollMs)) {
      const silent = yield* this.survey()
      const { faults } = silent.length === 0 ? { faults: [] } : yield* awaitResult(host.faults())
      for (const { address } of silent.filter(part => staysDown(part, faults))) this.#caches.delete(address)
      const watchers = [...this.#caches.values()].flat().filter(watchesObject)
      if (watchers.length === 0) return { holds: false, text: 'no component watches it' }
      const unknown = silent.filter(({ address, state }) => state === 'paused' && !this.#caches.has(address))
      const behind = [...watchers.filter(watcher => watcher.revision < revision), ...unknown]
      if (behind.length === 0) return describeDelivery(host, watchers, revision, host.clusterMs())
      const names = behind.map(({ address }) => address)
      if (isOver()) return { holds: false, text: `still behind: ${firstNames(names, namesMax)}` }
    }
  }
}

function staysDown({ address, state, manager = address }: ComponentInfo, faults: readonly FaultRecord[]): boolean {
  const isHit = (target: string): boolean => [address, manager].some(name => `${name}/`.startsWith(`${target}/`))
  const isEndless = ({ fault, untilMs }: FaultRecord): boolean => untilMs === undefined && fault.forMs === undefined
  return state === 'down' && faults.some(record => isEndless(record) && record.targets.some(isHit))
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
    return { holds: true, text, unknownSince: 'too many later changes of its kind hide when the last watcher got it' }
  const ageMs = clusterMs - last.atMs
  return { holds: true, text, sinceMs: host.nowMs() - ageMs / (host.timeScale ?? 1) }
}

/** If the cache no longer knows the arrival of this revision, the result is a later one. */
function arrivalOf({ arrivals = [] }: Watcher, revision: number): CacheArrival {
  return arrivals.find(({ to }) => to >= revision) ?? { from: 0, to: revision, atMs: 0 }
}
