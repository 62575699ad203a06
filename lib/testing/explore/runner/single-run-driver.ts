// Drives one run on one cluster, step by step. The faults in inject-planned-faults.ts call these methods to control
// their step.

import { isDeepStrictEqual } from 'node:util'
import { fetchOpenRequests, type Program, type RuleHandle, type RunningCluster, UnknownKindError } from '../../index.js'
import { qualifiedResourceOf, type RecordedRun, type RecordedStep, stateFingerprint } from '../analysis/index.js'
import type { ClusterRecorder } from './cluster-recorder.js'
import { type RunState, waitUntilQuiet } from './idle-detection.js'
import { isInternalFailure } from './internal-failures.js'
import { OperatorSupervisor } from './operator-supervisor.js'
import type { SearchOptions } from './options-progress-and-result.js'
import { hasActed, RunRecord, type RunSpec } from './run-recorder.js'
import { RunClock } from './skip-idle-time.js'
import {
  startMsMin,
  waitAfterRestart,
  waitForLateWrites,
  waitForNextSecond,
  waitForSchedule,
  waitForStepEnd,
  waitUntilIdle
} from './step-wait-durations.js'
import { applyStepWithRetries, closingSteps, type RunStep, userSteps } from './workload-and-cleanup-steps.js'

export interface RunEnvironment {
  readonly cluster: RunningCluster
  readonly operator: Program
  readonly options: SearchOptions
  /** Returns a second operator process, not yet started. */
  standby(): Promise<Program>
  /** Returns the operator's old version, not yet started. */
  oldVersion(): Promise<Program>
}

/** All resources except those that change no matter what the operator does. */
export const foregroundResources = '-leases,-events'
const responseDelayMs = 20
/** An error that the operator logs this soon after it has settled may still belong to its start. */
const startupErrorsMs = 1_000
const logCharactersMax = 256 << 10

export class StepRunner implements RunState {
  readonly cluster: RunningCluster
  readonly recorder: ClusterRecorder
  readonly signal: AbortSignal
  readonly environment: RunEnvironment
  spec: RunSpec
  readonly operator: OperatorSupervisor
  readonly record: RunRecord
  readonly clock: RunClock
  /** The store's revision before each step. */
  readonly revisions = new Map<string, number>()
  /** The API fault rules of the current plan. */
  readonly rules: RuleHandle[] = []
  lateWrites = 0
  readonly #script: RunStep[]
  #trigger: { readonly rule: Pick<RuleHandle, 'hits'>; action(): unknown } | undefined
  #responseDelayRule: RuleHandle | undefined
  #hasWrongState = false
  #hasHitTarget = false
  /** Set if the current plan begins after a step that an earlier plan has already run. */
  #isStepReopened = false
  /**
   * The error if a step failed because of kabuki itself. The run then gives no information about the operator or the
   * step.
   */
  #failure: unknown

  constructor(environment: RunEnvironment, recorder: ClusterRecorder, spec: RunSpec, signal: AbortSignal) {
    this.environment = environment
    this.cluster = environment.cluster
    this.recorder = recorder
    this.signal = signal
    this.spec = spec
    const [watched = [], ...others] = spec.reference?.runs.map(({ steps }) => steps[0]?.watched ?? []) ?? []
    const alwaysWatched = watched.filter(resource => others.every(other => other.includes(resource)))
    this.operator = new OperatorSupervisor(environment.operator, recorder, alwaysWatched, (what, text) =>
      this.record.mark(what, text)
    )
    this.record = new RunRecord(spec, environment.options, recorder, this.operator.exits)
    this.clock = new RunClock(this.cluster, recorder, this.operator)
    this.#script = [
      { name: 'start', role: 'start', apply: () => this.operator.start() },
      ...userSteps((spec.route ?? environment.options).steps)
    ]
  }

  /**
   * The name of the next step. It is undefined if no step is left, the run has reached the end that its spec asks for,
   * or the last step ended in a wrong state.
   */
  get next(): string | undefined {
    const { steps, step } = this.record
    if (this.#hasWrongState || (steps.length > 0 && step.name === this.spec.lastStep)) return undefined
    if (this.spec.firstWriteMs !== undefined && steps.some(hasActed)) return undefined
    if (steps.length === this.#script.length && step.role === 'user' && this.spec.route === undefined) {
      const hasRest = this.spec.reference?.runs[0]?.steps.some(({ name }) => name === 'delete-rest')
      this.#script.push(...closingSteps(this.environment.options.steps, this.recorder, hasRest))
    }
    const name = this.#script[steps.length]?.name
    return name === undefined || this.spec.mayBegin?.(name, steps) === false ? undefined : name
  }

  /** The result is a copy, because another plan may continue this run. */
  get run(): RecordedRun {
    const run = this.record.toRun([...this.record.steps])
    const log = this.operator.log.slice(-logCharactersMax)
    const copies = { exits: [...run.exits], startupExits: [...this.operator.startupExits], history: [...run.history] }
    return {
      ...run,
      ...copies,
      hasHitTarget: this.#hasHitTarget,
      ...(this.clock.isFollowed && { followsClock: true }),
      log
    }
  }

  /**
   * Switches to another plan. If it has its own steps, they replace the steps that differ, which must have left no
   * trace.
   */
  async continueWith(spec: RunSpec): Promise<void> {
    await this.endFault()
    const steps = spec.route?.steps ?? []
    const shared = steps.findIndex((step, at) => !isDeepStrictEqual(step, this.spec.route?.steps[at]))
    if (shared >= 0) this.#script.splice(1, Number.POSITIVE_INFINITY, ...userSteps(steps))
    this.record.continueWith(spec, shared < 0 ? this.record.steps.length : 1 + shared)
    this.#isStepReopened = spec.plan?.step === this.record.step.name
    if (this.#isStepReopened) this.record.reopenStep()
    this.#hasHitTarget = false
    this.spec = spec
  }

  /** Heals the plan's rules, oldest first, so that none of them can fire later. */
  async endFault(): Promise<void> {
    this.#trigger = undefined
    for (const rule of this.rules.splice(0)) await rule.heal()
  }

  /** Starts to apply the next step, without waiting for it. */
  async startStep(): Promise<void> {
    const { record } = this
    const name = this.next as string
    const step = this.#script[record.steps.length] as RunStep
    // Operators compare timestamps, which have whole seconds. In the reference, no two steps fall into the same second.
    if (step.role === 'user' && record.step.role === 'user') await waitForNextSecond(this)
    if (step.role === 'user' || step.role === 'again') await waitForSchedule(this)
    record.step = step
    record.rejection = undefined
    this.revisions.set(name, this.recorder.revision)
    record.mark('step', `Step ${name} begins`)
    if (name === this.spec.omitted) return
    if (step.role === 'start') return void (await step.apply(this.cluster))
    record.isApplying = true
    // While a plan keeps the operator down, its webhooks are down too.
    const isKeptDown = (): boolean => this.operator.leader.pid === undefined && this.operator.exits.length === 0
    void applyStepWithRetries(
      step,
      this.cluster,
      { forMs: Math.max(startMsMin, this.spec.patienceMs), isKeptDown },
      this.signal
    )
      .catch(error => {
        if (isInternalFailure(error)) this.#failure = error
        record.lacksKind = error instanceof UnknownKindError
        record.rejection = error instanceof Error ? error.message : String(error)
      })
      .finally(() => {
        record.isApplying = false
      })
  }

  async runStep(): Promise<boolean> {
    await this.startStep()
    return this.finishStep()
  }

  /** Runs the plan's step without closing it, and resolves to whether it ended as expected. */
  async settleStep(): Promise<boolean> {
    if (this.#isStepReopened) return true
    await this.startStep()
    return waitForStepEnd(this)
  }

  /** Waits for the step to end, and closes it. */
  async finishStep(): Promise<boolean> {
    const { omitted, lastStep, lateWaitMs, lateLog } = this.spec
    const { name } = this.record.step
    if (name === omitted) return this.skipStep()
    const isAsExpected = await waitForStepEnd(this)
    if (isAsExpected && name === lastStep && lateWaitMs !== undefined)
      this.lateWrites = await waitForLateWrites(this, lateWaitMs)
    if (lateLog !== undefined && (name === lastStep || !isAsExpected)) await this.#recordLateLog(lateLog)
    return this.closeStep(isAsExpected)
  }

  /** A new process reconciles everything, and has forgotten its back-off. So an error that lasts soon shows again. */
  async #recordLateLog({ limitMs, isComplete }: NonNullable<RunSpec['lateLog']>): Promise<void> {
    await this.operator.kill()
    await this.operator.start()
    await waitUntilIdle(this, startupErrorsMs)
    this.operator.clearLog()
    const shouldAbort = (): boolean => isComplete({ ...this.run, steps: this.record.stepsSoFar })
    await waitUntilQuiet(this, { isOver: () => false, limitMs, shouldAbort })
  }

  /**
   * Closes the current step. A wrong state ends the run. If the cluster has settled and the user's steps are being
   * compared with a reference, the operator is first restarted to see whether that fixes the state.
   */
  async closeStep(isAsExpected: boolean): Promise<boolean> {
    if (this.#failure !== undefined) throw this.#failure
    const { record } = this
    await this.clock.check() // A run in which every step passes at once has not needed the clock.
    record.mark('judged', `Step ${record.step.name} ends ${isAsExpected ? 'as expected' : 'in a wrong state'}`)
    // It does not matter that a step gave up waiting for a slow operator if the final state is right.
    if (isAsExpected) record.rejection = undefined
    record.recordViolations(record.unmet())
    record.endStep(false, isAsExpected ? [] : await this.#unwatched(), await this.operator.takeFailedCalls())
    this.#hasWrongState = !isAsExpected
    if (
      !isAsExpected &&
      this.spec.reference !== undefined &&
      (this.spec.route ?? this.spec.lateLog) === undefined &&
      record.steps.at(-1)?.isAtRest
    )
      await this.restart()
    return isAsExpected
  }

  /** Closes a step that the operator has not seen. */
  skipStep(): boolean {
    this.record.recordViolations([])
    this.record.endStep(true)
    return true
  }

  /** Restarts the operator after the most recent step, and records what follows. */
  async restart(): Promise<void> {
    const { record } = this
    const last = record.steps.pop() as RecordedStep
    const restarted = (): RecordedStep => ({ ...last, restart: record.phase })
    await this.operator.kill()
    await this.operator.start()
    const isAsExpected = this.recorder.memoize(() => record.matchesReference([...record.steps, restarted()]))
    await waitAfterRestart(this, this.#hasWrongState, isAsExpected)
    this.#hasWrongState ||= !isAsExpected()
    record.recordViolations([])
    record.push({
      ...restarted(),
      failedCalls: [...(last.failedCalls ?? []), ...(await this.operator.takeFailedCalls())]
    })
  }

  /**
   * Delays the response to each of the operator's writes, so that its watches see the write first. Otherwise its cache
   * is stale at random: runs without a fault disagree, and a stale-cache bug shows in every plan instead of only those
   * that delay a watch. The oldest matching rule takes a request, so call this again after a plan has added its own
   * rule.
   */
  async delayWriteResponses(): Promise<void> {
    const before = this.#responseDelayRule
    const { group } = this.environment.operator
    this.#responseDelayRule = await this.cluster.chaos.api({
      group,
      resource: foregroundResources,
      changes: true,
      hold: 'after',
      delayMs: responseDelayMs
    })
    await before?.heal()
  }

  /** Calls `action` once, when the rule has fired. */
  onRuleFired(rule: Pick<RuleHandle, 'hits'>, action: () => unknown): void {
    this.#trigger = { rule, action }
  }

  recordFired(revision = this.recorder.revision, atMs = Date.now()): void {
    const { step = '', text = '' } = this.spec.plan ?? {}
    this.record.fired = { step, revision }
    this.record.mark('fault', `Fault: ${text}`, atMs)
  }

  recordMissed(missed: 'event' | 'write'): void {
    this.record.fired &&= { ...this.record.fired, missed }
  }

  async runPendingAction(): Promise<boolean> {
    if (this.#failure !== undefined) throw this.#failure
    const { steps, step } = this.record
    // Between two steps, the active fault belongs to the next one.
    const name = (steps.at(-1)?.name === step.name && this.next) || step.name
    if (await this.operator.handleExits(name, this.spec.reference !== undefined)) return true
    const trigger = this.#trigger
    if (trigger === undefined || (await trigger.rule.hits()) === 0) return false
    this.#trigger = undefined
    this.#hasHitTarget = true
    await trigger.action()
    return true
  }

  stateText(): string {
    return stateFingerprint(this.record.toRun(this.record.stepsSoFar), {
      reference: this.spec.reference,
      ignore: this.environment.options.ignore
    })
  }

  async #unwatched(): Promise<string[]> {
    const open = await fetchOpenRequests(this.cluster, { group: this.environment.operator.group })
    return this.record.watched.filter(
      resource => !open.some(request => request.verb === 'watch' && qualifiedResourceOf(request) === resource)
    )
  }
}
