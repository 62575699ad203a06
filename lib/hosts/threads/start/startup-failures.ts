// Determines why a cluster cannot start, using the failing component's own message. It does no I/O.
//
// A component either reports a `fatal` problem or crashes repeatedly, in which case its last error is used. A failing
// store member or scheduler does not fail the start as long as the others can run without it.

import type { ChildSpec } from '../../../kubernetes/topology/index.js'
import type { ActorFacts } from '../../../runtime/actor/index.js'
import { firstLines } from '../../../runtime/std/index.js'

export type FactsLookup = (address: string) => ActorFacts | undefined

export interface StartupFailure {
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
const crashesMax = 3
const problemsMax = 10
const needAllReplicas = new Set(['apiserver', 'etcd', 'etcd-storage', 'kubelet'])
const needOneReplica = new Set(['controller-manager', 'scheduler'])

export class StartupFailureDetector {
  readonly #factsOf: FactsLookup
  readonly #actors: ReadonlyMap<string, string>
  readonly #members: Set<string>
  readonly #crashes = new Map<string, { readonly count: number; readonly reason: string }>()
  readonly #warnings = new Map<string, string>()
  /** The reason why the cluster will not become ready. Once set, it never changes. */
  fatal: StartupFailure | undefined

  /** `members` lists any store members that are not in the initial topology. */
  constructor(children: readonly ChildSpec[], members: readonly string[], factsOf: FactsLookup) {
    this.#factsOf = factsOf
    this.#actors = new Map(children.map(({ address, actor }) => [address, actor]))
    this.#members = new Set([
      ...children.filter(({ actor }) => actor === 'store').map(({ address }) => address),
      ...members
    ])
    for (const { address } of children) this.handleFactsChange(address)
  }

  handleFactsChange(address: string): void {
    const facts = this.#factsOf(address)
    if (facts?.fatal === true && facts.problem !== undefined)
      this.fatal ??= { kind: 'refused', text: String(facts.problem) }
    if (facts?.ready === true || facts?.appliedIndex !== undefined) this.#crashes.delete(address)
    if (facts?.role === 'rejoining')
      this.#warnings.set(address, `${facts.problem}; it copies the state of the other members`)
    if (facts?.role === 'removed') for (const collection of [this.#members, this.#warnings]) collection.delete(address)
    if (address.endsWith('/store')) this.#checkStoreQuorum()
  }

  handleExit(address: string, reason: string): void {
    // On a slow machine, a working scheduler can miss the renewal of its Lease. It then exits, and is restarted.
    if (reason.startsWith('leadership lost')) return
    const actor = this.#actors.get(address) ?? ''
    if (address.endsWith('/store') ? !this.#members.has(address) : actor === '') return
    this.#crashes.set(address, { count: (this.#crashes.get(address)?.count ?? 0) + 1, reason })
    if (this.#crashLoopReason(address) === undefined) return
    this.#warnings.set(address, `${reason}; the cluster runs without it`)
    if (this.#members.has(address)) return this.#checkStoreQuorum()
    const replicas = needOneReplica.has(actor) ? [...this.#actors].filter(([, other]) => other === actor) : undefined
    if (needAllReplicas.has(actor) || replicas?.every(([other]) => this.#crashLoopReason(other) !== undefined) === true)
      this.fatal ??= { kind: 'dying', text: `${address} cannot start: ${reason}` }
  }

  /** The problems of components that the cluster may be able to run without. */
  get warnings(): string[] {
    return [...this.#warnings].map(([address, text]) => `${address}: ${text}`)
  }

  /** The problem that each component reports, or else the reason for its last crash. This scans all components. */
  get problems(): string[] {
    const problems = [...new Set([...this.#actors.keys(), ...this.#members])].flatMap(address => {
      const problem = this.#factsOf(address)?.problem ?? this.#crashes.get(address)?.reason
      return problem === undefined ? [] : [`${address}: ${problem}`]
    })
    return [...firstLines(problems, problemsMax)]
  }

  #crashLoopReason(address: string): string | undefined {
    const crashes = this.#crashes.get(address)
    return crashes !== undefined && crashes.count >= crashesMax ? crashes.reason : undefined
  }

  #memberProblem(address: string): string | undefined {
    const facts = this.#factsOf(address)
    return facts?.role === 'rejoining' ? String(facts.problem) : this.#crashLoopReason(address)
  }

  /**
   * Checks whether the store can still form a majority. A member without a leader publishes its list of voters. That
   * list may be stale, so the start fails only after every member has reported and all agree.
   */
  #checkStoreQuorum(): void {
    const members = [...this.#members]
    const unavailable = members.filter(member => this.#memberProblem(member) !== undefined)
    const lacksMajority = (member: string): boolean => {
      const voters = this.#factsOf(member)?.voters?.toString().split(' ')
      return voters !== undefined && 2 * voters.filter(voter => unavailable.includes(voter)).length >= voters.length
    }
    if (
      this.fatal !== undefined ||
      unavailable.length === 0 ||
      !members.every(member => unavailable.includes(member) || lacksMajority(member))
    )
      return
    const problems = [...new Set(unavailable.map(member => this.#memberProblem(member)))]
    const causes = problems
      .map(
        problem => `${unavailable.filter(member => this.#memberProblem(member) === problem).join(', ')}: ${problem}.`
      )
      .join(' ')
    const others = members.filter(member => !unavailable.includes(member))
    const explanation =
      others.length === 0
        ? ''
        : ` That leaves ${others.join(', ')}: no majority, so acknowledged writes may be missing there.`
    this.fatal = { kind: 'store', text: `the store cannot start. ${causes}${explanation}` }
  }
}
