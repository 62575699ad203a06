// A test actor that runs many ConfigMap watches over actor messages, as cluster components do, and reports what each
// watcher saw. This module is also an actor catalog, which adds the test actor to the built-in ones.

import type { ClusterCatalog } from '../../lib/hosts/threads/index.js'
import { ApiClient, type ApiRef, resources } from '../../lib/kubernetes/client/index.js'
import type { ApiObject } from '../../lib/kubernetes/object/index.js'
import { type Actor, type AnyActor, type Flow, sleep } from '../../lib/runtime/actor/index.js'

export interface WatcherActorArgs {
  readonly apiserver: string
  readonly namespace: string
  readonly from: number // The revision at which the watches start.
  readonly watchers: number
}

/** The revisions that a watcher has skipped by listing again, after its watch had expired. */
export interface Gap {
  readonly after: number
  readonly until: number
}

export interface WatcherActorProtocol {
  /** Returns the revision of the slowest watcher, and how often each watcher resumed after its stream ended. */
  progress(): { readonly revision: number; readonly resumed: readonly number[] }
  /**
   * Returns any violations of the watch guarantees, and the events of each watcher in order of arrival. An event is
   * formatted as "revision type name".
   */
  seen(): {
    readonly faults: readonly string[]
    readonly events: readonly (readonly string[])[]
    readonly gaps: readonly (readonly Gap[])[]
  }
}

interface Watcher {
  revision: number
  resumed: number
  hasExpired: boolean
  readonly events: string[]
  readonly gaps: Gap[]
}

interface WatcherActorState {
  readonly watchers: readonly Watcher[]
  readonly faults: string[]
}

const retryMs = 50
const idleMs = 5_000
const decoder = new TextDecoder()

const watcherActor: Actor<WatcherActorProtocol, WatcherActorArgs, WatcherActorState> = {
  name: 'watching',
  init(ctx, { apiserver, namespace, from, watchers: count }) {
    const watchers = Array.from({ length: count }, () => ({
      revision: from,
      resumed: -1,
      hasExpired: false,
      events: [],
      gaps: []
    }))
    const violations: string[] = []
    for (const watcher of watchers)
      ctx.run(watchForever(new ApiClient(ctx, { apiservers: [apiserver as ApiRef] }), namespace, watcher, violations))
    return { watchers, faults: violations }
  },
  on: {
    progress: (_ctx, { watchers }) => ({
      revision: Math.min(...watchers.map(({ revision }) => revision)),
      resumed: watchers.map(({ resumed }) => resumed)
    }),
    seen: (_ctx, { watchers, faults: violations }) => ({
      faults: violations,
      events: watchers.map(({ events }) => events),
      gaps: watchers.map(({ gaps }) => gaps)
    })
  }
}

function* watchForever(client: ApiClient, namespace: string, watcher: Watcher, violations: string[]): Flow<void> {
  for (;;) {
    const opened = yield* client.watch(resources.configMaps, { namespace, resourceVersion: String(watcher.revision) })
    if (opened.ok) {
      watcher.resumed++
      const { source } = opened.value
      for (
        let batch = yield* source.next(idleMs);
        batch.kind === 'items' || batch.kind === 'idle';
        batch = yield* source.next(idleMs)
      ) {
        if (batch.kind === 'items')
          for (const item of batch.items) recordEvents(watcher, decoder.decode(item), violations)
      }
      source.close()
    }
    yield* sleep('monotonic', retryMs)
    if (watcher.hasExpired) yield* listAgain(client, namespace, watcher)
  }
}

function* listAgain(client: ApiClient, namespace: string, watcher: Watcher): Flow<void> {
  const list = yield* client.list(resources.configMaps, { namespace })
  if (!list.ok) return
  const until = Number(list.value.metadata.resourceVersion)
  watcher.gaps.push({ after: watcher.revision, until })
  watcher.revision = until
  watcher.hasExpired = false
}

function recordEvents(watcher: Watcher, text: string, violations: string[]): void {
  for (const line of text.split('\n')) {
    if (line === '') continue
    const { type, object } = JSON.parse(line) as { type: string; object: ApiObject & { code?: number } }
    if (type === 'ERROR') {
      // An API server may also reject a watch while it starts or has lost its store.
      if (object.code === 410) watcher.hasExpired = true
      continue
    }
    const revision = Number(object.metadata.resourceVersion)
    const event = `${revision} ${type} ${object.metadata.name}`
    if (revision <= watcher.revision) violations.push(`${event} after ${watcher.revision}`)
    watcher.revision = revision
    watcher.events.push(event)
  }
}

const builtinCatalogUrl = new URL('../../bundle/catalog.js', import.meta.url).href

export const load: ClusterCatalog['load'] = async name =>
  name === 'watching'
    ? (watcherActor as unknown as AnyActor)
    : ((await import(builtinCatalogUrl)) as ClusterCatalog).load(name)
