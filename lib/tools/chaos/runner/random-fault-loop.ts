// Injects random faults into a running cluster, round after round. It checks the API's guarantees and the user's
// workloads. A run passes only if a fault took effect and something was checked.

import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { timingWarnings } from '../../../kubernetes/health/index.js'
import { isOfControlMachine } from '../../../kubernetes/names/index.js'
import { violationFindings } from '../../findings/index.js'
import {
  checkProbeBounds,
  describeUnhealthyPods,
  doubtsAboutBounds,
  ExperimentApiClient,
  type ExperimentHost,
  ExperimentProber,
  HealthCheck,
  type ProbeWithBounds,
  runConcurrently
} from '../experiment/index.js'
import { callsMin, type Probe, pauseWarnings } from '../probe/index.js'
import { ChaosRound, convergenceGuarantee } from './checked-fault-round.js'
import { readAdminCredentials, toolHeaders } from './credentials.js'
import { type FindDisturbance, withoutDisturbedOutages } from './disturbance.js'
import { LiveFaultInjector } from './fault-injector.js'
import { hasFaultTarget, isOptIn, type LiveFault, liveFaultKinds, planLiveFaults } from './fault-plan.js'
import { controlsOf, runTask, withHost } from './host.js'
import { ChaosRunStats } from './run-stats.js'
import { faultTargetsOf, fetchClusterStatus, type TargetCluster } from './target-cluster.js'

export type LiveProbe = ProbeWithBounds & { readonly call: Probe }

export interface LiveRunOptions {
  readonly target: TargetCluster
  readonly seed: number
  readonly forMs: number
  /** The kinds of fault to inject. The default is every non-destructive kind that has a target in this cluster. */
  readonly faults: readonly string[] | undefined
  readonly probes: readonly LiveProbe[]
  readonly isChecked: boolean
  readonly acceptedIds: readonly string[]
  /** Aborting this signal makes the run heal all its faults and end. */
  readonly signal: AbortSignal
  onProgress(text: string, operations: number): void
  /** Called when a round has been checked. The round's history is dropped afterwards. */
  onVerdict(round: ChaosRound, seed: number): void
  /** Called if a round's namespace could not be removed. This does not affect the verdict. */
  onCleanupError(error: unknown): void
}

const roundMs = 60_000
const statusPollMs = 500
const initialProbeTimeoutMs = 5_000
const finalProbeTimeoutMs = 60_000
const recoveryTimeoutMs = 120_000
/** A kubelet waits up to five minutes before it starts a container or pulls an image again. */
const backOffMs = 300_000
const steadyMs = 2_000

const workloadRecoveryGuarantee = 'Deployments and StatefulSets that were whole before are whole afterwards'
/** This has an id of its own, so that accepting the one above does not accept it. */
const daemonSetRecoveryGuarantee = 'DaemonSets that were whole before are whole afterwards'
const serviceRecoveryGuarantee = 'a Service that answered before answers afterwards'

export class LiveRun {
  readonly violations: { readonly guarantee: string; readonly excerpt: string }[] = []
  /** The violations that do not count, because a failure of kabuki or its machine can explain them. */
  readonly excused: LiveRun['violations'] = []
  readonly stats = new ChaosRunStats()
  readonly injector: LiveFaultInjector
  probers: readonly ExperimentProber[] = []
  /** The number of the user's workloads that had to recover. */
  workloadCount = 0
  #findDisturbance: FindDisturbance = async () => undefined
  #disturbance: string | undefined
  /** The first bound of a probe whose result could be another for a real client, with the reason. */
  #undecidedBound: string | undefined
  rounds = 0
  #timingWarnings: readonly string[] = []
  #startedMs = performance.now()
  #injectedMs = 0 // The time spent injecting faults in earlier rounds.
  #injecting = { sinceMs: 0, forMs: 0 }
  readonly #options: LiveRunOptions

  constructor(options: LiveRunOptions) {
    this.#options = options
    const { target } = options
    const nowMs = (): number => performance.now() - this.#startedMs
    this.injector = new LiveFaultInjector(target, (text, targets) => {
      const isOfControlPlane = targets.every(isOfControlMachine)
      const endCallbacks = this.probers.map(({ stats }) => stats.recordFault({ text, atMs: nowMs(), isOfControlPlane }))
      return wasRejected => {
        for (const end of endCallbacks) end(wasRejected ? 'never' : nowMs())
      }
    })
  }

  /** The time spent injecting faults so far, which excludes the checks between rounds. */
  get injectionTimeMs(): number {
    const { sinceMs, forMs } = this.#injecting
    return this.#injectedMs + Math.min(forMs, performance.now() - sinceMs)
  }

  get warnings(): string[] {
    const actions = this.injector.attempted.flatMap(({ fault }) => fault?.action ?? [])
    const probeWarnings = this.probers.flatMap(({ probe, stats }) =>
      [...stats.report().warnings, ...pauseWarnings(probe.call as Probe, actions)].map(
        warning => `${probe.name}: ${warning}`
      )
    )
    return [...this.#timingWarnings, ...this.injector.warnings, ...probeWarnings]
  }

  get #hasFailed(): boolean {
    return violationFindings(this.violations, '').some(({ id }) => !this.#options.acceptedIds.includes(id))
  }

  /** The reason why the run has no verdict although it found no violation, or undefined. */
  get undecidedReason(): string | undefined {
    if (this.#hasFailed) return undefined
    if (this.#options.signal.aborted) return 'stopped before the verdict'
    const reason = this.#describeMissingEvidence()
    return reason === undefined ? undefined : `no verdict: ${reason}`
  }

  #describeMissingEvidence(): string | undefined {
    const { isChecked } = this.#options
    const { attempted, ineffective, partial } = this.injector
    if (this.#disturbance !== undefined) return `${this.#disturbance}, which can explain a failed check`
    if (this.probers.some(({ stats }) => stats.report().calls < callsMin))
      return 'a probe made only one call, so raise --for or lower `every`'
    if (this.#undecidedBound !== undefined) return this.#undecidedBound
    if (attempted.length === 0) return 'no fault was injected, so raise --for'
    if (attempted.length === ineffective.length) return 'no fault had an effect, so raise --for or change --faults'
    if (new Set([...ineffective, ...partial]).size === attempted.length)
      return 'each fault missed a part of its target, so change --faults'
    if (isChecked && this.stats.counts().acknowledged === 0) return 'no write succeeded, so raise --for'
    if (!isChecked && this.probers.length + this.workloadCount === 0)
      return 'nothing was checked, so deploy a workload, add --probe or remove --no-check'
    return undefined
  }

  /** Resolves when the time is up, a guarantee is violated, or the signal is aborted. */
  run(findDisturbance: FindDisturbance): Promise<void> {
    this.#findDisturbance = findDisturbance
    return withHost({ ...controlsOf(this.#options.target, this.#options.signal), headers: toolHeaders }, host =>
      this.#run(host)
    )
  }

  /** Records a timeout, which is excused if a disturbance overlaps it. */
  async #addTimeout(
    violation: LiveRun['violations'][number],
    fromMs: number,
    untilMs = performance.now()
  ): Promise<void> {
    const disturbance = await this.#findDisturbance({ fromMs, untilMs })
    this.#disturbance ??= disturbance
    if (disturbance === undefined) this.violations.push(violation)
    else this.excused.push(violation)
  }

  /** Reports a missed bound that does not count. A disturbance of the run is then the likeliest reason. */
  async #excuse(violation: LiveRun['violations'][number]): Promise<void> {
    this.#disturbance ??= await this.#findDisturbance({ fromMs: this.#startedMs, untilMs: performance.now() })
    this.excused.push(violation)
  }

  /** A missed bound is never excused if the outages that overlap no disturbance are enough to miss it. */
  async #checkBounds({ probe, stats }: ExperimentProber): Promise<void> {
    const report = stats.report()
    const calm = await withoutDisturbedOutages(report, this.#startedMs, this.#findDisturbance)
    const certain = calm.share < 1 ? checkProbeBounds({ ...probe, latencyMs: [] }, 0, calm) : []
    const doubts = doubtsAboutBounds(probe, report)
    for (const [index, { name, detail, result }] of checkProbeBounds(probe, 0, report).entries()) {
      const doubt = doubts[index]?.[0]
      if (doubt !== undefined) this.#undecidedBound ??= `${name}: ${doubt}`
      if (result !== 'failed') continue
      const violation = { guarantee: name, excerpt: detail }
      if (doubt !== undefined) await this.#excuse(violation)
      else if (certain[index]?.result === 'failed') this.violations.push(violation)
      else await this.#addTimeout(violation, this.#startedMs)
    }
  }

  async #run(host: ExperimentHost): Promise<void> {
    const { forMs, seed, signal, probes } = this.#options
    const kinds = await this.#resolveFaultKinds()
    const client = new ExperimentApiClient(host)
    const health = new HealthCheck(host, client)
    this.probers = probes.map(probe => new ExperimentProber(host, probe))
    const [silent] = await this.#findSilentProbes(initialProbeTimeoutMs)
    if (silent !== undefined)
      throw new Error(`${silent}. No faults were injected: a probe must succeed before the first fault`)
    for (const task of [client.discover(), health.recordHealthy()]) await runTask(task, signal)
    this.#startedMs = host.nowMs()
    let isFinished = false
    const probing = runTask(
      runConcurrently(
        this.probers.map(prober =>
          prober.run({ startedMs: this.#startedMs, disruptions: [], isFinished: () => isFinished })
        )
      )
    )
    probing.catch(() => undefined) // An error is reported after the faults are healed.
    try {
      for (
        let remainingMs = forMs;
        remainingMs > 0 && !signal.aborted && !this.#hasFailed && this.excused.length === 0;
        remainingMs -= roundMs
      )
        await this.#runRound(kinds, Math.min(remainingMs, roundMs), (seed + this.rounds++) >>> 0)
      await this.#checkRecovery(health, client)
    } finally {
      isFinished = true
    }
    await probing
    if (!signal.aborted) for (const prober of this.probers) await this.#checkBounds(prober)
  }

  async #findSilentProbes(withinMs: number): Promise<string[]> {
    const reasons = await Promise.all(
      this.probers.map(prober => runTask(prober.awaitResponse(withinMs), this.#options.signal))
    )
    return this.probers.flatMap(({ probe }, index) =>
      reasons[index] === undefined ? [] : `${probe.name} does not respond: ${reasons[index]}`
    )
  }

  async #resolveFaultKinds(): Promise<readonly string[]> {
    const { target, faults } = this.#options
    const targets = faultTargetsOf(await fetchClusterStatus(target))
    const unsupported = faults?.find(name => !hasFaultTarget(name, targets))
    if (unsupported !== undefined)
      throw new Error(`this cluster has no store member or no second node for ${unsupported}: remove it from --faults`)
    return faults ?? liveFaultKinds.filter(name => hasFaultTarget(name, targets) && !isOptIn(name))
  }

  async #checkRecovery(health: HealthCheck, client: ExperimentApiClient): Promise<void> {
    const { signal, onProgress } = this.#options
    const findProblems = async (withinMs: number): Promise<string[]> => {
      onProgress(`healed; waiting up to ${withinMs / 1000} s for your workloads`, this.stats.counts().operations)
      const result = await runTask(health.awaitRecovery(withinMs, steadyMs), signal)
      return result?.holds === false
        ? [result.text, ...((await runTask(describeUnhealthyPods(client), signal)) ?? [])]
        : []
    }
    const startedMs = performance.now()
    const first = health.count === 0 ? [] : await findProblems(recoveryTimeoutMs)
    const isBackingOff = first.some(line => line.includes('BackOff'))
    const problems = isBackingOff ? await findProblems(backOffMs) : first
    const head = `timed out after ${(recoveryTimeoutMs + (isBackingOff ? backOffMs : 0)) / 1000} s`
    const guarantees = (problems[0]?.split('\n') ?? []).map(line =>
      line.startsWith('DaemonSet ') ? daemonSetRecoveryGuarantee : workloadRecoveryGuarantee
    )
    for (const guarantee of new Set(guarantees))
      await this.#addTimeout({ guarantee, excerpt: [head, ...problems].join('\n') }, startedMs)
    this.workloadCount = health.count
    const probedMs = problems.length > 0 ? startedMs : performance.now()
    for (const excerpt of await this.#findSilentProbes(problems.length > 0 ? 0 : finalProbeTimeoutMs))
      await this.#addTimeout({ guarantee: serviceRecoveryGuarantee, excerpt }, probedMs)
  }

  async #runRound(kinds: readonly string[], forMs: number, seed: number): Promise<void> {
    const { target, isChecked, signal, onProgress, onVerdict, onCleanupError } = this.#options
    const status = await fetchClusterStatus(target)
    this.#timingWarnings = timingWarnings(status.timing)
    const plan = planLiveFaults(seed, kinds, faultTargetsOf(status), { forMs, scale: status.timeScale })
    if (!isChecked) return this.#inject(plan, forMs, undefined)
    const nodes = status.actors.filter(({ actor }) => actor === 'kubelet').length
    // The namespace must be new, because the checkers would report objects from an earlier run as writes that no client
    // made.
    const namespace = `chaos-${seed}-${randomBytes(4).toString('hex')}`
    const round = new ChaosRound({
      credentials: readAdminCredentials(status),
      namespace,
      seed,
      nodes,
      isStopped: () => signal.aborted
    })
    try {
      await round.start()
      await this.#inject(plan, forMs, round)
      onProgress('healed; waiting for the desired state', round.recorder.operations.length)
      const healedMs = performance.now()
      const violations = await round.verdict()
      this.stats.addRound(round)
      // A run that was stopped did not wait for the cluster to converge.
      for (const violation of signal.aborted ? [] : violations)
        if (violation.guarantee === convergenceGuarantee)
          await this.#addTimeout(violation, healedMs, healedMs + round.recoveredMs)
        else this.violations.push(violation)
      onVerdict(round, seed)
    } finally {
      onProgress(`removing ${namespace}`, round.recorder.operations.length)
      await round.remove().catch(onCleanupError)
    }
  }

  async #inject(plan: readonly LiveFault[], forMs: number, round: ChaosRound | undefined): Promise<void> {
    const { target, signal, onProgress } = this.#options
    this.#injectedMs += this.#injecting.forMs
    this.#injecting = { sinceMs: performance.now(), forMs }
    const pollAbort = new AbortController()
    const pollStatus = async (): Promise<void> => {
      for (;;) {
        await sleep(statusPollMs, undefined, { signal: pollAbort.signal })
        this.stats.observeStatus(await fetchClusterStatus(target))
        onProgress(this.injector.attempted.at(-1)?.text ?? '', round?.recorder.operations.length ?? 0)
      }
    }
    const polling = pollStatus().catch(() => undefined) // If the cluster is gone, the fault injector reports the error.
    try {
      await this.injector.run(plan, forMs, signal)
    } finally {
      pollAbort.abort()
      await polling
    }
  }
}
