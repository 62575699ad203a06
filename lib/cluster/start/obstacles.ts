// Determines why a cluster cannot start, using the failing component's own message. It does no I/O.
//
// A component either reports a `fatal` problem or crashes repeatedly, in which case its last error is used. A failing
// store member or scheduler does not fail the start as long as the others can run without it.

import type { Facts } from '../../runtime/actor/index.js'
import { firstLines } from '../../runtime/std/index.js'
import type { ChildSpec } from '../../topology/index.js'

export type FactsOf = (address: string) => Facts | undefined

export interface Obstacle {
  /**
   * The cause of the failure:
   * - 'refused': a component reported a fatal problem, with advice.
   * - 'dying': a component keeps crashing.
   * - 'store': the store members cannot form a majority.
   * - 'late': the start timed out.
   */
  readonly kind: 'refused' | 'dying' | 'store' | 'late'
  readonly text: string
}

/** After a component has crashed this many times without becoming ready, another restart is not expected to help. */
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
  /** The reason why the cluster will not become ready. Once set, it never changes. */
  fatal: Obstacle | undefined

  /** `members` lists any store members that are not in the initial topology. */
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

  /** The problems of components that the cluster may be able to run without. */
  get warnings(): string[] {
    return [...this.#warnings].map(([address, text]) => `${address}: ${text}`)
  }

  /** The problem that each component reports, or else the reason for its last crash. This scans all components. */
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

  /**
   * Checks whether the store can still form a majority. A member without a leader publishes its list of voters. That
   * list may be stale, so the start fails only after every member has reported and all agree.
   */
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
