// Injects faults into the open and future watches that a rule matches. A fault can end, reset, expire or silence a
// watch, or hold back its events.
//
// A watch never skips an event. The client receives a prefix of its events in order, and the watch ends if the rest
// cannot be delivered. Several rules can hold the same watch. Their delays add up, and the watch continues when the
// last rule releases it.

import { type Flow, open, type Sink, type Source, sleep } from '../../../runtime/actor/index.js'
import { toBinaryString } from '../../../runtime/std/index.js'
import { errors } from '../../object/index.js'
import { attributesOf } from '../authorization/authorizer.js'
import type { ServerContext } from '../context/actor-protocol.js'
import type { ApiFaults, ApiRule, WatchEffect } from '../context/api-fault-rule.js'
import { queryFlag } from '../request/request-info.js'
import type { OpenWatch } from '../verbs/end-or-divert-watch.js'
import { counterTimeoutMs, matchesFaultRule, pickFiringRule } from './rule-matching.js'

/**
 * The maximum size of the events held back for one watch. If it is exceeded, the watch ends after the held events are
 * sent, as it does for a slow client.
 */
const heldBytesMax = 16 << 20
/** The minimum interval at which a delayed watch with an empty buffer polls for new events. */
const pollIntervalMsMin = 10

/** Returns the flow that applies the matching rules, or undefined if no rule matches the watch. */
export function applyWatchFaults(
  ctx: ServerContext,
  faults: ApiFaults,
  rules: readonly ApiRule[],
  watch: OpenWatch
): Flow<void> | undefined {
  const { user, target, query, isInternal } = watch.call
  const attributes = attributesOf('GET', { path: '', query, resource: target })
  const candidate = { user, from: isInternal ? watch.client.watchRequest.from : undefined, attributes }
  const matched = rules.filter(
    rule => rule.effect.is === 'watch' && matchesFaultRule(rule, candidate) && canAffect(rule.effect, watch)
  )
  return matched.length === 0 ? undefined : applyRules(ctx, faults, matched, watch)
}

const withholdsEvents = ({ how }: WatchEffect): boolean => how === 'hold' || how === 'silence' || how === 'gap'

function canAffect(effect: WatchEffect, { call: { query } }: OpenWatch): boolean {
  if (effect.before === undefined) return true
  const revision = Number(query.get('resourceVersion'))
  return revision > 0 && revision < effect.before && !queryFlag(query, 'sendInitialEvents')
}

function expire(watch: OpenWatch): void {
  if (!watch.isClosed) watch.client.tell(watch.serializer.syntheticEvent('ERROR', errors.watchTooOld().status))
  watch.close('end')
}

function* applyRules(ctx: ServerContext, faults: ApiFaults, rules: readonly ApiRule[], watch: OpenWatch): Flow<void> {
  const rule = yield* pickFiringRule(faults, rules)
  if (rule === undefined || watch.isClosed) return
  const { from: client } = watch.call
  if (client !== undefined) ctx.record({ type: 'hit', id: rule.id, client })
  const effect = rule.effect as WatchEffect
  if (effect.how === 'expire') return expire(watch)
  if (!withholdsEvents(effect))
    return watch.close(effect.how === 'reset' ? 'abort' : effect.how === 'drop' ? 'drop' : 'end')
  const held = (watch.isDiverted && heldEventsByWatch.get(watch)) || new HeldEvents(ctx)
  const holder = {
    effect,
    onFirstEvent: faults.countsMissed && (() => ctx.tell(faults.counter, 'missed', { id: rule.id }))
  }
  held.add(holder)
  if (!watch.isDiverted) watch.divert(held)
  heldEventsByWatch.set(watch, held)
  ctx.run(holdBack(ctx, faults, rule.id, watch, held, holder))
  yield* applyRules(ctx, faults, rules.slice(rules.indexOf(rule) + 1), watch)
}

/** One rule's hold on a watch. */
interface Holder {
  readonly effect: WatchEffect
  onFirstEvent: (() => void) | undefined
}

const heldEventsByWatch = new WeakMap<OpenWatch, HeldEvents>()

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
  readonly #chunks: { readonly bytes: Uint8Array; readonly receivedMs: number }[] = []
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
    return this.#chunks[0] && this.#chunks[0].receivedMs + this.delayMs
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
    this.#chunks.push({ bytes, receivedMs: this.#ctx.nowMs })
    this.#bytes += bytes.length
    return true
  }

  end(): void {
    this.open = false
  }

  /**
   * Sends the chunks that are due, as fast as the client reads them. Only one flow sends at a time, which preserves the
   * order.
   */
  *send(watch: OpenWatch): Flow<void> {
    while (this.#isSending) yield* sleep('monotonic', pollIntervalMsMin)
    this.#isSending = true
    while (!watch.isClosed && this.dueMs !== undefined && this.dueMs <= this.#ctx.nowMs) {
      const { bytes } = this.#chunks.shift() as { readonly bytes: Uint8Array }
      this.#bytes -= bytes.length
      if (!(yield* watch.client.send(bytes))) watch.close('abort')
    }
    this.#isSending = false
  }
}

/** Checking the first bytes is enough, because an event starts with its type in both JSON and protobuf. */
const isBookmark = (event: Uint8Array): boolean => toBinaryString(event.subarray(0, 24)).includes('BOOKMARK')

function* holdBack(
  ctx: ServerContext,
  { counter }: ApiFaults,
  id: string,
  watch: OpenWatch,
  held: HeldEvents,
  holder: Holder
): Flow<void> {
  const { historyRecord } = watch.call
  const hold = yield* open(counter, counterTimeoutMs, 'hold', { id })
  if (hold.ok) {
    if (historyRecord !== undefined) historyRecord.isHeld = true
    yield* waitUntilReleased(ctx, hold.value, watch, held, holder)
    hold.value.close()
  }
  held.holders.delete(holder)
  // Once events have been dropped, the rules that only delay events have nothing left to deliver.
  if (held.loss !== undefined && Number.isFinite(held.delayMs)) held.holders.clear()
  if (held.holders.size > 0) return
  if (historyRecord !== undefined) historyRecord.isHeld = false
  yield* held.send(watch)
  if (held.holders.size > 0) return // Another rule started to hold the watch during the send.
  if (held.loss === 'gap') return expire(watch)
  // A silenced watch has dropped its events, so it must end. The client then resumes from the last event that it
  // received.
  if (held.open && held.loss === undefined) watch.divert(undefined)
  else watch.close('end')
}

/** A watch may still count as held for this long after its client has disconnected. */
const disconnectCheckIntervalMs = 500

function* waitUntilReleased(
  ctx: ServerContext,
  hold: Source<null>,
  watch: OpenWatch,
  held: HeldEvents,
  holder: Holder
): Flow<void> {
  const { delayMs } = holder.effect
  while (!watch.isClosed) {
    const waitMs =
      delayMs === undefined
        ? disconnectCheckIntervalMs
        : held.dueMs === undefined
          ? Math.max(pollIntervalMsMin, delayMs)
          : held.dueMs - ctx.nowMs
    if ((yield* hold.next(Math.max(1, Math.min(disconnectCheckIntervalMs, waitMs)))).kind !== 'idle') return
    if (delayMs === undefined) continue
    yield* held.send(watch)
    if (!held.open && held.dueMs === undefined) return
  }
}
