// WatchFaults: ends, resets, expires, silences or holds back the watches that rules match: those that are open, and those that come later.
//
// Guarantee: no event is dropped within a watch. A client gets a prefix of its events, in order; where the rest cannot follow, the watch ends.
// Several rules can hold one watch. It continues when the last of them lets go, and their delays add up.

import { type Flow, open, type Sink, type Source, sleep } from '../../../runtime/actor/index.js'
import { binaryText } from '../../../runtime/std/index.js'
import { errors } from '../../object/index.js'
import { attributesOf } from '../authorization/authorizer.js'
import type { ApiFaults, ApiRule, WatchEffect } from '../context/api-rule.js'
import type { ServerContext } from '../context/context.js'
import { flag } from '../request/request-info.js'
import type { OpenWatch } from '../verbs/open-watch.js'
import { counterTimeoutMs, draw, matches } from './matching.js'

/** Limit on the events that one watch holds back. Beyond it, the watch ends after them, as it does for a slow client. */
const heldBytesMax = 16 << 20
/** A watch that holds nothing back looks no more often than this whether an event has come. */
const lookMsMin = 10

/** Undefined: none of these rules is about that watch. */
export function watchFaults(ctx: ServerContext, faults: ApiFaults, rules: readonly ApiRule[], watch: OpenWatch): Flow<void> | undefined {
  const { user, target, query, inside } = watch.call
  const attributes = attributesOf('GET', { path: '', query, resource: target })
  const asked = { user, from: inside ? watch.client.asked.from : undefined, attributes }
  const matched = rules.filter(rule => rule.effect.is === 'watch' && matches(rule, asked) && canBefall(rule.effect, watch))
  return matched.length === 0 ? undefined : befall(ctx, faults, matched, watch)
}

const holds = ({ how }: WatchEffect): boolean => how === 'hold' || how === 'silence' || how === 'gap'

function canBefall(effect: WatchEffect, { call: { query } }: OpenWatch): boolean {
  if (effect.before === undefined) return true
  const revision = Number(query.get('resourceVersion'))
  return revision > 0 && revision < effect.before && !flag(query, 'sendInitialEvents')
}

function expire(watch: OpenWatch): void {
  if (!watch.isOver) watch.client.tell(watch.presentation.eventOf('ERROR', errors.watchTooOld().status))
  watch.close('end')
}

function* befall(ctx: ServerContext, faults: ApiFaults, rules: readonly ApiRule[], watch: OpenWatch): Flow<void> {
  const rule = yield* draw(faults, rules)
  if (rule === undefined || watch.isOver) return
  const effect = rule.effect as WatchEffect
  if (effect.how === 'expire') return expire(watch)
  if (!holds(effect)) return watch.close(effect.how === 'reset' ? 'abort' : effect.how === 'drop' ? 'drop' : 'end')
  const held = (watch.isDiverted && heldOf.get(watch)) || new HeldEvents(ctx)
  const holder = { effect, onFirstEvent: faults.countsMissed && (() => ctx.tell(faults.counter, 'missed', { id: rule.id })) }
  held.add(holder)
  if (!watch.isDiverted) watch.divert(held)
  heldOf.set(watch, held)
  ctx.run(holdBack(ctx, faults, rule.id, watch, held, holder))
  yield* befall(ctx, faults, rules.slice(rules.indexOf(rule) + 1), watch)
}

/** One rule's hold on a watch. */
interface Holder {
  readonly effect: WatchEffect
  onFirstEvent: (() => void) | undefined
}

const heldOf = new WeakMap<OpenWatch, HeldEvents>()

/** Stands in for the client of a watch, and keeps what that is to be told. */
class HeldEvents implements Sink<Uint8Array> {
  readonly id = 0
  readonly to = ''
  readonly credit = 1
  /** False: the watch has said all that it will. */
  open = true
  /** A rule has dropped events, so the watch cannot continue. */
  loss: 'silence' | 'gap' | undefined
  readonly holders = new Set<Holder>()
  readonly #ctx: ServerContext
  readonly #pieces: { readonly bytes: Uint8Array; readonly cameMs: number }[] = []
  #bytes = 0
  #isSending = false

  constructor(ctx: ServerContext) {
    this.#ctx = ctx
  }

  add(holder: Holder): void {
    const { how } = holder.effect
    this.holders.add(holder)
    if (how === 'gap' || how === 'silence') this.loss = this.loss === 'gap' ? 'gap' : how
  }

  /** Infinite while a rule without a delay holds the watch. */
  get delayMs(): number {
    return [...this.holders].reduce((sum, { effect }) => sum + (effect.delayMs ?? Number.POSITIVE_INFINITY), 0)
  }

  /** When the oldest piece is to be sent. Undefined: there is none. */
  get dueMs(): number | undefined {
    return this.#pieces[0] && this.#pieces[0].cameMs + this.delayMs
  }

  push(bytes: Uint8Array): boolean {
    for (const holder of this.holders) {
      if (holder.onFirstEvent === undefined || isBookmark(bytes)) continue
      holder.onFirstEvent()
      holder.onFirstEvent = undefined
    }
    if (this.loss !== undefined) return true
    if (this.#bytes > heldBytesMax) this.open = false
    if (!this.open) return false
    this.#pieces.push({ bytes, cameMs: this.#ctx.nowMs })
    this.#bytes += bytes.length
    return true
  }

  end(): void {
    this.open = false
  }

  /** Sends what is due, at the client's pace. Only one flow sends at a time, so the order is kept. */
  *send(watch: OpenWatch): Flow<void> {
    while (this.#isSending) yield* sleep('real', lookMsMin)
    this.#isSending = true
    while (!watch.isOver && this.dueMs !== undefined && this.dueMs <= this.#ctx.nowMs) {
      const { bytes } = this.#pieces.shift() as { readonly bytes: Uint8Array }
      this.#bytes -= bytes.length
      if (!(yield* watch.client.send(bytes))) watch.close('abort')
    }
    this.#isSending = false
  }
}

/** In JSON and in protobuf an event begins with its type. */
const isBookmark = (event: Uint8Array): boolean => binaryText(event.subarray(0, 24)).includes('BOOKMARK')

function* holdBack(ctx: ServerContext, { counter }: ApiFaults, id: string, watch: OpenWatch, held: HeldEvents, holder: Holder): Flow<void> {
  const { record } = watch.call
  const hold = yield* open(counter, counterTimeoutMs, 'hold', { id })
  if (hold.ok) {
    if (record !== undefined) record.isHeld = true
    yield* untilReleased(ctx, hold.value, watch, held, holder)
    hold.value.close()
  }
  held.holders.delete(holder)
  // After a loss a rule that only delays has nothing left to deliver.
  if (held.loss !== undefined && Number.isFinite(held.delayMs)) held.holders.clear()
  if (held.holders.size > 0) return
  if (record !== undefined) record.isHeld = false
  yield* held.send(watch)
  if (held.holders.size > 0) return // Another rule has begun meanwhile.
  if (held.loss === 'gap') return expire(watch)
  // A silent watch has kept nothing, so it cannot go on: its client resumes from the last event that it saw.
  if (held.open && held.loss === undefined) watch.divert(undefined)
  else watch.close('end')
}

/** So long after its client has left, a watch may still count as held. */
const goneMsMax = 500

function* untilReleased(ctx: ServerContext, hold: Source<null>, watch: OpenWatch, held: HeldEvents, holder: Holder): Flow<void> {
  const { delayMs } = holder.effect
  while (!watch.isOver) {
    const waitMs = delayMs === undefined ? goneMsMax : held.dueMs === undefined ? Math.max(lookMsMin, delayMs) : held.dueMs - ctx.nowMs
    if ((yield* hold.next(Math.max(1, Math.min(goneMsMax, waitMs)))).kind !== 'idle') return
    if (delayMs === undefined) continue
    yield* held.send(watch)
    if (!held.open && held.dueMs === undefined) return
  }
}
