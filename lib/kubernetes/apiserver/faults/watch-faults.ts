// Injects faults into the open and future watches that a rule matches. A fault can end, reset, expire or silence a
// watch, or hold back its events.
//
// A watch never skips an event. The client receives a prefix of its events in order, and the watch ends if the rest
// cannot be delivered. Several rules can hold the same watch. Their delays add up, and the watch continues when the
// last rule releases it.

import { type Flow, open, type Sink, type Source, sleep } from '../../../runtime/actor/index.js'
import { binaryText } from '../../../runtime/std/index.js'
import { errors } from '../../object/index.js'
import { attributesOf } from '../authorization/authorizer.js'
import type { ApiFaults, ApiRule, WatchEffect } from '../context/api-rule.js'
import type { ServerContext } from '../context/context.js'
import { flag } from '../request/request-info.js'
import type { OpenWatch } from '../verbs/open-watch.js'
import { counterTimeoutMs, draw, matches } from './matching.js'

/**
 * The maximum size of the events held back for one watch. If it is exceeded, the watch ends after the held events are
 * sent, as it does for a slow client.
 */
const heldBytesMax = 16 << 20
/** The minimum interval at which a delayed watch with an empty buffer polls for new events. */
const lookMsMin = 10

/** Returns the flow that applies the matching rules, or undefined if no rule matches the watch. */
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

/** A sink that replaces the client of a watch and buffers the events for that client. */
class HeldEvents implements Sink<Uint8Array> {
  readonly id = 0
  readonly to = ''
  readonly credit = 1
  /** This is false once the watch has produced its last event. */
  open = true
  /** This is set if a rule has dropped events, in which case the watch cannot continue. */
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

  /** The sum of all rules' delays. It is infinite while a rule without a delay holds the watch. */
  get delayMs(): number {
    return [...this.holders].reduce((sum, { effect }) => sum + (effect.delayMs ?? Number.POSITIVE_INFINITY), 0)
  }

  /** The time at which the oldest chunk is due, or undefined if the buffer is empty. */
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

  /** Sends the chunks that are due, as fast as the client reads them. Only one flow sends at a time, which preserves the order. */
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

/** Checking the first bytes is enough, because an event starts with its type in both JSON and protobuf. */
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
  // Once events have been dropped, the rules that only delay events have nothing left to deliver.
  if (held.loss !== undefined && Number.isFinite(held.delayMs)) held.holders.clear()
  if (held.holders.size > 0) return
  if (record !== undefined) record.isHeld = false
  yield* held.send(watch)
  if (held.holders.size > 0) return // Another rule started to hold the watch during the send.
  if (held.loss === 'gap') return expire(watch)
  // A silenced watch has dropped its events, so it must end. The client then resumes from the last event that it received.
  if (held.open && held.loss === undefined) watch.divert(undefined)
  else watch.close('end')
}

/** A watch may still count as held for this long after its client has disconnected. */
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
