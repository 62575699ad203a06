// Records one run while it is in progress, and compares it with the reference. The result is the plain `RecordedRun`
// value that the oracles check.

import { checkInvariants } from '../../../tools/checkers/index.js'
import type { Violation } from '../../index.js'
import {
  lastStepMatchesReference,
  mergeSteps,
  type Plan,
  type RecordedRun,
  type RecordedStep,
  type Reference,
  type RunPhase,
  type Schedule,
  type TimelineMark
} from '../analysis/index.js'
import type { ClusterRecorder, RecorderPosition } from './cluster-recorder.js'
import type { SearchOptions, WorkloadStep } from './options-progress-and-result.js'
import { undoStepName } from './updates/update-plans.js'

export interface RunSpec {
  readonly plan?: Plan
  readonly omitted?: string
  readonly route?: CustomSteps
  /**
   * Unset while the reference is being learned. Each step then ends when the operator has been idle for `patienceMs`.
   */
  readonly reference?: Reference
  /** A run with a reference takes this from there. */
  readonly schedule?: Schedule | undefined
  readonly patienceMs: number
  readonly isPatient?: true
  readonly lastStep?: string
  /** The run ends before the first step for which this returns false. */
  mayBegin?(name: string, earlier: readonly RecordedStep[]): boolean
  /**
   * If set, the run ends at the first step that the operator acts on. After the user's last step, the run waits this
   * long for the operator to act.
   */
  readonly firstWriteMs?: number
  /** How long to wait for late writes after the last step seems to be over. */
  readonly lateWaitMs?: number
  /**
   * If set, the operator is restarted after the last step, and the run's log has only what it prints once it has
   * settled.
   */
  readonly lateLog?: { readonly limitMs: number; isComplete(run: RecordedRun): boolean }
}

/**
 * Steps that replace the user's steps. The runner does not append its usual steps that delete and recreate the objects.
 */
export interface CustomSteps {
  readonly steps: readonly WorkloadStep[]
  /**
   * The names of the steps that are not compared with the reference. Each ends when `isDone` returns true, or after
   * `patienceMs` of idle time.
   */
  readonly own?: readonly string[]
  isDone?(run: RecordedRun, quietMs: number): boolean
}

export const hasActed = ({ role, requests, commands }: RecordedStep): boolean =>
  role !== 'start' && (commands.length > 0 || requests.some(({ changed }) => changed))

export class RunRecord {
  /** The steps that have ended. */
  readonly steps: RecordedStep[] = []
  step: Pick<RecordedStep, 'name' | 'role'> = { name: 'start', role: 'start' }
  /** The current step is still being applied: it is waiting for the operator, or the API keeps failing it. */
  isApplying = false
  rejection: string | undefined
  lacksKind = false
  fired: RecordedRun['fired']
  deposed: RecordedRun['deposed']
  openPhase: {
    readonly from: RecorderPosition
    readonly startedMs: number
    isAtRest: boolean
    silenceMs: number
    overdueAtMs?: number
  }
  #spec: RunSpec
  readonly #options: SearchOptions
  readonly #recorder: ClusterRecorder
  readonly #exits: RecordedRun['exits']
  readonly #marks: TimelineMark[] = []
  readonly #violations = new Map<string, RecordedRun['broken'][number]>()
  #startedMs = performance.now()
  #closedPhase: RunRecord['openPhase']
  /** The calls that failed in the current step before it was reopened. */
  #earlierFailedCalls: NonNullable<RecordedStep['failedCalls']> = []

  constructor(spec: RunSpec, options: SearchOptions, recorder: ClusterRecorder, exits: RecordedRun['exits']) {
    this.#spec = spec
    this.#options = options
    this.#recorder = recorder
    this.#exits = exits
    this.openPhase = this.#newPhase()
    this.#closedPhase = this.openPhase
  }

  get schedule(): Schedule | undefined {
    return this.#spec.schedule ?? this.#spec.reference?.runs[0]?.schedule
  }

  /** Whether objects may come and go while the state stays as it is. */
  get hasRecurringObjects(): boolean {
    const isOverdue = [this.openPhase, ...(this.#spec.reference?.runs[0]?.steps ?? this.steps)].some(
      ({ overdueAtMs }) => overdueAtMs
    )
    return isOverdue || this.schedule !== undefined
  }

  get isLastUserStep(): boolean {
    return this.step.name === this.#options.steps.at(-1)?.name
  }

  get watched(): string[] {
    return this.#recorder.resources(({ verb }) => verb === 'watch')
  }

  /** The current step as the reference recorded it. */
  get referenceStep(): RecordedStep | undefined {
    return this.#spec.reference?.runs[0]?.steps.find(({ name }) => name === this.step.name)
  }

  get phase(): RunPhase {
    const { from, startedMs, ...outcome } = this.openPhase
    return { ...this.#recorder.since(from), ...outcome, ms: this.#recorder.nowMs - startedMs }
  }

  /** The steps that have ended, followed by the current one. */
  get stepsSoFar(): RecordedStep[] {
    const rejection =
      this.rejection ?? (this.isApplying && !this.openPhase.isAtRest ? 'the step did not end' : undefined)
    const listedAtAnyVersion = this.#recorder.resources(
      ({ verb, resourceVersion }) => verb === 'list' && resourceVersion === '0'
    )
    const { name, role } = this.step
    const step = { ...this.phase, name, role, isUnseen: false, watched: this.watched, listedAtAnyVersion }
    return [...this.steps, rejection === undefined ? step : { ...step, refusal: rejection, lacksKind: this.lacksKind }]
  }

  /** Begins the record of another plan. Only the first `stepCount` steps remain separate. */
  continueWith(spec: RunSpec, stepCount: number): void {
    const [last, ...undone] = this.steps.splice(stepCount - 1)
    this.step = last as RecordedStep
    this.steps.push(mergeSteps(last as RecordedStep, undone))
    this.fired = undefined
    this.mark('step', 'The previous plan has left no trace, and the next one begins')
    this.#spec = spec
    this.#startedMs = performance.now()
  }

  /** Reopens the step that ended last, so that what follows counts as part of it. */
  reopenStep(): void {
    this.#earlierFailedCalls = this.steps.pop()?.failedCalls ?? []
    this.openPhase = this.#closedPhase
  }

  mark(what: TimelineMark['what'], text: string, atMs = Date.now()): void {
    this.#marks.push({ atMs, what, text })
  }

  matchesReference(steps: readonly RecordedStep[]): boolean {
    return lastStepMatchesReference(this.#spec.reference as Reference, this.toRun(steps)) && this.unmet().length === 0
  }

  /**
   * An `eventually` invariant must hold after the user's last step, and after any other step after which it holds in
   * the reference.
   */
  unmet(): readonly Violation[] {
    const unmet = checkInvariants(this.#options.eventually ?? {}, this.#recorder.checker.snapshot)
    // An edit may rightly break an invariant that describes the sample. After it is undone, what held before it must
    // hold again.
    const keptBeforeEdit = this.step.name === undoStepName ? this.steps.at(-2)?.kept : undefined
    if (this.#spec.route?.own?.includes(this.step.name))
      return unmet.filter(({ guarantee }) => keptBeforeEdit?.includes(guarantee))
    if (this.isLastUserStep) return unmet
    const heldIn = ({ steps }: RecordedRun, guarantee: string): boolean =>
      steps[this.steps.length]?.kept?.includes(guarantee) === true
    return unmet.filter(({ guarantee }) => this.#spec.reference?.runs.every(run => heldIn(run, guarantee)))
  }

  recordViolations(unmet: readonly Violation[], step = this.step.name): void {
    for (const violation of [...this.#recorder.checker.violations, ...unmet])
      this.#violations.getOrInsert(violation.guarantee, { ...violation, step })
  }

  endStep(
    isUnseen: boolean,
    unwatched: readonly string[] = [],
    newFailedCalls: RecordedStep['failedCalls'] = []
  ): void {
    const invariants = Object.entries(this.#options.eventually ?? {})
    const kept = invariants
      .filter(([, invariant]) => !invariant(this.#recorder.checker.snapshot))
      .map(([guarantee]) => guarantee)
    const reads = this.#spec.plan === undefined ? this.#recorder.readsSince(this.openPhase.from) : []
    const failedCalls = [...this.#earlierFailedCalls, ...newFailedCalls]
    this.push({ ...(this.stepsSoFar.at(-1) as RecordedStep), isUnseen, kept, unwatched, reads, failedCalls })
  }

  push(step: RecordedStep): void {
    this.steps.push(step)
    this.#earlierFailedCalls = []
    this.#closedPhase = this.openPhase
    this.openPhase = this.#newPhase()
  }

  toRun(steps: readonly RecordedStep[] = this.steps): RecordedRun {
    const { plan, omitted, patienceMs, isPatient } = this.#spec
    const { fired, deposed, schedule } = this
    return {
      ...(plan && { plan }),
      ...(omitted !== undefined && { omitted }),
      ...(isPatient && { isPatient }),
      ...(schedule && { schedule }),
      ...(this.#options.program?.isolate !== true && { hasUnseenCalls: true }),
      ...(fired && { fired }),
      ...(deposed && { deposed }),
      steps,
      exits: this.#exits,
      broken: [...this.#violations.values()],
      patienceMs,
      log: '',
      secrets: [...this.#recorder.secrets, ...(this.#options.secrets ?? [])],
      programObjects: this.#recorder.programObjects,
      history: this.#recorder.history,
      marks: this.#marks.toSorted((a, b) => a.atMs - b.atMs),
      ms: performance.now() - this.#startedMs
    }
  }

  #newPhase(): RunRecord['openPhase'] {
    return { from: this.#recorder.position, startedMs: this.#recorder.nowMs, isAtRest: true, silenceMs: 0 }
  }
}
