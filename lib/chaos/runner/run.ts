// Injects random faults into a running cluster, round after round. It can also check the API's guarantees and the user's workloads.

import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { boundChecks } from '../experiment/index.js'
import { callsMin, pauseWarnings } from '../probe/index.js'
import { Breaker } from './breaker.js'
import { credentialsOf } from './credentials.js'
import { isDestructive, isDrawable, type LiveFault, liveFaultKinds, planLiveFaults } from './fault-plan.js'
import { type LiveProbe, Prober } from './prober.js'
import { Round } from './round.js'
import { Tally } from './tally.js'
import { statusOf, type Target, targetsOf } from './target.js'
import { UserWorkloads, wholeness } from './user-workloads.js'

export interface LiveRunOptions {
  readonly target: Target
  readonly seed: number
  readonly forMs: number
  /** The kinds of fault to inject. The default is every non-destructive kind that has a target in this cluster. */
  readonly faults: readonly string[] | undefined
  readonly probes: readonly LiveProbe[]
  readonly isChecked: boolean
  /** Aborting this signal makes the run heal all its faults and end. */
  readonly signal: AbortSignal
  onProgress(text: string, operations: number): void
  /** Called when a round has been checked. The round's history is dropped afterwards. */
  onVerdict(round: Round, seed: number): void
  /** Called if a round's namespace could not be removed. This does not affect the verdict. */
  onLeftover(error: unknown): void
}

const roundMs = 60_000
const lookEveryMs = 500
const answersBeforeMs = 5_000
const answersAfterMs = 60_000

const serving = 'a Service that answered before answers afterwards'

export class LiveRun {
  readonly violations: { readonly guarantee: string; readonly excerpt: string }[] = []
  readonly tally = new Tally()
  readonly breaker: Breaker
  readonly probers: readonly Prober[]
  readonly workloads: UserWorkloads
  rounds = 0
  #beganMs = performance.now()
  #injectedMs = 0 // The time spent injecting faults in earlier rounds.
  #injecting = { sinceMs: 0, forMs: 0 }
  readonly #options: LiveRunOptions

  constructor(options: LiveRunOptions) {
    this.#options = options
    const { target, probes } = options
    const nowMs = (): number => performance.now() - this.#beganMs
    this.probers = probes.map(probe => new Prober(target, probe, nowMs))
    this.workloads = new UserWorkloads(target)
    this.breaker = new Breaker(target, (text, targets) => {
      const isOfControlPlane = targets.every(name => name.startsWith('control-'))
      const ends = this.probers.map(({ tally }) => tally.fault({ text, atMs: nowMs(), isOfControlPlane }))
      return wasRefused => {
        for (const end of ends) end(wasRefused ? 'never' : nowMs())
      }
    })
  }

  /** The time spent injecting faults so far, which excludes the checks between rounds. */
  get brokenForMs(): number {
    const { sinceMs, forMs } = this.#injecting
    return this.#injectedMs + Math.min(forMs, performance.now() - sinceMs)
  }

  get warnings(): string[] {
    const actions = this.breaker.drawn.flatMap(({ fault }) => fault?.action ?? [])
    const ofProbes = this.probers.flatMap(({ probe, tally }) =>
      [...tally.report().warnings, ...pauseWarnings(probe.call, actions)].map(warning => `${probe.name}: ${warning}`)
    )
    return [...this.breaker.warnings, ...ofProbes]
  }

  /** Whether the run gives a verdict on the user's workloads. */
  get isJudged(): boolean {
    return this.#options.isChecked || this.probers.length > 0
  }

  /** The reason why the run cannot give the requested verdict although it found no violation, or undefined. */
  get undecided(): string | undefined {
    const { signal, isChecked } = this.#options
    if (!this.isJudged || this.violations.length > 0) return undefined
    if (signal.aborted) return 'stopped before the verdict'
    if (this.probers.some(({ tally }) => tally.report().calls < callsMin))
      return 'no verdict: a probe made only one call, so raise --for or lower `every`'
    return isChecked && this.tally.counts().acknowledged === 0 ? 'no verdict: no write succeeded, so raise --for' : undefined
  }

  /** Resolves when the time is up, a guarantee is violated, or the signal is aborted. */
  async run(): Promise<void> {
    const { forMs, seed, signal } = this.#options
    const kinds = await this.#kinds()
    await Promise.all(this.probers.map(prober => prober.answers(answersBeforeMs, signal))).catch((error: Error) => {
      throw new Error(`${error.message}. No faults were injected: a probe must succeed before the first fault`)
    })
    if (this.isJudged) await this.workloads.remember()
    this.#beganMs = performance.now()
    for (const prober of this.probers) prober.start()
    try {
      for (let leftMs = forMs; leftMs > 0 && !signal.aborted && this.violations.length === 0; leftMs -= roundMs)
        await this.#round(kinds, Math.min(leftMs, roundMs), (seed + this.rounds++) >>> 0)
      await this.#judgeWorkloads()
    } finally {
      await Promise.all(this.probers.map(prober => prober.stop()))
    }
    const checks = signal.aborted ? [] : this.probers.flatMap(({ probe, tally }) => boundChecks(probe, 0, tally.report()))
    for (const { name, result, detail } of checks) if (result === 'failed') this.violations.push({ guarantee: name, excerpt: detail })
  }

  async #kinds(): Promise<readonly string[]> {
    const { target, faults } = this.#options
    const targets = targetsOf(await statusOf(target))
    const unfit = faults?.find(name => !isDrawable(name, targets))
    if (unfit !== undefined) throw new Error(`this cluster has no store member or no second node for ${unfit}: remove it from --faults`)
    return faults ?? liveFaultKinds.filter(name => isDrawable(name, targets) && !isDestructive(name))
  }

  async #judgeWorkloads(): Promise<void> {
    const { signal, onProgress } = this.#options
    const lacking = await this.workloads.lacking(signal, text => onProgress(`healed; ${text}`, this.tally.counts().operations))
    if (lacking.length > 0) this.violations.push({ guarantee: wholeness, excerpt: lacking.join('\n') })
    const note = (error: Error): void => void this.violations.push({ guarantee: serving, excerpt: error.message })
    await Promise.all(this.probers.map(prober => prober.answers(lacking.length > 0 ? 0 : answersAfterMs, signal).catch(note)))
  }

  async #round(kinds: readonly string[], forMs: number, seed: number): Promise<void> {
    const { target, isChecked, signal, onProgress, onVerdict, onLeftover } = this.#options
    const status = await statusOf(target)
    const plan = planLiveFaults(seed, kinds, targetsOf(status), { forMs, scale: status.timeScale })
    if (!isChecked) return this.#inject(plan, forMs, undefined)
    const nodes = status.machines.filter(({ name }) => name.startsWith('worker-')).length
    // The namespace must be new, because the checkers would report objects from an earlier run as writes that no client made.
    const namespace = `chaos-${seed}-${randomBytes(4).toString('hex')}`
    const round = new Round({ credentials: credentialsOf(status), namespace, seed, nodes, isStopped: () => signal.aborted })
    try {
      await round.start()
      await this.#inject(plan, forMs, round)
      onProgress('healed; waiting for the desired state', round.recorder.operations.length)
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
    this.#injectedMs += this.#injecting.forMs
    this.#injecting = { sinceMs: performance.now(), forMs }
    const over = new AbortController()
    const look = async (): Promise<void> => {
      for (;;) {
        await sleep(lookEveryMs, undefined, { signal: over.signal })
        this.tally.look(await statusOf(target))
        onProgress(this.breaker.drawn.at(-1)?.text ?? '', round?.recorder.operations.length ?? 0)
      }
    }
    const looking = look().catch(() => undefined) // If the cluster is gone, the fault injector reports the error.
    try {
      await this.breaker.run(plan, forMs, signal)
    } finally {
      over.abort()
      await looking
    }
  }
}
