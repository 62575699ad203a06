// Watching: the streams of a member's watchers. The hub (lib/store/mvcc) decides what each gets; here it is pushed, and a
// stream without credit is paused until it has some.
//
// Guarantee: progress told is true. A watch is told a revision only when it was handed everything up to it, in order on its own
// stream, so that nothing at or before it is still to come. One that is behind is told when it has caught up: etcd's told
// it before (etcd #15220).

import { type Context, type Refusal, refuse, type Sink } from '../../../runtime/actor/index.js'
import { type Event, hasPackedValue, type Mvcc, type WatchDelivery, WatchHub } from '../../mvcc/index.js'
import type { StoreAsked, StoreWatch, StoreWatchBatch } from '../../storage/index.js'
import { misfitOfNeed, type Need } from '../auth/access-control.js'
import type { Replica } from '../member.js'
import { asItWas } from './conversions.js'
import { type HasReplica, type MemberTurn, starting } from './writes.js'

interface Watch {
  readonly id: string
  readonly sink: Sink<StoreWatchBatch>
  readonly group: string | undefined
  readonly isNotified: boolean
  readonly takesPacked: boolean
  readonly restMs: number
  /** Since the last turn of the progress timer. */
  isQuiet: boolean
}

export interface Watching {
  readonly hub: WatchHub
  readonly watches: Map<string, Watch>
  readonly bySink: Map<Sink<unknown>, Watch>
  /** To be told their progress as soon as they have everything. */
  readonly asked: Set<Watch>
  /** Those that rest, and until when. */
  readonly resting: Map<Watch, number>
  idLast: number
}

const watchersMax = 10_000
const restSlackMs = 0.5 // A timer may fire a little before its time.
/** As etcd's --experimental-watch-progress-notify-interval. */
export const progressEveryMsDefault = 10 * 60_000

export const newWatching = (mvcc: Mvcc): Watching => ({
  hub: new WatchHub(mvcc),
  watches: new Map(),
  bySink: new Map(),
  asked: new Set(),
  resting: new Map(),
  idLast: 0
})

export const watchHandlers = {
  admit(ctx: MemberTurn, { replica }: HasReplica, { need, caller }: { readonly need: Need } & StoreAsked): any {
    if (replica === undefined) return starting()
    return misfitOfNeed(ctx, replica, caller, need) ?? { revision: replica.mvcc.revision }
  },
  watch(ctx: MemberTurn, { replica }: HasReplica, watch: StoreWatch & StoreAsked): any {
    if (replica === undefined) return starting()
    const misfit = misfitOfNeed(ctx, replica, watch.caller, watch) ?? misfitOfWatch(replica, watch)
    if (misfit !== undefined) return misfit
    const sink = ctx.stream() as Sink<StoreWatchBatch>
    addWatch(replica, watch, sink)
    return sink
  },
  requestProgress(_ctx: MemberTurn, { replica }: HasReplica, { group }: { readonly group: string }): any {
    if (replica === undefined) return starting()
    const { watches, asked } = replica.watching
    let count = 0
    for (const watch of watches.values()) {
      if (watch.group !== group) continue
      asked.add(watch)
      count++
    }
    return { watches: count }
  }
}

/** Why a watch cannot start; asked before its stream is opened. */
function misfitOfWatch({ watching, mvcc }: Replica, { startRevision }: StoreWatch): Refusal | undefined {
  if (watching.watches.size >= watchersMax) return refuse('overloaded', `${watchersMax} watches are open`)
  if (startRevision !== 0 && startRevision < mvcc.compactRevision)
    return refuse('compacted', `revisions before ${mvcc.compactRevision} are gone`)
  return undefined
}

function addWatch({ watching }: Replica, watch: StoreWatch, sink: Sink<StoreWatchBatch>): void {
  const { key, end, startRevision, prevKv = false, noPut = false, noDelete = false, group } = watch
  const { progressNotify = false, packed = false, restMs = 0 } = watch
  const id = String(++watching.idLast)
  const added = { id, sink, group, isNotified: progressNotify, takesPacked: packed, restMs, isQuiet: false }
  watching.watches.set(id, added)
  watching.bySink.set(sink, added)
  watching.hub.add({ id, key, end, startRevision, prevKv, noPut, noDelete })
}

export function sinkChanged({ watching }: Replica, sink: Sink<unknown>, event: 'credit' | 'closed'): void {
  const watch = watching.bySink.get(sink)
  if (watch === undefined) return
  if (event === 'closed') removeWatch(watching, watch)
  else if (!watching.resting.has(watch)) watching.hub.resume(watch.id)
}

/** To be called when the timer `rested` fired. */
export function endRests(ctx: Context<any, any>, { watching }: Replica): void {
  let firstMs = Number.POSITIVE_INFINITY
  for (const [watch, untilMs] of watching.resting) {
    if (untilMs > ctx.nowMs + restSlackMs) firstMs = Math.min(firstMs, untilMs)
    else {
      watching.resting.delete(watch)
      watching.hub.resume(watch.id)
    }
  }
  if (watching.resting.size > 0) ctx.timer('rested', 'real', firstMs - ctx.nowMs)
}

function rest(ctx: Context<any, any>, watching: Watching, watch: Watch): void {
  if (watching.resting.size === 0) ctx.timer('rested', 'real', watch.restMs)
  watching.resting.set(watch, ctx.nowMs + watch.restMs)
  watching.hub.pause(watch.id)
}

/** To be called every so often: who wants to hear, and heard nothing since the last time, will be told its progress. */
export function notifyProgress({ watching }: Replica): void {
  for (const watch of watching.watches.values()) {
    if (!watch.isNotified) continue
    if (watch.isQuiet) watching.asked.add(watch)
    watch.isQuiet = true
  }
}

/** Pushes what is new. True: some watchers are still behind, and another turn should follow. */
export function pushEvents(ctx: Context<any, any>, { watching, mvcc }: Replica): boolean {
  if (watching.watches.size === 0) return false
  for (const delivery of watching.hub.take()) {
    if (delivery.type === 'compacted') {
      for (const id of delivery.ids) endWatch(watching, id, `revisions before ${mvcc.compactRevision} are gone`)
    } else push(ctx, watching, delivery, delivery.revision >= mvcc.revision)
  }
  if (watching.asked.size > 0) pushProgress(watching)
  return watching.hub.behind
}

function push(
  ctx: Context<any, any>,
  watching: Watching,
  { ids, events, revision }: WatchDelivery & { type: 'events' },
  isLast: boolean
): void {
  const batch: StoreWatchBatch = { revision, events }
  let plain: StoreWatchBatch | undefined
  for (const id of ids) {
    const watch = watching.watches.get(id)
    if (watch === undefined) continue
    watch.isQuiet = false
    if (!watch.takesPacked) plain ??= events.some(isOfPacked) ? { revision, events: events.map(asItWasTold) } : batch
    if (watch.sink.push(watch.takesPacked ? batch : (plain ?? batch))) {
      if (isLast && watch.restMs > 0) rest(ctx, watching, watch)
    } else if (watch.sink.open) watching.hub.pause(id, events[0]?.kv.modRevision)
    else removeWatch(watching, watch)
  }
}

const isOfPacked = ({ kv, prev }: Event): boolean => hasPackedValue(kv) || (prev !== undefined && hasPackedValue(prev))

const asItWasTold = (event: Event): Event =>
  event.prev === undefined ? { ...event, kv: asItWas(event.kv) } : { ...event, kv: asItWas(event.kv), prev: asItWas(event.prev) }

/** Who is behind, or has no credit, stays among those asked. */
function pushProgress(watching: Watching): void {
  for (const watch of watching.asked) {
    const revision = watching.hub.progress([watch.id])
    if (revision === undefined) continue
    if (watch.sink.push({ revision, events: [] })) watching.asked.delete(watch)
    else if (!watch.sink.open) removeWatch(watching, watch)
  }
}

function endWatch(watching: Watching, id: string, detail: string): void {
  const watch = watching.watches.get(id)
  if (watch === undefined) return
  watch.sink.end(refuse('compacted', detail))
  removeWatch(watching, watch)
}

function removeWatch(watching: Watching, watch: Watch): void {
  watching.watches.delete(watch.id)
  watching.bySink.delete(watch.sink)
  watching.asked.delete(watch)
  watching.resting.delete(watch)
  watching.hub.remove(watch.id)
}
