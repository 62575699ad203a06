// Confirms anomalies, which are suspected bugs. For each cause, one plan is repeated with the full timeout, and once
// more without its fault as a control. Other plans with the same cause wait for that result, and are repeated only if
// the anomaly did not recur.

import {
  type Alarm,
  alarmsOf,
  type Difference,
  type Finding,
  fold,
  generalOf,
  learn,
  type Reference,
  type Run,
  type Trial
} from '../analysis/index.js'
import type { Learned } from './learning.js'
import type { RunSpec } from './run-record.js'

export interface TrialRunner {
  /** Queues a run ahead of all plans that have not started. */
  run(spec: () => Omit<RunSpec, 'reference'>): Promise<Run>
  patienceFor(run: Run): number
  /** How long an idle operator gets to recover in the first run of a plan. */
  readonly shortPatienceMs: number
  /** Reports that a plan that seemed to fail recovered after this much idle time. */
  healed(run: Run, silenceMs: number): void
}

interface OpenTrial {
  readonly first: Run
  readonly replays: Run[]
  omitted?: Run
}

const replaysMax = 2

export class Trials {
  readonly #runner: TrialRunner
  readonly #ignore: readonly string[]
  readonly #learned: Learned
  readonly #trials: OpenTrial[] = []
  readonly #controls: Run[] = []
  /** Maps each anomaly key to the confirmation of the first trial that showed the anomaly. */
  readonly #leads = new Map<string, Promise<unknown>>()
  readonly #confirmed = new Set<string>()
  readonly #omitted = new Map<string, Promise<Run>>()
  /**
   * The runs without a fault that waited in full, showed no anomaly, and can still serve as the control of a trial.
   * Each is identified by the name of its last step.
   */
  readonly #spareControls = new Set<string>()
  readonly #mistakes = new Map<string, readonly Difference[]>()
  #reference: Reference
  #confirming = 0

  constructor(learned: Learned, ignore: readonly string[], runner: TrialRunner) {
    this.#learned = learned
    this.#reference = learned.reference
    this.#ignore = ignore
    this.#runner = runner
  }

  /** The current reference. Each further run without a fault can reveal more random values, which the reference then masks. */
  get reference(): Reference {
    return this.#reference
  }

  get alarms(): number {
    return this.#trials.length
  }

  get confirming(): number {
    return this.#confirming
  }

  get findings(): Finding[] {
    const trials = this.#trials.map(({ first, replays, omitted }): Trial => {
      const controls = this.#controls.filter(control => control !== first)
      return { first, replays, controls: omitted === undefined ? controls : [...controls, omitted] }
    })
    return fold(this.#reference, trials)
  }

  addControl(run: Run): void {
    this.#controls.push(run)
    const { reference = this.#reference } = learn([...this.#learned.runs, ...this.#controls], { ignore: this.#ignore })
    this.#reference = { ...reference, mistakes: this.#mistakes }
  }

  /**
   * Adds a control run that waited for late writes. If it showed no anomaly, one trial can reuse it instead of running
   * its own control.
   */
  addPatientControl(run: Run): void {
    if (alarmsOf(this.#reference, run).length === 0) this.#spareControls.add(lastStepOf(run))
    this.addControl(run)
  }

  /**
   * Records where the reference itself is wrong after a step, so that a run with the correct state there is not
   * reported as an anomaly.
   */
  setMistakes(step: string, differences: readonly Difference[]): void {
    this.#mistakes.set(step, differences)
    this.#reference = { ...this.#reference, mistakes: this.#mistakes }
  }

  /** Confirms the run's anomalies, and resolves to whether it had any. */
  async judge(first: Run): Promise<boolean> {
    if (alarmsOf(this.#reference, first).length === 0) return false
    const trial: OpenTrial = { first, replays: [] }
    this.#trials.push(trial)
    if (first.fired !== undefined && first.plan?.skips) trial.omitted = await this.#without(first.plan.step)
    const leads = this.#keysOf(trial, first).map(key => this.#leads.get(key))
    if (leads.includes(undefined)) {
      const leading = Promise.all([this.#replay(trial), this.#control(first)])
      for (const key of this.#keysOf(trial, first)) if (!this.#leads.has(key)) this.#leads.set(key, Promise.allSettled([leading]))
      await leading
    } else {
      await Promise.all(leads)
      await this.#replay(trial)
    }
    return true
  }

  async #replay(trial: OpenTrial): Promise<void> {
    const { first } = trial
    const isOpen = (): boolean => this.#keysOf(trial, first).some(key => !this.#confirmed.has(key))
    // An anomaly that occurred before the fault fired is unrelated to the plan.
    const spec = first.fired === undefined ? { lastStep: lastStepOf(first) } : first.plan && { plan: first.plan }
    this.#confirming++
    try {
      for (let count = 0; count < replaysMax && isOpen(); count++) {
        const replay = await this.#runner.run(() => ({ ...spec, patienceMs: this.#runner.patienceFor(first), isPatient: true }))
        if (first.fired === undefined) this.addControl(replay)
        else trial.replays.push(replay)
        const keys = this.#keysOf(trial, replay)
        for (const key of keys) this.#confirmed.add(key)
        const silenceMs = Math.max(...replay.steps.map(step => step.silenceMs))
        if (keys.length === 0 && silenceMs > first.patienceMs) return this.#runner.healed(first, silenceMs)
      }
    } finally {
      this.#confirming--
    }
  }

  async #control(first: Run): Promise<void> {
    if (first.fired === undefined || this.#spareControls.delete(lastStepOf(first))) return
    this.addControl(
      await this.#runner.run(() => ({ lastStep: lastStepOf(first), patienceMs: this.#runner.patienceFor(first), isPatient: true }))
    )
  }

  /**
   * Runs the workload without one step, for comparison. An operator that missed a step may legitimately do less work,
   * as it does when the step is omitted.
   */
  #without(step: string): Promise<Run> {
    const run = this.#omitted.get(step) ?? this.#runner.run(() => ({ omitted: step, patienceMs: this.#runner.shortPatienceMs }))
    this.#omitted.set(step, run)
    return run
  }

  /**
   * Returns the keys that group a run's anomalies. Sibling objects share a key. Keys are derived from the initial
   * reference, because they must not change as more values are masked.
   */
  #keysOf({ omitted }: OpenTrial, run: Run): string[] {
    const general = generalOf(this.#learned.reference)
    return alarmsOf(this.#reference, run, omitted).flatMap(({ isNote, key }: Alarm) => (isNote ? [] : [general(key)]))
  }
}

const lastStepOf = ({ steps }: Run): string => steps.at(-1)?.name ?? 'start'
