// Decides, purely, why a cluster cannot start, using the failing component's own message.
//
// A component either reports a `fatal` problem, or crashes repeatedly, and then its last error counts. A failing store member or scheduler
// is not an obstacle while the others can run without it.

import type { Facts } from '../../runtime/actor/index.js'
import { firstLines } from '../../runtime/std/index.js'
import type { ChildSpec } from '../../topology/index.js'

export type FactsOf = (address: string) => Facts | undefined

export interface Obstacle {
  /** A component refuses, and says what to do; one keeps dying; the members of the store cannot form a majority; or time is up. */
  readonly kind: 'refused' | 'dying' | 'store' | 'late'
  readonly text: string
}

/** After so many deaths without getting ready, another start is not expected to help. */
const deathsMax = 3
const problemsMax = 10
const eachIsNeeded = new Set(['apiserver', 'etcd', 'etcd-storage', 'kubelet'])
const oneIsNeeded = new Set(['controller-manager', 'scheduler'])

export class Obstacles {
  readonly #factsOf: FactsOf
  readonly #actors: ReadonlyMap<string, string>
  readonly #members: Set<string>
  readonly #deaths = new Map<string, { readonly count: number; readonly reason: string }>()
  readonly #warnings = new Map<string, string>()
  /** Why the cluster will not get ready. Once set, it stays. */
  fatal: Obstacle | undefined

  /** `members`: those of the store that are not in the plan. */
  constructor(children: readonly ChildSpec[], members: readonly string[], factsOf: FactsOf) {
    this.#factsOf = factsOf
    this.#actors = new Map(children.map(({ address, actor }) => [address, actor]))
    this.#members = new Set([...children.filter(({ actor }) => actor === 'store').map(({ address }) => address), ...members])
    for (const { address } of children) this.changed(address)
  }

  changed(address: string): void {
    const facts = this.#factsOf(address)
    if (facts?.fatal === true && facts.problem !== undefined) this.fatal ??= { kind: 'refused', text: String(facts.problem) }
    if (facts?.ready === true || facts?.appliedIndex !== undefined) this.#deaths.delete(address)
    if (facts?.role === 'rejoining') this.#warnings.set(address, `${facts.problem}; it copies the state of the other members`)
    if (facts?.role === 'removed') for (const known of [this.#members, this.#warnings]) known.delete(address)
    if (address.endsWith('/store')) this.#judgeStore()
  }

  died(address: string, reason: string): void {
    const actor = this.#actors.get(address) ?? ''
    if (address.endsWith('/store') ? !this.#members.has(address) : actor === '') return
    this.#deaths.set(address, { count: (this.#deaths.get(address)?.count ?? 0) + 1, reason })
    if (this.#failure(address) === undefined) return
    this.#warnings.set(address, `${reason}; the cluster runs without it`)
    if (this.#members.has(address)) return this.#judgeStore()
    const alike = oneIsNeeded.has(actor) ? [...this.#actors].filter(([, other]) => other === actor) : undefined
    if (eachIsNeeded.has(actor) || alike?.every(([other]) => this.#failure(other) !== undefined) === true)
      this.fatal ??= { kind: 'dying', text: `${address} cannot start: ${reason}` }
  }

  /** What was wrong with components that the cluster may be able to do without. */
  get warnings(): string[] {
    return [...this.#warnings].map(([address, text]) => `${address}: ${text}`)
  }

  /** All that components say against themselves, and what they last died of. It looks at each of them. */
  get problems(): string[] {
    const problems = [...new Set([...this.#actors.keys(), ...this.#members])].flatMap(address => {
      const problem = this.#factsOf(address)?.problem ?? this.#deaths.get(address)?.reason
      return problem === undefined ? [] : [`${address}: ${problem}`]
    })
    return [...firstLines(problems, problemsMax)]
  }

  #failure(address: string): string | undefined {
    const deaths = this.#deaths.get(address)
    return deaths !== undefined && deaths.count >= deathsMax ? deaths.reason : undefined
  }

  #trouble(address: string): string | undefined {
    const facts = this.#factsOf(address)
    return facts?.role === 'rejoining' ? String(facts.problem) : this.#failure(address)
  }

  /** A member without a leader shows who votes. It may be behind, so every member is heard first, and all must agree. */
  #judgeStore(): void {
    const members = [...this.#members]
    const out = members.filter(member => this.#trouble(member) !== undefined)
    const lacksMajority = (member: string): boolean => {
      const voters = this.#factsOf(member)?.voters?.toString().split(' ')
      return voters !== undefined && 2 * voters.filter(voter => out.includes(voter)).length >= voters.length
    }
    if (this.fatal !== undefined || out.length === 0 || !members.every(member => out.includes(member) || lacksMajority(member))) return
    const troubles = [...new Set(out.map(member => this.#trouble(member)))]
    const causes = troubles.map(one => `${out.filter(member => this.#trouble(member) === one).join(', ')}: ${one}.`).join(' ')
    const others = members.filter(member => !out.includes(member))
    const why = others.length === 0 ? '' : ` That leaves ${others.join(', ')}: no majority, so acknowledged writes may be missing there.`
    this.fatal = { kind: 'store', text: `the store cannot start. ${causes}${why}` }
  }
}
