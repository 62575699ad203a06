// Runs all plans against one reference. In parallel, runs without faults wait for late writes after each step. If the
// operator writes later than the reference waited, the reference is wrong, and the search stops so that it can be
// learned again.

import { memoizeByObject } from '../../../runtime/std/index.js'
import {
  acceptingIdsOf,
  accountForFailedCalls,
  continuationCost,
  describeMissedFault,
  estimateTimeLeftMs,
  type Finding,
  findAnomalies,
  findExcusedDifferences,
  findLoggedErrors,
  findReferenceDefects,
  findReusableEnd,
  mayHaveTicked,
  type Plan,
  type PlanKind,
  type PlanResult,
  plansOf,
  type RecordedRun,
  recoveryTimeoutFor,
  usualTimerMsMax
} from '../analysis/index.js'
import { AnomalyConfirmer, type TrialRunner } from './anomaly-confirmation.js'
import type { ClusterPool, ContinuationCost, JobPriority } from './cluster-pool.js'
import { summarizeError } from './explore-error.js'
import type { LateWrite, LearnedReference } from './learn-from-fault-free-runs.js'
import type { RunResult } from './operator-test-cluster.js'
import type { SearchOptions } from './options-progress-and-result.js'
import type { RunSpec } from './run-recorder.js'
import { SlowPlans } from './slow-plans.js'
import { lateWritesMax } from './step-wait-durations.js'
import type { UpdatePlan } from './updates/update-plans.js'
import { UpdateTrials } from './updates/update-trials.js'

export interface SearchContext {
  readonly pool: ClusterPool
  readonly options: SearchOptions
  readonly signal: AbortSignal
  readonly patienceMs: number
  /** A `performance.now()` value. */
  readonly deadlineMs: number
  notice(text: string): void
}

export interface SelectedPlans {
  readonly updates: readonly UpdatePlan[]
  readonly faults: readonly Plan[]
}

const shortTimeoutMsMin = 4_000
/**
 * The default for `--patience` if waiting takes no real time. It outlasts an operator's own wait of two minutes for its
 * pods.
 */
const skippedPatienceMs = 125_000
/** Extra waiting time that allows for jitter in the operator's timers. */
export const timerMarginMs = 2_000
/** The number of runs that `--plan none` makes. */
const faultFreeRuns = 8

const outcomeOf = (why: string | undefined): Pick<PlanResult, 'outcome' | 'why'> =>
  why === undefined ? { outcome: 'passed' } : { outcome: 'not-fired', why }

export class Search implements TrialRunner {
  readonly trials: AnomalyConfirmer
  readonly firstOmitted: string | undefined
  readonly idleMs: number | undefined
  readonly excused = new Set<string>()
  /** The runs that confirm the reference's own defects. */
  readonly #patientRuns: RecordedRun[] = []
  readonly #updates: UpdateTrials
  readonly #plans: SelectedPlans
  readonly #slowPlans: SlowPlans
  readonly shortTimeoutMs: number
  /** How long the operator must be idle after an update. A longer wait would take a slow retry for an endless loop. */
  readonly updateTimeoutMs: number
  readonly #context: SearchContext
  readonly #learned: LearnedReference
  readonly #results: Map<PlanResult['plan'], PlanResult>
  /** The longest time that the operator took to recover from each kind of plan. */
  readonly #recoveryMs = new Map<PlanKind, number>()
  /** The steps after which no run has waited for late writes yet. */
  readonly #unchecked = new Set<string>()
  readonly #announcedIds = new Set<string>()
  readonly #abortController = new AbortController()
  readonly #signal: AbortSignal
  readonly #endOf = memoizeByObject((run: RecordedRun) => findReusableEnd(this.trials.reference, run))
  hasFindings = false
  /** The runs without a fault that wait as long as a confirmation does, by their last step. */
  readonly #longControls = new Map<string, Promise<void>>()
  #checksLateWrites = false
  #alarms = 0
  #loggedErrors: Finding[] = []
  #confirmedByMs = 0
  #lateWaitEndsMs = 0
  #lateWrite: LateWrite | undefined

  constructor(context: SearchContext, learned: LearnedReference, plans: SelectedPlans) {
    this.#plans = plans
    this.#slowPlans = new SlowPlans(context.options.plans === undefined ? context.options.forMs : undefined)
    this.#context = context
    this.#learned = learned
    this.firstOmitted = learned.firstOmitted
    this.idleMs = learned.idleMs
    this.#results = new Map(
      [...plans.updates, ...plans.faults].map(plan => [plan, { plan, outcome: 'not-played', ms: 0 }])
    )
    this.#signal = AbortSignal.any([context.signal, this.#abortController.signal])
    // A plan's step ends as soon as its state is right, so the operator's last pause may add to the first one of the
    // next step.
    const { followsClock, schedule } = learned.reference.runs[0] ?? {}
    const pauses = followsClock && schedule === undefined && learned.quietMs > shortTimeoutMsMin ? 2 : 1
    this.updateTimeoutMs = Math.min(context.patienceMs, Math.max(shortTimeoutMsMin, learned.quietMs))
    this.shortTimeoutMs = Math.min(context.patienceMs, pauses * this.updateTimeoutMs)
    this.trials = new AnomalyConfirmer(learned, this)
    this.#updates = new UpdateTrials(this, context.options.steps)
  }

  get findings(): Finding[] {
    const defects = findReferenceDefects(this.#learned.reference, this.#patientRuns)
    const others = [...this.#updates.findings, ...this.trials.findings].filter(
      ({ id }) => !defects.some(defect => defect.id === id)
    )
    const passed = this.#updates.passedDespiteFailedCalls
    return [
      ...this.#loggedErrors,
      ...[...defects, ...others].map(item => accountForFailedCalls(this.trials.reference, item, passed))
    ]
  }

  /**
   * Resolves when all plans have run or the signal aborts. If a late write is missing from the reference, it resolves
   * to that write.
   */
  async runAll(checksLateWrites: boolean): Promise<LateWrite | undefined> {
    const { reference, runs } = this.#learned
    const steps = reference.runs[0]?.steps.filter(({ role }) => role === 'user' || role === 'delete') ?? []
    this.#checksLateWrites = checksLateWrites
    if (checksLateWrites) for (const { name } of steps) this.#unchecked.add(name)
    const firstSteps = this.#firstToCheck(steps.map(({ name }) => name))
    const tasks = [
      this.#confirmDefects(),
      this.#confirmLoggedErrors(firstSteps.filter(name => reference.steps.get(name)?.samples[0].step.role === 'user')),
      ...this.#checkLateWrites(firstSteps),
      ...runs.map(run => this.#evaluate(run)),
      ...Array.from({ length: this.#context.options.plans?.includes('none') ? faultFreeRuns : 0 }, () =>
        this.#runWithoutFault()
      ),
      ...this.#plans.updates.map(plan => this.#runUpdatePlan(plan)),
      ...this.#plans.faults.map(plan => this.#runPlan(plan))
    ]
    const failure = (await Promise.allSettled(tasks)).find(item => item.status === 'rejected')
    if (failure !== undefined && !this.#signal.aborted)
      this.#context.notice(`A run without faults could not be completed: ${failure.reason}`)
    return this.#lateWrite
  }

  /** A plan still counts as passed if its anomaly did not recur, or is one that the operator cannot fix. */
  planResults(findings: readonly Finding[]): PlanResult[] {
    const found = new Set(
      findings.filter(({ verdict, isBlocked }) => verdict === 'finding' || isBlocked).flatMap(plansOf)
    )
    const unconfirmed = new Set(findings.filter(({ verdict }) => verdict === 'unconfirmed').flatMap(plansOf))
    return [...this.#results.values()].map(result => {
      if (found.has(result.plan.id)) return { ...result, outcome: 'alarm' }
      return unconfirmed.has(result.plan.id)
        ? { ...result, outcome: 'undecided', why: 'there was no time to confirm its alarm' }
        : result
    })
  }

  async run(
    spec: () => Omit<RunSpec, 'reference'>,
    priority: JobPriority = 'first',
    costAfter?: ContinuationCost
  ): Promise<RecordedRun> {
    return (await this.#run(spec, priority, costAfter)).run
  }

  confirmTimeoutFor(run: RecordedRun): number {
    const { options, deadlineMs } = this.#context
    // Skipping time is slow while the operator retries its calls.
    const isWaitingFree = run.followsClock && !run.steps.at(-1)?.failedCalls?.length
    const patienceMs = isWaitingFree ? (options.patienceMs ?? skippedPatienceMs) : this.#context.patienceMs
    const leftMs = deadlineMs - performance.now() - run.ms - timerMarginMs
    const allowedMs = recoveryTimeoutFor(run, {
      patienceMs,
      shortPatienceMs: this.shortTimeoutMs,
      leftMs,
      hasHealedLate: this.#recoveryMs.size > 0
    })
    this.#confirmedByMs = Math.max(this.#confirmedByMs, performance.now() + (run.followsClock ? 0 : allowedMs) + run.ms)
    return allowedMs
  }

  async ruleOutTime({ steps, patienceMs }: RecordedRun): Promise<void> {
    const { name = '', silenceMs = 0 } = steps.at(-1) ?? {}
    if (!this.#checksLateWrites || silenceMs <= this.shortTimeoutMs) return
    await this.#longControls.getOrInsertComputed(name, () => this.#waitForLateWrites(name, patienceMs))
    this.#signal.throwIfAborted()
  }

  recordRecovery({ plan }: RecordedRun, silenceMs: number): void {
    if (plan !== undefined)
      this.#recoveryMs.set(plan.kind, Math.max(this.#recoveryMs.get(plan.kind) ?? 0, silenceMs + timerMarginMs))
  }

  #run(
    spec: () => Omit<RunSpec, 'reference'>,
    priority: JobPriority,
    costAfter?: ContinuationCost,
    overrun?: AbortSignal
  ): Promise<RunResult> {
    const signal = overrun === undefined ? this.#signal : AbortSignal.any([this.#signal, overrun])
    return this.#context.pool.run(() => ({ ...spec(), reference: this.trials.reference }), priority, signal, costAfter)
  }

  /** A plan that is too slow, or whose fault does not fire, is retried once, after all other plans have run. */
  async #runPlan(plan: Plan): Promise<void> {
    const spec = () => ({ plan, patienceMs: Math.max(this.shortTimeoutMs, this.#recoveryMs.get(plan.kind) ?? 0) })
    const costAfter: ContinuationCost = earlier => {
      const end = this.#endOf(earlier)
      return end && continuationCost(plan, end)
    }
    const runInTurn = async (onStart: () => void, overrun?: AbortSignal): Promise<RecordedRun> => {
      const start = (): ReturnType<typeof spec> => {
        onStart()
        return spec()
      }
      return (await this.#run(start, 'in-turn', costAfter, overrun)).run
    }
    const evaluations: Promise<unknown>[] = []
    for (const priority of ['in-turn', 'last'] as const) {
      try {
        const run = await (priority === 'last'
          ? this.run(spec, priority, costAfter)
          : this.#slowPlans.tryQuickly(plan.kind, runInTurn))
        if (run === undefined) continue
        this.#results.set(plan, { plan, ...outcomeOf(describeMissedFault(plan, run)), ms: run.ms })
        const checks = [...this.#checkLateWrites(run.steps.map(({ name }) => name)), this.#evaluate(run)]
        evaluations.push(...checks.map(check => check.catch(error => this.#recordFailure(plan, error))))
        if (run.fired !== undefined) break
      } catch (error) {
        if (this.#signal.aborted) return
        this.#recordFailure(plan, error)
        break
      }
    }
    this.#reportProgress()
    await Promise.all(evaluations)
  }

  async #runUpdatePlan(plan: UpdatePlan): Promise<void> {
    try {
      const attempt = await this.#updates.runPlan(plan)
      this.#results.set(plan, { plan, ms: attempt.ms, ...outcomeOf(attempt.verdict.skipReason) })
      this.#reportProgress()
      if (await this.#updates.confirmAnomalies(plan, attempt)) this.announceFindings()
    } catch (error) {
      this.#recordFailure(plan, error)
    }
  }

  #recordFailure(plan: PlanResult['plan'], error: unknown): void {
    if (!this.#signal.aborted)
      this.#results.set(plan, { plan, outcome: 'undecided', ms: 0, why: summarizeError(error) })
  }

  async #runWithoutFault(): Promise<void> {
    const run = await this.run(() => ({ patienceMs: this.shortTimeoutMs }), 'in-turn')
    this.trials.addControl(run)
    await this.#evaluate(run)
  }

  /**
   * A replay of a few plans needs only the steps that they reach. If a run goes further, its steps are checked
   * afterwards.
   */
  #firstToCheck(steps: readonly string[]): readonly string[] {
    const { updates, faults } = this.#plans
    const { plans } = this.#context.options
    if (plans === undefined || plans.includes('none') || updates.length > 0) return steps
    return steps.slice(0, 1 + Math.max(0, ...faults.map(({ step }) => steps.indexOf(step))))
  }

  #checkLateWrites(steps: readonly string[]): Promise<void>[] {
    return steps.filter(name => this.#unchecked.delete(name)).map(name => this.#waitForLateWrites(name))
  }

  async #waitForLateWrites(
    lastStep: string,
    lateWaitMs = Math.min(usualTimerMsMax, this.#context.patienceMs)
  ): Promise<void> {
    this.#lateWaitEndsMs = performance.now() + lateWaitMs
    const { run, lateWrites } = await this.#run(
      () => ({ lastStep, lateWaitMs, patienceMs: this.shortTimeoutMs }),
      'first'
    )
    // A value that keeps changing, such as a counter, is treated as random.
    const hasCreated = run.steps.slice(-1).some(mayHaveTicked)
    if (lateWrites === 0 || (lateWrites >= lateWritesMax && !hasCreated)) return this.trials.addLongWaitControl(run)
    const silenceMs = run.steps.at(-1)?.silenceMs ?? 0
    if (findAnomalies(this.trials.reference, run).length === 0) return
    this.#lateWrite = { step: lastStep, silenceMs, hasCreated }
    this.#abortController.abort()
  }

  async #confirmDefects(): Promise<void> {
    const { patienceMs: lateWaitMs } = this.#context
    for (;;) {
      const lastStep = findReferenceDefects(this.#learned.reference, this.#patientRuns).find(
        ({ verdict }) => verdict === 'unconfirmed'
      )?.step
      if (lastStep === undefined) return
      const run = await this.run(() => ({ lastStep, lateWaitMs, patienceMs: this.shortTimeoutMs }))
      if (run.steps.at(-1)?.name !== lastStep) return
      this.#patientRuns.push(run)
      this.announceFindings()
    }
  }

  async #confirmLoggedErrors(steps: readonly string[]): Promise<void> {
    const { reference } = this.#learned
    const lateRuns: RecordedRun[] = []
    this.#loggedErrors = findLoggedErrors(reference, lateRuns)
    const isComplete = (run: RecordedRun): boolean =>
      findLoggedErrors(reference, [...lateRuns, run]).every(({ isBlocked }) => isBlocked)
    const lateLog = { limitMs: this.#context.patienceMs, isComplete }
    const check = async (lastStep: string): Promise<void> => {
      lateRuns.push(await this.run(() => ({ lastStep, lateLog, patienceMs: this.shortTimeoutMs })))
      this.#loggedErrors = findLoggedErrors(reference, lateRuns)
    }
    if (this.#loggedErrors.length > 0) await Promise.all(steps.map(check))
    this.#loggedErrors = this.#loggedErrors.filter(({ isBlocked }) => isBlocked)
    for (const { title } of this.#loggedErrors) this.#context.options.onProgress?.({ type: 'notice', text: title })
  }

  async #evaluate(run: RecordedRun): Promise<void> {
    for (const difference of findExcusedDifferences(this.trials.reference, run)) this.excused.add(difference)
    if (await this.trials.confirmAnomalies(run)) this.announceFindings()
  }

  notice(text: string): void {
    this.#context.notice(text)
  }

  announceFindings(): void {
    const { findings } = this
    this.#alarms = this.planResults(findings).filter(({ outcome }) => outcome === 'alarm').length
    for (const finding of findings) {
      if (finding.verdict !== 'finding' || finding.ids.some(id => this.#announcedIds.has(id))) continue
      this.hasFindings ||= !acceptingIdsOf(finding).some(id => this.#context.options.accepted?.includes(id))
      for (const id of finding.ids) this.#announcedIds.add(id)
      this.#context.options.onProgress?.({ type: 'found', finding })
    }
    this.#reportProgress()
  }

  #reportProgress(): void {
    const done = [...this.#results.values()].filter(({ outcome }) => outcome !== 'not-played').length
    const confirming = this.trials.confirming + this.#updates.confirming
    const nowMs = performance.now()
    const plans = this.#results.size
    const { pool, deadlineMs, options } = this.#context
    const endsMs = [...Array<number>(confirming).fill(this.#confirmedByMs), this.#lateWaitEndsMs]
    const steps = this.#learned.reference.runs[0]?.steps.map(({ name }) => name) ?? []
    const leftMs = estimateTimeLeftMs({
      steps,
      plans: [...this.#results.values()],
      waitsMs: endsMs.map(ms => ms - nowMs),
      jobs: pool.size
    })
    options.onProgress?.({
      type: 'played',
      done,
      plans,
      alarms: this.#alarms,
      confirming,
      leftMs,
      limitMs: deadlineMs - nowMs
    })
  }
}
