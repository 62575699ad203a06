// Records Events through events.k8s.io, as the scheduler does. Recording never blocks the caller and never fails.
//
// There is no spam filter. Events about the same version of an object, with the same type, action and reason, form a
// series. As in client-go, only its first two events are written at once. Its count is written again every 30 minutes,
// and when it has had no event for six minutes.

import { type Attribution, type Flow, sleep } from '../../runtime/actor/index.js'
import { type ApiObject, formatMicroTime } from '../object/index.js'
import type { ApiClient, ClientContext } from './api-client.js'
import { EventNamer, referenceOf, sendEvent } from './events.js'
import { type Resource, resources } from './resource.js'
import { isNotFound } from './result.js'

export interface SeriesEvent {
  readonly regarding: ApiObject
  readonly related?: ApiObject
  readonly type: 'Normal' | 'Warning'
  readonly reason: string
  readonly action: string
  readonly note: string
  /** When the action began, if other components may report its consequences first. */
  readonly atMs?: number
}

interface Series {
  readonly event: Pick<ApiObject, 'metadata'>
  readonly attribution: Attribution
  count: number
  lastMs: number
}

const events: Resource = { ...resources.events, group: 'events.k8s.io' }
const finishMs = 360_000
const finishesPerRefresh = 5
const noteLengthMax = 1_024
/** client-go has no limits. Beyond these, the oldest series is forgotten, and new events are dropped. */
const seriesMax = 20_000
const queuedMax = 20_000

export class EventSeriesRecorder {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #reporter: { readonly reportingController: string; readonly reportingInstance: string }
  readonly #namer: EventNamer
  readonly #series = new Map<string, Series>()
  readonly #queue = new Set<Series>()
  #senderCount = 0

  constructor(ctx: ClientContext, client: ApiClient, component: string, host: string) {
    this.#ctx = ctx
    this.#client = client
    this.#reporter = { reportingController: component, reportingInstance: `${component}-${host}` }
    this.#namer = new EventNamer(`${component} ${host}`)
  }

  event({ atMs = this.#ctx.clusterMs, note, type, reason, action, ...objects }: SeriesEvent): void {
    const regarding = referenceOf(objects.regarding)
    const identity = { type, reason, action, regarding, related: objects.related && referenceOf(objects.related) }
    const key = JSON.stringify(identity)
    const known = this.#series.get(key)
    if (known !== undefined) {
      known.lastMs = atMs
      if (++known.count === 2) this.#enqueue(known)
      return
    }
    const metadata = { namespace: regarding.namespace ?? 'default', name: this.#namer.nameOf(regarding, atMs) }
    const details = { eventTime: formatMicroTime(atMs), note: note.slice(0, noteLengthMax) }
    const event = { metadata, ...identity, ...details, ...this.#reporter }
    this.#add(key, { event, attribution: this.#ctx.attribution, count: 1, lastMs: atMs })
  }

  #add(key: string, series: Series): void {
    this.#series.set(key, series)
    if (this.#series.size === 1) this.#ctx.run(this.#maintainSeries())
    if (this.#series.size > seriesMax) this.#series.delete(this.#series.keys().next().value as string)
    this.#enqueue(series)
  }

  *#maintainSeries(): Flow<void> {
    for (let round = 1; this.#series.size > 0; round++) {
      yield* sleep('cluster', finishMs)
      for (const [key, series] of this.#series) {
        const isFinished = this.#ctx.clusterMs - series.lastMs > finishMs
        if (isFinished) this.#series.delete(key)
        if (series.count > 1 && (isFinished || round % finishesPerRefresh === 0)) this.#enqueue(series)
      }
    }
  }

  #enqueue(series: Series): void {
    if (this.#queue.size < queuedMax) this.#queue.add(series)
    if (this.#senderCount < this.#client.timing.writesInFlightMax) this.#ctx.run(this.#drainQueue())
  }

  *#drainQueue(): Flow<void> {
    this.#senderCount++
    try {
      for (const series of this.#queue) {
        this.#queue.delete(series)
        this.#ctx.attribution = series.attribution
        yield* this.#write(series)
      }
    } finally {
      this.#senderCount--
    }
  }

  *#write({ event, count, lastMs }: Series): Flow<void> {
    const client = this.#client
    const change = count === 1 ? undefined : { series: { count, lastObservedTime: formatMicroTime(lastMs) } }
    const patched = change && (yield* sendEvent(this.#ctx, () => client.patch(events, event.metadata, change)))
    if (patched === undefined || isNotFound(patched))
      yield* sendEvent(this.#ctx, () => client.post(events, { ...event, ...change }))
  }
}
