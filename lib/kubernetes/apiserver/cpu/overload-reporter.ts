// Names an overload of the server's cores and whose work causes it, for `kabuki status` and `kabuki why`.
//
// While no request waits long for a core, there is no timer and no fact.

import type { ActorFacts, Attribution, Cause } from '../../../runtime/actor/index.js'
import { formatDuration } from '../../../runtime/std/index.js'
import { overloadSubject } from '../../names/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { isStall, recordStall } from '../history/stalled-requests.js'
import type { ResourceRequest } from '../request/request-info.js'

export interface Consumer {
  /** The verb of the requests, or `event` for the work of passing changes on to watchers. */
  readonly verb: string
  readonly resource: string
  readonly user?: string
  /** Why the work is done. */
  readonly causes?: readonly Cause[] | undefined
}

interface Wait {
  /** The component that sent the request. Only its failures can lead to a decision. */
  readonly client: string | undefined
  readonly request: ResourceRequest | undefined
  readonly waitedMs: number
  readonly timeoutMs: number
  /** Whether flow control has rejected the request. */
  readonly isThrottled: boolean
}

interface Account {
  consumer: Consumer
  workMs: number
}

/** The work of this long ago counts half. */
const halfLifeMs = 5_000
const accountsMax = 256
/** The server is overloaded if requests wait this long for a core, in several seconds without a break. */
const longWaitMs = 250
const overloadedSecondsMin = 2
const publishEveryMs = 1_000
const quietMs = 5_000
/** The clients whose requests for one resource fail within this time share one entry in the history. */
const decisionLifetimeMs = 5_000
const nodeUserPrefix = 'system:node:'
const pluralVerbs: Readonly<Record<string, string>> = {
  watch: 'new watches',
  patch: 'patches',
  delete: 'deletions',
  deletecollection: 'deletions'
}

export class OverloadReporter {
  /** Receives the facts to publish whenever they change. */
  onChange: (facts: ActorFacts) => void = () => undefined
  readonly #ctx: ServerContext
  readonly #accounts = new Map<string, Account>()
  #totalMs = 0
  #halvedAtMs: number
  /** The longest wait since the last call to `publish`. */
  #waitMsMax = 0
  #lastLongWaitMs = Number.NEGATIVE_INFINITY
  #overloadedSeconds = 0
  #hasTimer = false
  /** The last entry of the history about the present overload, and the account that it blames. */
  #recorded: { readonly id: string; readonly culprit: Account | undefined } | undefined
  readonly #decisions = new Map<string, { readonly id: string; readonly atMs: number }>()

  constructor(ctx: ServerContext) {
    this.#ctx = ctx
    this.#halvedAtMs = ctx.nowMs
  }

  recordWork(consumer: Consumer, workMs: number): void {
    this.#age()
    this.#totalMs += workMs
    const key = `${consumer.verb} ${consumer.resource} ${groupedUserOf(consumer)}`
    const account = this.#accounts.get(key)
    if (account !== undefined) {
      account.consumer = consumer
      account.workMs += workMs
    } else if (this.#accounts.size < accountsMax) this.#accounts.set(key, { consumer, workMs })
  }

  recordWait(wait: Wait): void {
    const { waitedMs, timeoutMs, isThrottled } = wait
    if (waitedMs >= longWaitMs) {
      this.#waitMsMax = Math.max(this.#waitMsMax, waitedMs)
      this.#lastLongWaitMs = this.#ctx.nowMs
      if (!this.#hasTimer) this.#setTimer()
    }
    const lacksSeats = isThrottled && this.#overloadedSeconds >= overloadedSecondsMin
    if (this.#ctx.keepsHistory && (lacksSeats || isStall(waitedMs, timeoutMs))) this.#recordStall(wait)
  }

  /** The actor must call this when its timer `overload` fires. */
  publish(): void {
    const waitMs = this.#waitMsMax
    this.#waitMsMax = 0
    this.#hasTimer = false
    if (this.#ctx.nowMs - this.#lastLongWaitMs >= quietMs) {
      if (this.#overloadedSeconds >= overloadedSecondsMin) this.onChange({})
      this.#overloadedSeconds = 0
      this.#recordEnd()
      return
    }
    this.#setTimer()
    if (waitMs === 0 || ++this.#overloadedSeconds < overloadedSecondsMin) return
    this.onChange({ coreWaitMs: Math.round(waitMs), coreWork: this.#describeWork() })
    if (this.#ctx.keepsHistory) this.#recordOverload()
  }

  #recordOverload(): void {
    const [largest] = this.#ranking()
    const recorded = this.#recorded
    // Two consumers with similar shares must not take turns in the history.
    if (recorded !== undefined && (largest?.workMs ?? 0) <= 2 * (recorded.culprit?.workMs ?? 0)) return
    const action = recorded === undefined ? overloadSubject.began : overloadSubject.changed
    const id = this.#ctx.recordDecision(overloadSubject.object, action, this.#attributeWork())
    this.#recorded = { id, culprit: largest }
  }

  #recordEnd(): void {
    if (this.#recorded === undefined) return
    const reason = `no request had waited long for a core for ${quietMs / 1000} s`
    this.#ctx.recordDecision(overloadSubject.object, overloadSubject.ended, { reason, causes: [this.#recorded.id] })
    this.#recorded = undefined
  }

  #attributeWork(): Attribution {
    const causes = this.#ranking().find(({ consumer }) => consumer.causes?.length)?.consumer.causes ?? []
    return { reason: this.#describeWork(), causes }
  }

  #setTimer(): void {
    this.#hasTimer = true
    this.#ctx.timer('overload', 'monotonic', publishEveryMs)
  }

  #recordStall({ client, request, waitedMs, isThrottled }: Wait): void {
    if (client === undefined || request === undefined) return
    const { nowMs } = this.#ctx
    const { resource } = request
    const what = describeRequest(request)
    let decision = this.#decisions.get(what)
    if (decision === undefined || nowMs - decision.atMs >= decisionLifetimeMs) {
      const action = isThrottled ? `had no seat for ${what}` : `kept ${what} waiting ${formatWait(waitedMs)} for a core`
      const id = this.#ctx.recordDecision('apiserver', action, this.#attributeWork())
      decision = { id, atMs: nowMs }
      if (this.#decisions.size >= accountsMax) this.#decisions.clear()
      this.#decisions.set(what, decision)
    }
    recordStall(this.#ctx, { client, resource, causes: [decision.id] })
  }

  /** Returns the consumers with a tenth of the work or more, or else the largest. */
  #ranking(): Account[] {
    const accounts = [...this.#accounts.values()].sort((a, b) => b.workMs - a.workMs)
    return accounts.filter(({ workMs }, index) => index === 0 || workMs >= this.#totalMs / 10)
  }

  #describeWork(): string {
    const [largest] = this.#ranking()
    if (largest === undefined) return 'its cores were busy'
    const percent = Math.round((100 * largest.workMs) / this.#totalMs)
    return `${percent}% of the work was ${describeConsumer(largest.consumer)}`
  }

  #age(): void {
    const halvings = Math.floor((this.#ctx.nowMs - this.#halvedAtMs) / halfLifeMs)
    if (halvings === 0) return
    const factor = 0.5 ** halvings
    this.#halvedAtMs += halvings * halfLifeMs
    this.#totalMs *= factor
    for (const [key, account] of this.#accounts) {
      account.workMs *= factor
      // This keeps at least half of the accounts free for new consumers.
      if (account.workMs < (2 * this.#totalMs) / accountsMax) this.#accounts.delete(key)
    }
  }
}

const groupedUserOf = ({ user = '' }: Consumer): string => (user.startsWith(nodeUserPrefix) ? 'the nodes' : user)

function describeConsumer(consumer: Consumer): string {
  const { verb, resource } = consumer
  if (verb === 'event') return `sending changes of ${resource} to watchers`
  return `${pluralVerbs[verb] ?? `${verb}s`} of ${resource} by ${groupedUserOf(consumer)}`
}

function describeRequest({ verb, resource }: ResourceRequest): string {
  if (resource !== 'leases') return `a request to ${verb} ${resource}`
  return verb === 'update' ? 'a Lease renewal' : 'a request for a Lease'
}

const formatWait = (waitedMs: number): string => formatDuration(Math.round(waitedMs / 100) * 100)
