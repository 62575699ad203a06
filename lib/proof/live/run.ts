// LiveRun: breaks parts of a running cluster by chance, round after round, and may check meanwhile what its API promises.

import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { type LiveFault, type LiveFaultKind, liveFaultKinds, planLiveFaults } from '../chaos/index.js'
import { Breaker } from './breaker.js'
import { credentialsOf } from './credentials.js'
import { Round } from './round.js'
import { Tally } from './tally.js'
import { statusOf, type Target, targetsOf } from './target.js'

export interface LiveRunOptions {
  readonly target: Target
  readonly seed: number
  readonly forMs: number
  readonly faults: readonly LiveFaultKind[] | undefined
  readonly isChecked: boolean
  /** When it is aborted, the run heals everything and ends. */
  readonly signal: AbortSignal
  onProgress(text: string, operations: number): void
  /** A round has its verdict. Its history is dropped afterwards. */
  onVerdict(round: Round, seed: number): void
  /** A round's namespace could not be removed. The verdict stands all the same. */
  onLeftover(error: unknown): void
}

const roundMs = 60_000
const lookEveryMs = 500

export class LiveRun {
  readonly violations: { readonly guarantee: string; readonly excerpt: string }[] = []
  readonly tally = new Tally()
  readonly breaker: Breaker
  rounds = 0
  readonly #options: LiveRunOptions

  constructor(options: LiveRunOptions) {
    this.#options = options
    this.breaker = new Breaker(options.target)
  }

  /** Resolves when the time is up, a promise is broken, or the signal is aborted. */
  async run(): Promise<void> {
    const { forMs, seed, signal } = this.#options
    for (let leftMs = forMs; leftMs > 0 && !signal.aborted && this.violations.length === 0; leftMs -= roundMs)
      await this.#round(Math.min(leftMs, roundMs), (seed + this.rounds++) >>> 0)
  }

  async #round(forMs: number, seed: number): Promise<void> {
    const { target, isChecked, faults = liveFaultKinds, signal, onProgress, onVerdict, onLeftover } = this.#options
    const status = await statusOf(target)
    const plan = planLiveFaults(seed, faults, targetsOf(status), { forMs, scale: status.timeScale })
    if (!isChecked) return this.#inject(plan, forMs, undefined)
    const nodes = status.machines.filter(({ name }) => name.startsWith('worker-')).length
    // Objects of an earlier run would be writes of nobody to the checkers.
    const namespace = `chaos-${seed}-${randomBytes(4).toString('hex')}`
    const round = new Round({ credentials: credentialsOf(status), namespace, seed, nodes, isStopped: () => signal.aborted })
    try {
      await round.start()
      await this.#inject(plan, forMs, round)
      onProgress('healed; it has to become what was asked for', round.recorder.operations.length)
      const violations = await round.verdict()
      this.tally.add(round)
      // A run that was stopped did not wait for the cluster to converge.
      if (!signal.aborted) this.violations.push(...violations)
      onVerdict(round, seed)
    } finally {
      onProgress(`removing ${namespace}`, round.recorder.operations.length)
      await round.remove().catch(onLeftover)
    }
  }

  async #inject(plan: readonly LiveFault[], forMs: number, round: Round | undefined): Promise<void> {
    const { target, signal, onProgress } = this.#options
    const over = new AbortController()
    const look = async (): Promise<void> => {
      for (;;) {
        await sleep(lookEveryMs, undefined, { signal: over.signal })
        this.tally.look(await statusOf(target))
        onProgress(this.breaker.drawn.at(-1)?.text ?? '', round?.recorder.operations.length ?? 0)
      }
    }
    const looking = look().catch(() => undefined) // If the cluster is gone, the breaker says so.
    try {
      await this.breaker.run(plan, forMs, signal)
    } finally {
      over.abort()
      await looking
    }
  }
}
