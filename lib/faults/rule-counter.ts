// Decides when API rules fire, for all apiservers of a cluster, and releases the requests that they hold. Its actor
// runs on the machine `root`, which faults never affect, and is consulted only for matching requests. A host creates it
// when the first rule is added.
//
// A rule's count is exact, regardless of which apiserver receives a request and how often that apiserver restarts.

import type { ApiFaults, ApiRule, RuleCounterProtocol, ServerProtocol } from '../kubernetes/apiserver/index.js'
import { type Actor, ask, type Context, type Flow, machineOf, type Ref, refuse, type Sink } from '../runtime/actor/index.js'
import { type Random, seededRandom } from '../runtime/std/index.js'
import type { Hits } from './host.js'

export interface RulesProtocol extends RuleCounterProtocol {
  /**
   * Replaces the active rules. Replies once the running apiservers have them. The others get them from their
   * supervisors when they start.
   */
  enforce(now: { readonly rules: readonly ApiRule[]; readonly apiservers: readonly string[] }): void
  /** Releases the requests that one rule holds, or that all rules hold. The rules stay active. */
  release(rule: { readonly id?: string | undefined }): void
}

export const ruleCounterAddress = 'root/api-rules' as Ref<RulesProtocol>

export const apiserversOf = (
  machines: readonly { readonly children: readonly { readonly address: string; readonly actor: string }[] }[]
): string[] => machines.flatMap(({ children }) => children.filter(({ actor }) => actor === 'apiserver').map(({ address }) => address))

interface Counted {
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
const tellTimeoutMs = 3_000

export class RuleCounter {
  #counted = new Map<string, Counted>()
  #apiservers: readonly string[] = []
  readonly #wishes: Pick<ApiFaults, 'countsMissed'>

  /**
   * The simulator does not count missed events. The count is unused there, and the extra message would change the run
   * that a seed produces.
   */
  constructor(wishes: Pick<ApiFaults, 'countsMissed'> = {}) {
    this.#wishes = wishes
  }

  readonly actor: Actor<RulesProtocol, void, null> = {
    name: 'api-rules',
    guarded: true,
    mailboxMax: 65_536,
    init: () => null,
    on: {
      enforce: (ctx, _state, { rules, apiservers }) => this.#enforce(ctx, rules, apiservers),
      draw: (ctx, _state, { ids }) => {
        const fired = ids.flatMap(id => this.#counted.get(id) ?? []).find(fires)
        if (fired !== undefined && isSpent(fired)) ctx.run(this.#tell(ctx))
        return { id: fired?.rule.id ?? null }
      },
      missed: (_ctx, _state, { id }) => {
        const counted = this.#counted.get(id)
        if (counted !== undefined) counted.missed++
      },
      hold: (ctx, _state, { id }) => {
        const holds = this.#counted.get(id)?.holds
        if (holds === undefined) return refuse('ended', `the rule ${id} has ended`)
        const sink = ctx.stream()
        holds.add(sink)
        return sink
      },
      release: (_ctx, _state, { id }) => {
        for (const counted of this.#counted.values()) if (id === undefined || counted.rule.id === id) letGo(counted)
      }
    },
    sink: (_ctx, _state, sink, event) => {
      if (event === 'closed') for (const { holds } of this.#counted.values()) holds.delete(sink)
    }
  }

  /** The counts of the active rules, keyed by rule ID. */
  get counts(): Hits {
    return Object.fromEntries(
      [...this.#counted].map(([id, { hits, holds, missed }]) => [id, { hits, held: holds.size, ...(missed > 0 && { missed }) }])
    )
  }

  /** Describes what a release would do at this moment. */
  releaseInWords(id: string | undefined): string {
    const held = [...this.#counted].reduce((sum, [its, { holds }]) => sum + (id === undefined || its === id ? holds.size : 0), 0)
    if (held === 0) return id === undefined ? 'no rule holds anything' : `${id} holds nothing`
    return `released ${held === 1 ? 'one request or watch' : `${held} requests or watches`}`
  }

  #enforce(ctx: Context<RulesProtocol>, rules: readonly ApiRule[], apiservers: readonly string[]): Flow<void> {
    const before = this.#counted
    this.#counted = new Map(rules.map(rule => [rule.id, before.get(rule.id) ?? newCounted(rule)]))
    this.#apiservers = apiservers
    for (const [id, counted] of before) if (!this.#counted.has(id)) letGo(counted)
    return this.#tell(ctx)
  }

  /** Sends the rules to the apiservers. Exhausted rules are omitted, so that they add no further cost to requests. */
  *#tell(ctx: Context<RulesProtocol>): Flow<void> {
    const now = (): ApiFaults | undefined => {
      const rules = [...this.#counted.values()].filter(counted => !isSpent(counted)).map(({ rule }) => rule)
      return rules.length === 0 ? undefined : { rules, counter: ctx.self, ...this.#wishes }
    }
    for (const address of this.#apiservers)
      ctx.tell(`root/${machineOf(address)}` as Ref<Supervisor>, 'setFaults', { address, faults: now() })
    for (const address of this.#apiservers) yield* ask(address as Ref<ServerProtocol>, tellTimeoutMs, 'setFaults', { faults: now() })
  }
}

const newCounted = (rule: ApiRule): Counted => ({
  rule,
  random: seededRandom(rule.seed ?? 0),
  holds: new Set(),
  matched: 0,
  hits: 0,
  missed: 0
})

/** Returns whether a rule has fired as often as allowed. A rule with `nth` but no `times` fires only once. */
const isSpent = ({ rule: { nth, times = nth === undefined ? Number.POSITIVE_INFINITY : 1 }, hits }: Counted): boolean => hits >= times

/** Counts a matching request and returns whether the rule fires on it. */
function fires(counted: Counted): boolean {
  const { nth = 1, share = 1 } = counted.rule
  if (isSpent(counted) || ++counted.matched < nth || counted.random() >= share) return false
  counted.hits++
  return true
}

function letGo({ holds }: Counted): void {
  for (const sink of holds) sink.end()
  holds.clear()
}
