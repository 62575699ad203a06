// Confirms anomalies, which are suspected bugs. For each symptom, one plan is repeated with the full timeout, and once
// more without its fault as a control. Other plans with the same symptom wait for that result, and are repeated only if
// the anomaly did not recur.

import {
  type ConfirmationRuns,
  type Finding,
  findAnomalies,
  idGeneralizerFor,
  learnReference,
  mergeIntoFindings,
  type RecordedRun,
  type Reference,
  type StateDifference
} from '../analysis/index.js'
import type { LearnedReference } from './learn-from-fault-free-runs.js'
import type { RunSpec } from './run-recorder.js'

export interface TrialRunner {
  /** Queues a run ahead of all plans that have not started. */
  run(spec: () => Omit<RunSpec, 'reference'>): Promise<RecordedRun>
  confirmTimeoutFor(run: RecordedRun): number
  /** How long an idle operator gets to recover in the first run of a plan. */
  readonly shortTimeoutMs: number
  /**
   * If the run changed while it waited, a run without the fault waits as long. This rejects if that shows the reference
   * to be wrong.
   */
  ruleOutTime(run: RecordedRun): Promise<void>
  /** Reports that a plan that seemed to fail recovered after this much idle time. */
  recordRecovery(run: RecordedRun, silenceMs: number): void
}

interface OpenTrial {
  readonly first: RecordedRun
  readonly replays: RecordedRun[]
  omitted?: RecordedRun
}

const replaysMax = 2

export class AnomalyConfirmer {
  confirming = 0
  readonly #runner: TrialRunner
  readonly #learned: LearnedReference
  readonly #trials: OpenTrial[] = []
  readonly #controls: RecordedRun[] = []
  /** Maps each anomaly key to the confirmation of the first trial that showed the anomaly. */
  readonly #confirmationsByKey = new Map<string, Promise<unknown>>()
  readonly #confirmed = new Set<string>()
  readonly #omitted = new Map<string, Promise<RecordedRun>>()
  /**
   * The runs without a fault that waited in full, showed no anomaly, and can still serve as the control of a trial.
   * Each is identified by the name of its last step.
   */
  readonly #spareControls = new Set<string>()
  readonly #referenceErrors = new Map<string, readonly StateDifference[]>()
  #reference: Reference

  constructor(learned: LearnedReference, runner: TrialRunner) {
    this.#learned = learned
    this.#reference = learned.reference
    this.#runner = runner
  }

  /**
   * The current reference. Each further run without a fault can reveal more random values, which the reference then
   * masks.
   */
  get reference(): Reference {
    return this.#reference
  }

  get findings(): Finding[] {
    const trials = this.#trials.map(({ first, replays, omitted }): ConfirmationRuns => {
      const controls = this.#controls.filter(control => control !== first)
      return { first, replays, controls: omitted === undefined ? controls : [...controls, omitted] }
    })
    return mergeIntoFindings(this.#reference, trials)
  }

  addControl(run: RecordedRun): void {
    this.#controls.push(run)
    const options = { ignore: this.#reference.rules.ignore, needsMajority: this.#reference.hasMajority }
    const reference = learnReference([...this.#learned.runs, ...this.#controls], options) ?? this.#reference
    this.#reference = { ...reference, knownErrors: this.#referenceErrors }
  }

  /**
   * Adds a control run that waited for late writes. If it showed no anomaly, one trial can reuse it instead of running
   * its own control.
   */
  addLongWaitControl(run: RecordedRun): void {
    if (findAnomalies(this.#reference, run).length === 0) this.#spareControls.add(lastStepOf(run))
    this.addControl(run)
  }

  /**
   * Records where the reference itself is wrong after a step, so that a run with the correct state there is not
   * reported as an anomaly.
   */
  setReferenceErrors(step: string, differences: readonly StateDifference[]): void {
    this.#referenceErrors.set(step, differences)
    this.#reference = { ...this.#reference, knownErrors: this.#referenceErrors }
  }

  /** Confirms the run's anomalies, and resolves to whether it had any. */
  async confirmAnomalies(first: RecordedRun): Promise<boolean> {
    if (findAnomalies(this.#reference, first).length === 0) return false
    const trial: OpenTrial = { first, replays: [] }
    this.#trials.push(trial)
    if (first.fired !== undefined && first.plan?.skips) trial.omitted = await this.#runWithoutStep(first.plan.step)
    const earlierConfirmations = this.#keysOf(trial, first).map(key => this.#confirmationsByKey.get(key))
    if (earlierConfirmations.includes(undefined)) {
      const confirmation = Promise.all([this.#replay(trial), this.#runControl(first)])
      for (const key of this.#keysOf(trial, first))
        if (!this.#confirmationsByKey.has(key)) this.#confirmationsByKey.set(key, Promise.allSettled([confirmation]))
      await confirmation
    } else {
      await Promise.all(earlierConfirmations)
      await this.#replay(trial)
    }
    return true
  }

  async #replay(trial: OpenTrial): Promise<void> {
    const { first } = trial
    const isUnconfirmed = (): boolean => this.#keysOf(trial, first).some(key => !this.#confirmed.has(key))
    // An anomaly that occurred before the fault fired is unrelated to the plan.
    const spec = first.fired === undefined ? { lastStep: lastStepOf(first) } : first.plan && { plan: first.plan }
    this.confirming++
    try {
      for (let count = 0; count < replaysMax && isUnconfirmed(); count++) {
        const replay = await this.#runner.run(() => ({
          ...spec,
          patienceMs: this.#runner.confirmTimeoutFor(first),
          isPatient: true
        }))
        if (this.#keysOf(trial, replay).length > 0) await this.#runner.ruleOutTime(replay)
        if (first.fired === undefined) this.addControl(replay)
        else trial.replays.push(replay)
        const keys = this.#keysOf(trial, replay)
        for (const key of this.#keysOf(trial, first)) if (keys.includes(key)) this.#confirmed.add(key)
        const silenceMs = Math.max(...replay.steps.map(step => step.silenceMs))
        if (keys.length === 0 && silenceMs > first.patienceMs) return this.#runner.recordRecovery(first, silenceMs)
      }
    } finally {
      this.confirming--
    }
  }

  async #runControl(first: RecordedRun): Promise<void> {
    if (first.fired === undefined || this.#spareControls.delete(lastStepOf(first))) return
    this.addControl(
      await this.#runner.run(() => ({
        lastStep: lastStepOf(first),
        patienceMs: this.#runner.confirmTimeoutFor(first),
        isPatient: true
      }))
    )
  }

  /**
   * Runs the workload without one step, for comparison. An operator that missed a step may legitimately do less work,
   * as it does when the step is omitted.
   */
  #runWithoutStep(step: string): Promise<RecordedRun> {
    return this.#omitted.getOrInsertComputed(step, () =>
      this.#runner.run(() => ({ omitted: step, patienceMs: this.#runner.shortTimeoutMs }))
    )
  }

  /**
   * Returns the keys that group a run's anomalies. Sibling objects share a key. Keys are derived from the initial
   * reference, because they must not change as more values are masked.
   */
  #keysOf({ omitted }: OpenTrial, run: RecordedRun): string[] {
    const generalize = idGeneralizerFor(this.#learned.reference)
    return findAnomalies(this.#reference, run, omitted).flatMap(({ isNote, leads }) =>
      isNote ? [] : leads.map(({ id }) => generalize(id))
    )
  }
}

const lastStepOf = ({ steps }: RecordedRun): string => steps.at(-1)?.name ?? 'start'
