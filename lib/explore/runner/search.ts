// Runs all plans against one reference. In parallel, runs without faults wait for late writes after each step. If the operator writes later
// than the reference waited, the reference is wrong, and the search stops so that it can be learned again.

import { alarmsOf, type Finding, type Plan, type PlanKind, patienceFor, type Run, timeLeftMs, usualTimerMsMax } from '../analysis/index.js'
import { explained } from './explore-error.js'
import type { LateWrite, Learned } from './learning.js'
import type { PlanResult, SearchOptions } from './options.js'
import type { Pool, Urgency } from './pool.js'
import type { RunSpec } from './run-record.js'
import { lateWritesMax } from './step-waits.js'
import { type TrialRunner, Trials } from './trials.js'
import type { UpdatePlan } from './updates/update-plans.js'
import { UpdateTrials } from './updates/update-trials.js'
import type { RunResult } from './worker.js'

export interface Setting {
  readonly pool: Pool
  readonly options: SearchOptions
  readonly signal: AbortSignal
  readonly patienceMs: number
  /** A `performance.now()` value. */
  readonly deadlineMs: number
  notice(text: string): void
}

export interface Plans {
  readonly updates: readonly UpdatePlan[]
  readonly faults: readonly Plan[]
}

const shortPatienceMsMin = 4_000
/** Extra waiting time that allows for jitter in the operator's timers. */
export const marginMs = 2_000
/** The number of runs that `--plan none` makes. */
const plainRuns = 8

export class Search implements TrialRunner {
  readonly trials: Trials
  readonly #updates: UpdateTrials
  readonly #plans: Plans
  readonly shortPatienceMs: number
  readonly #setting: Setting
  readonly #learned: Learned
  readonly #results: Map<PlanResult['plan'], PlanResult>
  /** The longest time that the operator took to recover from each kind of plan. */
  readonly #healsMs = new Map<PlanKind, number>()
  /** The steps after which no run has waited for late writes yet. */
  readonly #unchecked = new Set<string>()
  readonly #told = new Set<string>()
  readonly #ending = new AbortController()
  readonly #signal: AbortSignal
  #done = 0
  #confirmedByMs = 0
  #lateWaitEndsMs = 0
  #late: LateWrite | undefined

  constructor(setting: Setting, learned: Learned, plans: Plans) {
    this.#plans = plans
    this.#setting = setting
    this.#learned = learned
    this.#results = new Map([...plans.updates, ...plans.faults].map(plan => [plan, { plan, outcome: 'not-played', ms: 0 }]))
    this.#signal = AbortSignal.any([setting.signal, this.#ending.signal])
    this.shortPatienceMs = Math.min(setting.patienceMs, Math.max(shortPatienceMsMin, learned.quietMs))
    this.trials = new Trials(learned, setting.options.ignore ?? [], this)
    this.#updates = new UpdateTrials(this, setting.options.steps)
  }

  get findings(): Finding[] {
    return [...this.#updates.findings, ...this.trials.findings]
  }

  /** Resolves when all plans have run or the signal aborts. If a late write is missing from the reference, it resolves to that write. */
  async runAll(checksLateWrites: boolean): Promise<LateWrite | undefined> {
    const { reference, runs } = this.#learned
    const steps = reference.runs[0]?.steps.filter(({ role }) => role === 'user' || role === 'delete') ?? []
    if (checksLateWrites) for (const { name } of steps) this.#unchecked.add(name)
    const tasks = [
      ...this.#checkLateWrites(this.#firstToCheck(steps.map(({ name }) => name))),
      ...runs.map(run => this.#judge(run)),
      ...Array.from({ length: this.#setting.options.plans?.includes('none') ? plainRuns : 0 }, () => this.#runWithoutFault()),
      ...this.#plans.updates.map(plan => this.#tryUpdate(plan)),
      ...this.#plans.faults.map(plan => this.#try(plan))
    ]
    const failure = (await Promise.allSettled(tasks)).find(one => one.status === 'rejected')
    if (failure !== undefined && !this.#signal.aborted)
      this.#setting.notice(`A run without faults could not be completed: ${failure.reason}`)
    return this.#late
  }

  /** A plan still counts as passed if its anomaly did not recur, or is one that the operator cannot fix. */
  resultsBy(findings: readonly Finding[]): PlanResult[] {
    const idsOf = (verdict: Finding['verdict']): Set<string | undefined> =>
      new Set(
        findings.filter(one => one.verdict === verdict).flatMap(({ plan, change, otherPlans }) => [(plan ?? change)?.id, ...otherPlans])
      )
    const [found, unconfirmed] = [idsOf('finding'), idsOf('unconfirmed')]
    return [...this.#results.values()].map(result => {
      if (found.has(result.plan.id)) return { ...result, outcome: 'alarm' }
      return unconfirmed.has(result.plan.id) ? { ...result, outcome: 'undecided', why: 'there was no time to confirm its alarm' } : result
    })
  }

  async run(spec: () => Omit<RunSpec, 'reference'>, urgency: Urgency = 'first'): Promise<Run> {
    return (await this.#run(spec, urgency)).run
  }

  patienceFor(run: Run): number {
    const { patienceMs, deadlineMs } = this.#setting
    const leftMs = deadlineMs - performance.now() - run.ms - marginMs
    const allowedMs = patienceFor(run, { patienceMs, shortPatienceMs: this.shortPatienceMs, leftMs, hasHealedLate: this.#healsMs.size > 0 })
    this.#confirmedByMs = Math.max(this.#confirmedByMs, performance.now() + (run.followsClock ? 0 : allowedMs) + run.ms)
    return allowedMs
  }

  healed({ plan }: Run, silenceMs: number): void {
    if (plan !== undefined) this.#healsMs.set(plan.kind, Math.max(this.#healsMs.get(plan.kind) ?? 0, silenceMs + marginMs))
  }

  #run(spec: () => Omit<RunSpec, 'reference'>, urgency: Urgency): Promise<RunResult> {
    return this.#setting.pool.run(() => ({ ...spec(), reference: this.trials.reference }), urgency, this.#signal)
  }

  /** A plan whose fault does not fire is retried once, after all other plans have run. */
  async #try(plan: Plan): Promise<void> {
    const spec = () => ({ plan, patienceMs: Math.max(this.shortPatienceMs, this.#healsMs.get(plan.kind) ?? 0) })
    const judging: Promise<unknown>[] = []
    for (const urgency of ['in-turn', 'last'] as const) {
      try {
        const run = await this.run(spec, urgency)
        this.#results.set(plan, { plan, outcome: run.fired === undefined ? 'not-fired' : 'passed', ms: run.ms })
        const checks = [...this.#checkLateWrites(run.steps.map(({ name }) => name)), this.#judge(run)]
        judging.push(...checks.map(check => check.catch(error => this.#failed(plan, error))))
        if (run.fired !== undefined) break
      } catch (error) {
        if (this.#signal.aborted) return
        this.#failed(plan, error)
        break
      }
    }
    this.#done++
    this.#tell()
    await Promise.all(judging)
  }

  async #tryUpdate(plan: UpdatePlan): Promise<void> {
    try {
      const attempt = await this.#updates.try(plan).finally(() => this.#done++)
      const { skipped: why } = attempt.verdict
      this.#results.set(plan, { plan, ms: attempt.ms, ...(why === undefined ? { outcome: 'passed' } : { outcome: 'not-fired', why }) })
      this.#tell()
      if (await this.#updates.judge(plan, attempt)) this.#announce()
    } catch (error) {
      this.#failed(plan, error)
    }
  }

  #failed(plan: PlanResult['plan'], error: unknown): void {
    if (!this.#signal.aborted) this.#results.set(plan, { plan, outcome: 'undecided', ms: 0, why: explained(error) })
  }

  async #runWithoutFault(): Promise<void> {
    const run = await this.run(() => ({ patienceMs: this.shortPatienceMs }), 'in-turn')
    this.trials.addControl(run)
    await this.#judge(run)
  }

  /** A replay of a few plans needs only the steps that they reach. If a run goes further, its steps are checked afterwards. */
  #firstToCheck(steps: readonly string[]): readonly string[] {
    const { updates, faults } = this.#plans
    const { plans } = this.#setting.options
    if (plans === undefined || plans.includes('none') || updates.length > 0) return steps
    return steps.slice(0, 1 + Math.max(0, ...faults.map(({ step }) => steps.indexOf(step))))
  }

  #checkLateWrites(steps: readonly string[]): Promise<void>[] {
    return steps.filter(name => this.#unchecked.delete(name)).map(name => this.#waitForLateWrites(name))
  }

  async #waitForLateWrites(lastStep: string): Promise<void> {
    const lateWaitMs = Math.min(usualTimerMsMax, this.#setting.patienceMs)
    this.#lateWaitEndsMs = performance.now() + lateWaitMs
    const { run, lateWrites } = await this.#run(() => ({ lastStep, lateWaitMs, patienceMs: this.shortPatienceMs }), 'first')
    // A value that keeps changing, such as a counter, is treated as random.
    if (lateWrites === 0 || lateWrites >= lateWritesMax) return this.trials.addPatientControl(run)
    const silenceMs = run.steps.at(-1)?.silenceMs ?? 0
    if (alarmsOf(this.trials.reference, run).length === 0) return
    this.#late = { step: lastStep, silenceMs }
    this.#ending.abort()
  }

  async #judge(run: Run): Promise<void> {
    if (await this.trials.judge(run)) this.#announce()
  }

  #announce(): void {
    for (const finding of this.findings) {
      if (finding.verdict !== 'finding' || finding.ids.some(id => this.#told.has(id))) continue
      for (const id of finding.ids) this.#told.add(id)
      this.#setting.options.onProgress?.({ type: 'found', finding })
    }
    this.#tell()
  }

  #tell(): void {
    const alarms = this.trials.alarms + this.#updates.alarms
    const confirming = this.trials.confirming + this.#updates.confirming
    const nowMs = performance.now()
    const plans = this.#results.size
    const { pool, deadlineMs, options } = this.#setting
    const endsMs = [...Array<number>(confirming).fill(this.#confirmedByMs), this.#lateWaitEndsMs]
    const steps = this.#learned.reference.runs[0]?.steps.map(({ name }) => name) ?? []
    const leftMs = timeLeftMs({ steps, plans: [...this.#results.values()], waitsMs: endsMs.map(ms => ms - nowMs), jobs: pool.size })
    options.onProgress?.({ type: 'played', done: this.#done, plans, alarms, confirming, leftMs, limitMs: deadlineMs - nowMs })
  }
}
