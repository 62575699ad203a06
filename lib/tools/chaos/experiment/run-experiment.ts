// Runs one experiment against one cluster, from applying its manifests to the report. A failed step skips the remaining
// steps, but a failed `always` condition does not.
//
// However the run ends, it first ends the faults, commands and controllers that it started.

import type { FaultRecord } from '../../../faults/index.js'
import { timingWarnings } from '../../../kubernetes/health/index.js'
import { formatDuration } from '../../../runtime/std/index.js'
import { objectName } from '../diagnosis/index.js'
import { describeWithheld, isWithheld } from '../gaps/index.js'
import { couldBeWorse, type ProbeReport, plainClock, type RunClock, skipsOf, toClusterMs } from '../probe/index.js'
import { ExperimentApiClient } from './api-client.js'
import { type ExperimentHost, ExperimentRunError, runConcurrently, sleep, type Task } from './cluster-interface.js'
import { ConditionObserver } from './condition-observer.js'
import { DiagnosisRecorder } from './diagnosis-recorder.js'
import type { ConditionResult } from './expected-condition.js'
import {
  type ActionStep,
  type Experiment,
  type ExperimentElement,
  ExperimentError,
  type ExperimentStep,
  flattenSteps,
  formatProblemAt,
  type GroupStep,
  type Manifest,
  withinMsDefault,
  withNestedSteps
} from './experiment.js'
import { GapCheck } from './gap-check.js'
import { HealthCheck } from './health-check.js'
import { LossRecorder } from './loss-recorder.js'
import { Measurer } from './measurer.js'
import { MissTracker } from './miss-tracker.js'
import { withErrorAsResult } from './omitted-steps.js'
import { OwnControllers } from './own-controllers.js'
import { withPodLimit } from './pod-limit.js'
import { type ExperimentContext, prepare } from './preparation.js'
import { resolvePrivateText } from './private-text.js'
import { ExperimentProber, probeObject } from './prober.js'
import { repeatForNodes, withRepetition } from './repeated-steps.js'
import {
  checkProbeBounds,
  type ExperimentCheck,
  type ExperimentReport,
  isFailedRecovery,
  type Repetition,
  untimed
} from './report.js'
import { claimObjects, deleteObjects } from './reuse-dashboard-cluster.js'
import { type RunHistory, readRunHistory } from './run-history.js'
import { type SeriesMark, SeriesRecorder } from './series/series-recorder.js'
import { SpellingCheck } from './spelling/spelling-check.js'
import { StepExecutor } from './step-executor.js'
import { doubtsAboutBounds } from './undecided-bounds.js'
import { doubtsAboutCheck, doubtsAboutOthers } from './undecided-checks.js'
import { decideVerdict } from './verdict.js'
import { WorkloadRunner } from './workload/workload-runner.js'

/** How often a host resumes a run. */
export const tickMs = 10

const catchUpTimeoutMs = 30_000
/**
 * The minimum time between the last action and the final conditions. Right after a fault or a change, an object's stale
 * status still says that it is healthy, so the conditions would pass too early.
 */
const statusLagMs = 2_000
const recoveryCheck: ExperimentElement = { path: '', name: 'the workloads that were healthy are healthy again' }
const diagnosisCheck: ExperimentElement = { path: 'diagnose', name: 'the manifests avoid every outage that they can' }
const lossesCheck: ExperimentElement = { path: 'losses', name: 'every workload keeps a Ready pod, and gets all back' }

const simulatorCommandMessage =
  'no outside program can reach the simulator: remove --sim, or use the steps apply, patch, delete and drain'

/** Throws an ExperimentError if the experiment has a command. */
export function rejectCommands(experiment: Experiment, reason = simulatorCommandMessage): void {
  const step = flattenSteps(experiment.steps).find(({ verb }) => verb === 'run')
  if (step !== undefined) throw new ExperimentError(formatProblemAt(experiment, `${step.path}.run`, reason))
}

/** Throws an ExperimentError if the experiment has a workload. */
export function rejectWorkload(experiment: Experiment, reason: string): void {
  if (experiment.workload !== undefined)
    throw new ExperimentError(formatProblemAt(experiment, experiment.workload.path, reason))
}

/** Ends the run without a verdict if the task fails. */
function* requireSuccess(task: Task<ConditionResult>): Task<boolean> {
  const { holds, text } = yield* task
  if (!holds) throw new ExperimentRunError(text)
  return true
}

export class ExperimentRun {
  /** This is set once `tick` has returned false. */
  report: ExperimentReport | undefined
  /** A repeated step counts once for each node. */
  startedStepCount = 0
  readonly #experiment: Experiment
  readonly #context: ExperimentContext
  readonly #checks: Map<ExperimentElement, ExperimentCheck>
  readonly #recorder: DiagnosisRecorder | undefined
  readonly #measurer: Measurer
  readonly #misses: MissTracker
  readonly #gaps: GapCheck
  readonly #losses: LossRecorder | undefined
  readonly #series: SeriesRecorder
  readonly #task: Task<void>
  #activity = 'preparing'
  #startedMs: number | undefined
  #faults: readonly FaultRecord[] | undefined
  /** The objects to delete at the end, if the experiment runs in a shared cluster. */
  #claimed: readonly Manifest[] = []
  readonly #health: HealthCheck
  readonly #installWarnings: string[] = []
  #stepsEndedMs: number | undefined
  #history: RunHistory | undefined
  #hasOmittedStep = false
  #isFinished = false
  #isInterrupted = false

  constructor(experiment: Experiment, host: ExperimentHost, seed: number) {
    const client = new ExperimentApiClient(host)
    const observer = new ConditionObserver(host, client)
    const probers = experiment.probes.map(probe => new ExperimentProber(host, probe, experiment))
    const workload = experiment.workload && new WorkloadRunner(host, client, experiment.workload)
    const spelling = new SpellingCheck(host, client, experiment)
    client.onRead = (holder, items) => spelling.observe(holder, items)
    this.#context = {
      host,
      objects: client,
      observer,
      executor: new StepExecutor(host, client, observer, workload, probers, seed),
      controllers: new OwnControllers(host, client, experiment),
      spelling,
      probers,
      workload
    }
    this.#recorder = experiment.diagnose ? new DiagnosisRecorder(this.#context) : undefined
    this.#measurer = new Measurer(host, client, observer, probers, withNestedSteps(experiment.steps))
    this.#misses = new MissTracker(host, client, experiment)
    this.#series = new SeriesRecorder(this.#context, experiment.series)
    this.#experiment = experiment
    this.#gaps = new GapCheck(experiment, this.#context.executor)
    this.#losses = experiment.reportsLosses === true ? new LossRecorder(host, this.#context.executor) : undefined
    this.#health = new HealthCheck(host, client)
    this.#health.findUnknown = () => {
      const withheld = this.#gaps.findWithheld()
      return workload => isWithheld(objectName(workload), withheld)
    }
    const { steps, always, eventually, lineOf } = experiment
    const skipped = (
      group: ExperimentCheck['group'],
      all: readonly ExperimentElement[]
    ): [ExperimentElement, ExperimentCheck][] =>
      all.map(element => [
        element,
        { group, name: element.name, line: lineOf(element.path), result: 'skipped', ...untimed, detail: '' }
      ])
    this.#checks = new Map([
      ...skipped('step', flattenSteps(steps)),
      ...skipped('always', always),
      ...skipped('eventually', [...eventually, recoveryCheck]),
      ...skipped('diagnosis', experiment.diagnose ? [diagnosisCheck] : []),
      ...skipped('losses', this.#losses ? [lossesCheck] : []),
      ...skipped('workload', experiment.workload ? [experiment.workload] : [])
    ])
    this.#task = this.#run(seed)
  }

  /** The current activity, for the progress line. */
  get activity(): string {
    const { progress } = this.#context.executor.clockSteps
    return progress === undefined ? this.#activity : `${this.#activity}: ${progress}`
  }

  /** The current state of the checks, excluding those for probe bounds, and a recovery that has nothing to check. */
  get checks(): readonly ExperimentCheck[] {
    const recovery = this.#checks.get(recoveryCheck)
    const clock = this.#clock()
    return resolvePrivateText(this.#context.host, [...this.#checks.values()])
      .filter(check => check !== recovery || check.result === 'failed' || this.#health.count > 0)
      .map(check => {
        const clusterAtMs = toClusterMs(clock, check.atMs)
        return { ...check, clusterAtMs, clusterTookMs: toClusterMs(clock, check.atMs + check.tookMs) - clusterAtMs }
      })
  }

  /** The time of the first step on the host's clock. */
  get startedMs(): number | undefined {
    return this.#startedMs
  }

  /** The host's time since the first step. */
  get elapsedMs(): number {
    return this.#startedMs === undefined ? 0 : Math.round(this.#context.host.nowMs() - this.#startedMs)
  }

  /** Advances the run until it has to wait. Returns false once the run has finished. */
  tick(): boolean {
    return this.#task.next().done !== true
  }

  /** Makes the run heal its faults and end without a verdict. The host must keep calling `tick` until then. */
  interrupt(): void {
    this.#isInterrupted = true
  }

  #clock(): RunClock {
    return this.#startedMs === undefined ? plainClock : this.#context.executor.clockSteps.clockSince(this.#startedMs)
  }

  *#run(seed: number): Task<void> {
    const errors = [
      ...(yield* this.#collectErrors(withPodLimit(this.#context.host, this.#execute()))),
      ...(yield* this.#collectErrors(this.#readHistory())),
      ...(yield* this.#collectErrors(this.#cleanUp(), false))
    ]
    const { controllers } = this.#context
    const { failures: controllerFailures, crashes } = yield* controllers.review()
    errors.unshift(...crashes)
    errors.push(...(yield* this.#collectErrors(controllers.remove(), false)))
    const { file, question, answer, sharedClusterNote } = this.#experiment
    const { host, executor, probers } = this.#context
    if (executor.interference !== undefined) errors.push(executor.interference)
    const clock = this.#clock()
    const notes = sharedClusterNote === undefined || this.#startedMs === undefined ? [] : [sharedClusterNote]
    const probes =
      this.#startedMs === undefined
        ? []
        : probers.map(({ probe, stats }) => ({ name: probe.name, ...stats.report(clock) }))
    const { bounds, doubts } = this.#checkBounds(errors.length > 0 ? [] : probes)
    const steps = flattenSteps(this.#experiment.steps)
    const warnings = [
      ...timingWarnings(host.timing),
      ...this.#installWarnings,
      ...controllers.warnings,
      ...controllerFailures,
      ...executor.warnings,
      ...this.#series.warnings,
      ...executor.clockSteps.warnings({
        hasProbes: probers.length > 0,
        hasWorkload: this.#context.workload !== undefined
      }),
      ...(this.#startedMs === undefined ? [] : probers.flatMap(prober => prober.warnings(steps, clock)))
    ]
    const { workload, timeline } = this.#checkWorkload()
    doubts.push(...this.#withholdUndecided(), ...this.#describeUnfiredRules())
    const withheld = this.#startedMs === undefined ? [] : this.#gaps.withheld
    notes.push(...withheld.map(each => describeWithheld(each)).filter(text => !doubts.includes(text)))
    const checks = [...this.checks, ...bounds]
    warnings.push(...(workload?.warnings.map(warning => `workload: ${warning}`) ?? []))
    if (workload?.result === 'unknown') doubts.push(formatProblemAt(this.#experiment, 'workload', workload.summary))
    const { floods } = executor
    for (const { path, report } of floods.filter(({ report }) => report.isInvalid === true))
      errors.push(formatProblemAt(this.#experiment, path, `no request of this flood succeeded: ${report.lastError}`))
    const verdict = decideVerdict(this.#experiment, { checks, errors, doubts })
    const tookMs = this.elapsedMs
    const measures = this.#measurer.results(this.#startedMs ?? 0, clock)
    this.report = resolvePrivateText(this.#context.host, {
      ...verdict,
      file,
      question,
      answer,
      host: host.name,
      seed,
      tookMs,
      clusterTookMs: toClusterMs(clock, tookMs),
      clock,
      checks,
      probes,
      ...(floods.length > 0 && { floods: floods.map(({ report }) => report) }),
      ...(measures.length > 0 && { measures }),
      ...(this.#experiment.series.length > 0 && { series: this.#series.results, marks: this.#marks() }),
      ...(workload && { workload }),
      ...(this.#recorder?.diagnosis && { diagnosis: this.#recorder.diagnosis }),
      ...(this.#losses?.losses && { losses: this.#losses.losses }),
      ...(withheld.length > 0 && { withheld }),
      ...(timeline && this.#experiment.recordsTimeline === true && { timeline }),
      ...(this.#history && { history: this.#history }),
      ...(crashes.length > 0 && { hasCrashed: true }),
      notes: [...verdict.notes, ...notes],
      warnings
    })
  }

  /** Marks the checks that have no verdict, and returns the reasons. */
  #withholdUndecided(): string[] {
    const experiment = this.#experiment
    const { objects, spelling } = this.#context
    if (this.#startedMs === undefined) return []
    const hasSkippedTime = skipsOf(this.#clock()).length > 0
    const unknownMeasures = this.#measurer.unknown
    const evidence = {
      experiment,
      objects,
      spelling,
      misses: this.#misses,
      gaps: this.#gaps,
      unknownMeasures,
      hasSkippedTime,
      startedMs: this.#startedMs
    }
    const doubts: string[] = []
    for (const [element, check] of this.#checks) {
      const isIdle = element === recoveryCheck && this.#health.count === 0
      const own = isIdle ? [] : doubtsAboutCheck(element, check, evidence)
      if (own.length > 0) this.#checks.set(element, { ...check, result: 'skipped', excuse: 'undecided' })
      doubts.push(...own)
      const mistake = own.length === 0 && check.result === 'failed' ? spelling.findMistake(element) : undefined
      if (mistake !== undefined) doubts.push(formatProblemAt(experiment, element.path, mistake.text))
    }
    return [...doubts, ...doubtsAboutOthers(evidence)]
  }

  #marks(): SeriesMark[] {
    if (this.#startedMs === undefined) return []
    const clockSteps = flattenSteps(this.#experiment.steps).flatMap(step => {
      const check = this.#checkOf(step)
      if (step.verb !== 'clock' || check.result !== 'passed') return []
      return (check.repetitions ?? [check]).map(({ atMs, tookMs }) => ({ step, atMs, untilMs: atMs + tookMs }))
    })
    // A study matches the marks of its runs by their paths, so the repetitions of a step are numbered.
    const counts = new Map<string, number>()
    return [...this.#context.executor.periods(this.#startedMs), ...clockSteps].map(({ step, atMs, untilMs }) => {
      const count = (counts.get(step.path) ?? 0) + 1
      counts.set(step.path, count)
      return {
        path: count === 1 ? step.path : `${step.path}#${count}`,
        name: step.name,
        atMs: Math.round(atMs),
        untilMs: Math.round(untilMs),
        isFault: step.verb === 'fault'
      }
    })
  }

  /** A probe's bounds are skipped if it has no report. So is each bound that has no verdict. */
  #checkBounds(reports: readonly ProbeReport[]): { readonly bounds: ExperimentCheck[]; readonly doubts: string[] } {
    const { host } = this.#context
    const areCallsFree = host.name === 'simulator' && host.timing === 'quick'
    const bounds: ExperimentCheck[] = []
    const doubts: string[] = []
    for (const [index, probe] of this.#experiment.probes.entries()) {
      const report = reports[index]
      const misses = this.#misses.findDoubts({ of: 'calls', call: probe.call })
      const doubted = report && { ...report, doubts: [...report.doubts, ...misses.map(couldBeWorse)] }
      const reasons = doubted === undefined ? [] : doubtsAboutBounds(probe, doubted, areCallsFree)
      const checks = checkProbeBounds(probe, this.#experiment.lineOf(probe.path), report)
      const gaps =
        report === undefined || checks.length === 0 ? [] : this.#gaps.findDoubts({ of: 'calls', call: probe.call })
      doubts.push(...gaps)
      for (const [position, check] of checks.entries())
        bounds.push(
          (reasons[position] ?? []).length + gaps.length > 0 ? { ...check, result: 'skipped', detail: '' } : check
        )
      for (const reason of reasons.flat())
        doubts.push(misses.includes(reason) ? reason : formatProblemAt(this.#experiment, probe.path, reason))
    }
    return { bounds, doubts }
  }

  *#readHistory(): Task<void> {
    if (this.#experiment.recordsHistory !== true || this.#startedMs === undefined) return
    const stepsEndedMs = this.#stepsEndedMs ?? this.elapsedMs
    this.#history = yield* readRunHistory(this.#context.host, this.#clock(), () => this.elapsedMs, stepsEndedMs)
  }

  /**
   * Records the workload's check. The timeline is built here too, because it marks the operations that fail that check.
   */
  #checkWorkload(): Pick<ExperimentReport, 'workload' | 'timeline'> {
    if (this.#startedMs === undefined) return {}
    const { executor, probers, workload: runner } = this.#context
    const faults = executor.periods(this.#startedMs)
    const {
      report,
      series = [],
      history: operations = []
    } = runner?.check(this.#startedMs, faults, this.#clock()) ?? {}
    const timeline = { faults, operations, series: [...series, ...probers.map(({ samples }) => samples.series)] }
    const element = this.#experiment.workload
    if (element === undefined || report === undefined) return { timeline }
    if (report.result !== 'unknown')
      this.#checks.set(element, {
        ...this.#checkOf(element),
        result: report.result,
        atMs: this.elapsedMs,
        detail: report.summary
      })
    return { workload: report, timeline }
  }

  *#collectErrors(task: Task<unknown>, isInterruptible = true): Task<string[]> {
    try {
      for (; task.next().done !== true; yield)
        if (isInterruptible && this.#isInterrupted) return ['interrupted before the verdict']
      return []
    } catch (error) {
      if (!(error instanceof ExperimentRunError)) return [error instanceof Error ? error.message : String(error)]
      return [error.path ? formatProblemAt(this.#experiment, error.path, error.message) : error.message]
    } finally {
      task.return(undefined)
    }
  }

  *#execute(): Task<void> {
    const { host, observer, executor, probers } = this.#context
    if (this.#experiment.sharedClusterNote !== undefined)
      this.#claimed = yield* claimObjects(this.#experiment, this.#context.objects)
    yield* prepare(this.#experiment, this.#context, this.#installWarnings)
    if (this.#losses === undefined) yield* this.#health.recordHealthy()
    const isFinished = (): boolean => this.#isFinished
    const assertions: Task<boolean>[] = []
    for (const assertion of this.#experiment.always)
      assertions.push(
        this.#recordCheck(assertion, this.#withCatchUpTimeout(yield* observer.always(assertion.condition, isFinished)))
      )
    const recording = this.#recorder && (yield* this.#recorder.follow(() => this.elapsedMs, isFinished))
    if (recording !== undefined) assertions.push(requireSuccess(this.#withCatchUpTimeout(recording)))
    const followers = yield* this.#measurer.start(isFinished)
    const verbs = flattenSteps(this.#experiment.steps).map(({ verb }) => verb)
    if (verbs.includes('awaitWatchers')) yield* executor.watchers.survey()
    if (verbs.includes('awaitSettling') || this.#losses !== undefined || this.#gaps.hasGaps)
      followers.push(yield* executor.tracker.start(isFinished))
    this.#startedMs = host.nowMs()
    const isSkippingTime = (): boolean => executor.clockSteps.isSkipping
    const runState = { startedMs: this.#startedMs, disruptions: executor.disruptions, isFinished, isSkippingTime }
    yield* runConcurrently([
      ...assertions,
      ...followers,
      ...probers.flatMap(prober => [prober.run(runState), prober.trackFaultEnds(runState)]),
      ...(this.#context.workload ? [this.#context.workload.run(isFinished), executor.watchTargets(isFinished)] : []),
      this.#runStepsAndFinalChecks(),
      this.#series.run(runState),
      this.#misses.run(executor.disruptions, isFinished),
      this.#context.spelling.run(isFinished)
    ])
    yield* this.#misses.addLater(executor.injections, this.#faults ?? [])
    if (this.#recorder !== undefined) yield* this.#recordCheck(diagnosisCheck, this.#recorder.check(this.#startedMs))
    if (this.#losses !== undefined) yield* this.#recordCheck(lossesCheck, this.#losses.check(this.#gaps.withheld))
  }

  *#runStepsAndFinalChecks(): Task<boolean> {
    const { host, observer, executor } = this.#context
    const isComplete = yield* this.#runSequentially(this.#experiment.steps)
    this.#stepsEndedMs = this.elapsedMs
    yield* this.#recorder?.recordEnd(this.elapsedMs, this.checks.some(isFailedRecovery)) ?? []
    yield* this.#losses?.recordEnd(this.#startedMs ?? 0) ?? []
    this.#activity = 'healing'
    this.#faults = yield* executor.heal()
    this.#activity = 'healed; waiting for the final conditions'
    const hasFinalChecks = this.#experiment.isStudy !== true || this.#hasFinalChecks
    while (isComplete && hasFinalChecks && host.nowMs() < executor.lastActionMs + statusLagMs) yield
    const assertions = this.#experiment.eventually.map(assertion =>
      this.#recordCheck(assertion, observer.waitFor(assertion.condition, true, assertion.withinMs))
    )
    const withinMs = Math.max(
      withinMsDefault,
      this.#experiment.readyWithinMs,
      ...this.#experiment.eventually.map(assertion => assertion.withinMs)
    )
    const recovered = this.#health.awaitRecovery(withinMs)
    if (isComplete) yield* runConcurrently([...assertions, this.#recordCheck(recoveryCheck, recovered)])
    this.#isFinished = true
    if (this.#context.workload !== undefined) this.#activity = 'reading the data back'
    return true
  }

  /** Whether anything would notice the time between the last step and the end of the run. */
  get #hasFinalChecks(): boolean {
    const { always, eventually, probes, workload } = this.#experiment
    return always.length + eventually.length + probes.length + this.#health.count > 0 || workload !== undefined
  }

  /** `node` is the one for which an `each` runs the steps. */
  *#runSequentially(steps: readonly ExperimentStep[], node?: string): Task<boolean> {
    for (const step of steps) if (!(yield* this.#runStep(step, node))) return false
    return true
  }

  #runStep(step: ExperimentStep, node: string | undefined): Task<boolean> {
    return 'steps' in step ? this.#runGroup(step, node) : this.#runAction(step, node)
  }

  /** A group is no check, so the report has its measure below its last step. */
  *#runGroup(group: GroupStep, node: string | undefined): Task<boolean> {
    const endMeasure = this.#measurer.startGroup(group)
    const isComplete = yield* this.#runChildren(group, node)
    const steps = flattenSteps(group.steps)
    if (steps.every(({ isOmitted }) => isOmitted === true)) return isComplete
    const line = endMeasure(steps.every(step => this.#checkOf(step).result === 'passed'))
    const last = steps.at(-1) as ActionStep
    const check = this.#checkOf(last)
    if (line !== '') this.#checks.set(last, { ...check, detail: `${check.detail}\n${line}`.trim() })
    return isComplete
  }

  #runChildren(group: GroupStep, node: string | undefined): Task<boolean> {
    if (group.verb === 'each')
      return repeatForNodes(this.#context.host, group, name => this.#runSequentially(group.steps, name))
    if (group.verb === 'steps') return this.#runSequentially(group.steps, node)
    return runConcurrently(group.steps.map(child => this.#runStep(child, node)))
  }

  *#runAction(written: ActionStep, node: string | undefined): Task<boolean> {
    const step = node === undefined || written.isOmitted === true ? written : (written.forNode?.(node) ?? written)
    this.#activity = step.name
    this.startedStepCount++
    const { executor } = this.#context
    const clusterElapsedMs = (): number => toClusterMs(this.#clock(), this.elapsedMs)
    const task = this.#measurer.run(step, executed => executor.execute(executed, clusterElapsedMs))
    const outcome = yield* this.#time(this.#hasOmittedStep ? withErrorAsResult(step, task) : task)
    const check = this.#checkOf(written)
    this.#checks.set(
      written,
      node === undefined ? { ...check, ...outcome } : withRepetition(check, { node, ...outcome })
    )
    this.#hasOmittedStep ||= step.isOmitted === true
    return outcome.result === 'passed' || (step.verb === 'drain' && step.continues === true)
  }

  /** Runs a check and records its result. It returns true even on failure, so that concurrent tasks continue. */
  *#recordCheck(element: ExperimentElement, task: Task<ConditionResult>): Task<boolean> {
    const outcome = yield* this.#time(task)
    this.#checks.set(element, { ...this.#checkOf(element), ...outcome })
    return true
  }

  *#time(task: Task<ConditionResult>): Task<Omit<Repetition, 'node'>> {
    const atMs = this.elapsedMs
    const { holds, text } = yield* task
    return { result: holds ? 'passed' : 'failed', atMs, tookMs: this.elapsedMs - atMs, detail: text }
  }

  #checkOf(element: ExperimentElement): ExperimentCheck {
    return this.#checks.get(element) as ExperimentCheck
  }

  /**
   * Limits how long an `always` check may continue after the run. It needs the API to deliver the last changes, and the
   * API may never recover.
   */
  *#withCatchUpTimeout(task: Task<ConditionResult>): Task<ConditionResult> {
    const timeout = sleep(this.#context.host, catchUpTimeoutMs)
    for (; ; yield) {
      const next = task.next()
      if (next.done === true) return next.value
      if (this.#isFinished && timeout.next().done === true)
        return {
          holds: false,
          text: `the API did not deliver the last changes within ${formatDuration(catchUpTimeoutMs)}`
        }
    }
  }

  *#cleanUp(): Task<void> {
    this.#activity = 'healing'
    this.#faults ??= yield* this.#context.executor.heal()
    if (!this.#isInterrupted) yield* this.#context.executor.awaitFloods()
    if (this.#startedMs !== undefined && this.#experiment.probes.some(({ call }) => call === 'api/write'))
      yield* this.#context.objects.delete(probeObject)
    yield* deleteObjects([...this.#claimed, ...(this.#context.workload?.context.pods.created ?? [])], this.#context)
  }

  #describeUnfiredRules(): string[] {
    const unfired = new Set(
      this.#faults?.filter(({ hits, flood }) => hits === 0 && flood === undefined).map(({ id }) => id)
    )
    const injections = this.#context.executor.injections.filter(({ response }) => unfired.has(response.value?.id ?? ''))
    return injections.map(({ step }) =>
      formatProblemAt(this.#experiment, step.path, 'this rule never fired, so it tested nothing: check its filters')
    )
  }
}
