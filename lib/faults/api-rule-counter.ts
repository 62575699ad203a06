// Decides when API rules fire, for all apiservers of a cluster, and releases the requests that they hold. Its actor
// runs on the machine `root`, which faults never affect, and is consulted only for matching requests. A host creates it
// when the first rule is added.
//
// A rule's count is exact, regardless of which apiserver receives a request and how often that apiserver restarts.

import type { ApiFaults, ApiRule, RuleCounterProtocol, ServerProtocol } from '../kubernetes/apiserver/index.js'
import {
  type Actor,
  ask,
  type Context,
  type Flow,
  machineOf,
  type Ref,
  reject,
  type Sink
} from '../runtime/actor/index.js'
import { type Random, seededRandom } from '../runtime/std/index.js'
import type { FaultHitCounts } from './injector-backend-interface.js'

export interface RulesProtocol extends RuleCounterProtocol {
  /**
   * Replaces the active rules. Replies once the running apiservers have them. The others get them from their
   * supervisors when they start.
   */
  enforce(request: { readonly rules: readonly ApiRule[]; readonly apiservers: readonly string[] }): void
  /** Releases the requests that one rule holds, or that all rules hold. The rules stay active. */
  release(rule: { readonly id?: string | undefined }): void
}

export const ruleCounterAddress = 'root/api-rules' as Ref<RulesProtocol>

export const apiserversOf = (
  machines: readonly { readonly children: readonly { readonly address: string; readonly actor: string }[] }[]
): string[] =>
  machines.flatMap(({ children }) =>
    children.filter(({ actor }) => actor === 'apiserver').map(({ address }) => address)
  )

interface RuleState {
  readonly rule: ApiRule
  readonly random: Random
  readonly holds: Set<Sink<null>>
  matched: number
  hits: number
  missed: number
}

interface Supervisor {
  setFaults(child: { readonly address: string; readonly faults: ApiFaults | undefined }): void
}

/** This limits the wait for an apiserver that is paused. */
const notifyTimeoutMs = 3_000

export class RuleCounter {
  #rules = new Map<string, RuleState>()
  #apiservers: readonly string[] = []
  readonly #options: Pick<ApiFaults, 'countsMissed'>

  /**
   * The simulator does not count missed events. The count is unused there, and the extra message would change the run
   * that a seed produces.
   */
  constructor(options: Pick<ApiFaults, 'countsMissed'> = {}) {
    this.#options = options
  }

  readonly actor: Actor<RulesProtocol, void, null> = {
    name: 'api-rules',
    guarded: true,
    mailboxMax: 65_536,
    init: () => null,
    on: {
      enforce: (ctx, _state, { rules, apiservers }) => this.#enforce(ctx, rules, apiservers),
      draw: (ctx, _state, { ids }) => {
        const fired = ids.flatMap(id => this.#rules.get(id) ?? []).find(countAndDecide)
        if (fired !== undefined && isExhausted(fired)) ctx.run(this.#notifyApiservers(ctx))
        return { id: fired?.rule.id ?? null }
      },
      missed: (_ctx, _state, { id }) => {
        const ruleState = this.#rules.get(id)
        if (ruleState !== undefined) ruleState.missed++
      },
      hold: (ctx, _state, { id }) => {
        const holds = this.#rules.get(id)?.holds
        if (holds === undefined) return reject('ended', `the rule ${id} has ended`)
        const sink = ctx.stream()
        holds.add(sink)
        return sink
      },
      release: (_ctx, _state, { id }) => {
        for (const ruleState of this.#rules.values())
          if (id === undefined || ruleState.rule.id === id) releaseHeld(ruleState)
      }
    },
    sink: (_ctx, _state, sink, event) => {
      if (event === 'closed') for (const { holds } of this.#rules.values()) holds.delete(sink)
    }
  }

  /** The counts of the active rules, keyed by rule ID. */
  get counts(): FaultHitCounts {
    return Object.fromEntries(
      [...this.#rules].map(([id, { hits, holds, missed }]) => [
        id,
        { hits, held: holds.size, ...(missed > 0 && { missed }) }
      ])
    )
  }

  /** Describes what a release would do at this moment. */
  describeRelease(id: string | undefined): string {
    const held = this.#rules
      .entries()
      .reduce((sum, [ruleId, { holds }]) => sum + (id === undefined || ruleId === id ? holds.size : 0), 0)
    if (held === 0) return id === undefined ? 'no API rule is holding a request or watch' : `${id} holds nothing`
    return `released ${held === 1 ? 'one request or watch' : `${held} requests or watches`}`
  }

  #enforce(ctx: Context<RulesProtocol>, rules: readonly ApiRule[], apiservers: readonly string[]): Flow<void> {
    const before = this.#rules
    this.#rules = new Map(rules.map(rule => [rule.id, before.get(rule.id) ?? newRuleState(rule)]))
    this.#apiservers = apiservers
    for (const [id, ruleState] of before) if (!this.#rules.has(id)) releaseHeld(ruleState)
    return this.#notifyApiservers(ctx)
  }

  /** Sends the rules to the apiservers. Exhausted rules are omitted, so that they add no further cost to requests. */
  *#notifyApiservers(ctx: Context<RulesProtocol>): Flow<void> {
    const currentFaults = (): ApiFaults | undefined => {
      const rules = [...this.#rules.values()].filter(ruleState => !isExhausted(ruleState)).map(({ rule }) => rule)
      return rules.length === 0 ? undefined : { rules, counter: ctx.self, ...this.#options }
    }
    for (const address of this.#apiservers)
      ctx.tell(`root/${machineOf(address)}` as Ref<Supervisor>, 'setFaults', { address, faults: currentFaults() })
    for (const address of this.#apiservers)
      yield* ask(address as Ref<ServerProtocol>, notifyTimeoutMs, 'setFaults', { faults: currentFaults() })
  }
}

const newRuleState = (rule: ApiRule): RuleState => ({
  rule,
  random: seededRandom(rule.seed ?? 0),
  holds: new Set(),
  matched: 0,
  hits: 0,
  missed: 0
})

/** Returns whether a rule has fired as often as allowed. A rule with `nth` but no `times` fires only once. */
const isExhausted = ({
  rule: { nth, times = nth === undefined ? Number.POSITIVE_INFINITY : 1 },
  hits
}: RuleState): boolean => hits >= times

/** Counts a matching request and returns whether the rule fires on it. */
function countAndDecide(ruleState: RuleState): boolean {
  const { nth = 1, share = 1 } = ruleState.rule
  if (isExhausted(ruleState) || ++ruleState.matched < nth || ruleState.random() >= share) return false
  ruleState.hits++
  return true
}

function releaseHeld({ holds }: RuleState): void {
  for (const sink of holds) sink.end()
  holds.clear()
}
