// Runs one experiment against one cluster, from applying its manifests to the report. A failed step skips the remaining
// steps, but a failed `always` condition does not.
//
// However the run ends, it first ends the faults and commands that it started.

import type { FaultRecord } from '../../faults/index.js'
import { healthOf } from '../../kubernetes/health/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import type { TracedObject } from '../../runtime/trace/index.js'
import { callsMin } from '../probe/index.js'
import { isHealthy, type Judgement } from './condition.js'
import { hasChecks, isBlind, nothingChecked } from './coverage.js'
import {
  type Experiment,
  ExperimentError,
  type Manifest,
  problemAt,
  type Step,
  singlesOf,
  type Written,
  withinMsDefault
} from './experiment.js'
import { claimObjects, deleteObjects } from './guest.js'
import { type ExperimentHost, Obstacle, sleep, type Task, together } from './host.js'
import { everywhere, Objects, whyOf } from './objects.js'
import { Observer } from './observer.js'
import { Performer } from './performer.js'
import { type Crew, prepare } from './preparation.js'
import { Prober, probeObject } from './prober.js'
import { boundChecks, type Check, type Report } from './report.js'

/** How often a host resumes a run. */
export const tickMs = 10

const catchUpMs = 30_000
/**
 * The minimum time between the last action and the final conditions. Right after a fault or a change, an object's stale
 * status still says that it is healthy, so the conditions would pass too early.
 */
const effectMs = 2_000
const recovery: Written = { path: '', name: 'the workloads that were healthy are healthy again' }

const outOfReach = 'no outside program can reach the simulator: remove --sim, or use the steps apply, patch, delete and drain'

/** Throws an ExperimentError if the experiment has a command. */
export function refuseCommands(experiment: Experiment, why = outOfReach): void {
  const step = singlesOf(experiment.steps).find(({ verb }) => verb === 'run')
  if (step !== undefined) throw new ExperimentError(problemAt(experiment, `${step.path}.run`, why))
}

export class ExperimentRun {
  /** The current activity, for the progress line. */
  doing = 'preparing'
  /** This is set once `tick` has returned false. */
  report: Report | undefined
  readonly #experiment: Experiment
  readonly #crew: Crew
  readonly #checks: Map<Written, Check>
  readonly #task: Task<void>
  #beganMs: number | undefined
  #faults: readonly FaultRecord[] | undefined
  /** The objects to delete at the end, if the experiment runs in a shared cluster. */
  #claimed: readonly Manifest[] = []
  #hasWorkloads = false
  #isOver = false
  #isInterrupted = false

  constructor(experiment: Experiment, host: ExperimentHost, seed: number) {
    const objects = new Objects(host)
    const observer = new Observer(host, objects)
    const probers = experiment.probes.map(probe => new Prober(host, probe))
    this.#crew = { host, objects, observer, performer: new Performer(host, objects, observer), probers }
    this.#experiment = experiment
    const { steps, always, eventually, lineOf } = experiment
    const skipped = (group: Check['group'], all: readonly Written[]): [Written, Check][] =>
      all.map(one => [one, { group, name: one.name, line: lineOf(one.path), result: 'skipped', atMs: 0, tookMs: 0, detail: '' }])
    this.#checks = new Map([
      ...skipped('step', singlesOf(steps)),
      ...skipped('always', always),
      ...skipped('eventually', [...eventually, recovery])
    ])
    this.#task = this.#run(seed)
  }

  /** The current state of the checks, excluding those for probe bounds. */
  get checks(): readonly Check[] {
    return [...this.#checks.values()]
  }

  /** Advances the run until it has to wait. Returns false once the run has finished. */
  tick(): boolean {
    return this.#task.next().done !== true
  }

  /** Makes the run heal its faults and end without a verdict. The host must keep calling `tick` until then. */
  interrupt(): void {
    this.#isInterrupted = true
  }

  #elapsedMs(): number {
    return this.#beganMs === undefined ? 0 : Math.round(this.#crew.host.nowMs() - this.#beganMs)
  }

  *#run(seed: number): Task<void> {
    const errors = [...(yield* this.#problemsOf(this.#play())), ...(yield* this.#problemsOf(this.#cleanUp(), false))]
    const { file, question, answer, guestNote } = this.#experiment
    const { host, performer, probers } = this.#crew
    const notes = [...this.#idleRules(), ...(guestNote === undefined || this.#beganMs === undefined ? [] : [guestNote])]
    const probes = this.#beganMs === undefined ? [] : probers.map(({ probe, tally }) => ({ name: probe.name, ...tally.report() }))
    const bounds = probers.flatMap(({ probe }, at) =>
      boundChecks(probe, this.#experiment.lineOf(probe.path), errors.length > 0 ? undefined : probes[at])
    )
    const steps = singlesOf(this.#experiment.steps)
    const warnings = [...performer.warnings, ...(this.#beganMs === undefined ? [] : probers.flatMap(prober => prober.warnings(steps)))]
    const checks = [...this.checks, ...bounds]
    const isPass = errors.length === 0 && checks.every(check => check.result !== 'failed')
    if (isPass && bounds.length === 0 && !this.#hasWorkloads && !hasChecks(this.#experiment))
      (isBlind(this.#experiment) ? errors : notes).push(nothingChecked)
    for (const [at, { probe }] of probers.entries())
      if (isPass && (probes[at]?.calls ?? 0) < callsMin && boundChecks(probe, 0, undefined).length > 0)
        errors.push(problemAt(this.#experiment, probe.path, 'the run ended before its second call: lower `every`, or add a `wait` step'))
    const result = errors.length > 0 ? 'error' : checks.some(check => check.result === 'failed') ? 'failed' : 'passed'
    this.report = {
      result,
      file,
      question,
      answer,
      host: host.name,
      seed,
      tookMs: this.#elapsedMs(),
      checks,
      probes,
      notes,
      warnings,
      errors
    }
  }

  *#problemsOf(task: Task<unknown>, isInterruptible = true): Task<string[]> {
    try {
      for (; task.next().done !== true; yield) if (isInterruptible && this.#isInterrupted) return ['interrupted before the verdict']
      return []
    } catch (error) {
      if (!(error instanceof Obstacle)) return [error instanceof Error ? error.message : String(error)]
      return [error.path ? problemAt(this.#experiment, error.path, error.message) : error.message]
    } finally {
      task.return(undefined)
    }
  }

  *#play(): Task<void> {
    const { host, observer, performer, probers } = this.#crew
    if (this.#experiment.guestNote !== undefined) this.#claimed = yield* claimObjects(this.#experiment, this.#crew.objects)
    yield* prepare(this.#experiment, this.#crew)
    const before = yield* this.#workloads()
    if (typeof before === 'string') throw new Obstacle(before)
    const healthy = new Set(before.filter(isHealthy).map(({ metadata }) => metadata.uid))
    this.#hasWorkloads = healthy.size > 0
    const isOver = (): boolean => this.#isOver
    const claims: Task<boolean>[] = []
    for (const claim of this.#experiment.always)
      claims.push(this.#note(claim, this.#bounded(yield* observer.always(claim.condition, isOver))))
    this.#beganMs = host.nowMs()
    const course = { beganMs: this.#beganMs, harms: performer.harms, isOver }
    yield* together([...claims, ...probers.flatMap(prober => [prober.run(course), prober.followFaults(course)]), this.#act(healthy)])
  }

  *#act(healthy: ReadonlySet<unknown>): Task<boolean> {
    const { host, observer, performer } = this.#crew
    const isComplete = yield* this.#inTurn(this.#experiment.steps)
    this.doing = 'healing'
    this.#faults = yield* performer.heal()
    this.doing = 'healed; waiting for the final conditions'
    while (isComplete && host.nowMs() < performer.actedMs + effectMs) yield
    const claims = this.#experiment.eventually.map(claim =>
      this.#note(
        claim,
        observer.until(() => observer.look(claim.condition), true, claim.withinMs)
      )
    )
    const withinMs = Math.max(withinMsDefault, ...this.#experiment.eventually.map(claim => claim.withinMs))
    const recovered = observer.until(() => this.#recovery(healthy), true, withinMs)
    if (isComplete) yield* together([...claims, this.#note(recovery, recovered)])
    this.#isOver = true
    return true
  }

  *#inTurn(steps: readonly Step[]): Task<boolean> {
    for (const step of steps) if (!(yield* this.#step(step))) return false
    return true
  }

  *#step(step: Step): Task<boolean> {
    if ('steps' in step) return yield* step.verb === 'steps' ? this.#inTurn(step.steps) : together(step.steps.map(one => this.#step(one)))
    this.doing = step.name
    yield* this.#note(step, this.#crew.performer.perform(step))
    return this.#checks.get(step)?.result === 'passed'
  }

  /** Runs a check and records its result. It returns true even on failure, so that concurrent tasks continue. */
  *#note(written: Written, task: Task<Judgement>): Task<boolean> {
    const atMs = this.#elapsedMs()
    const { holds, text: detail } = yield* task
    const result = holds ? 'passed' : 'failed'
    this.#checks.set(written, { ...(this.#checks.get(written) as Check), result, atMs, tookMs: this.#elapsedMs() - atMs, detail })
    return true
  }

  /**
   * Limits how long an `always` check may continue after the run. It needs the API to deliver the last changes, and the
   * API may never recover.
   */
  *#bounded(task: Task<Judgement>): Task<Judgement> {
    const late = sleep(this.#crew.host, catchUpMs)
    for (; ; yield) {
      const next = task.next()
      if (next.done === true) return next.value
      if (this.#isOver && late.next().done === true)
        return { holds: false, text: `the API did not deliver the last changes within ${formatDuration(catchUpMs)}` }
    }
  }

  *#workloads(): Task<readonly TracedObject[] | string> {
    const all: TracedObject[] = []
    for (const resource of ['deployments', 'statefulsets']) {
      const list = yield* this.#crew.objects.list(everywhere(resource))
      if (!list.ok) return whyOf(list.error)
      all.push(...list.value.items)
    }
    return all
  }

  *#recovery(healthy: ReadonlySet<unknown>): Task<Judgement> {
    const all = yield* this.#workloads()
    if (typeof all === 'string') return { holds: false, text: all }
    const ill = all.filter(object => healthy.has(object.metadata.uid) && !isHealthy(object))
    return { holds: ill.length === 0, text: ill.map(one => `${one.kind} ${one.metadata.name}: ${healthOf(one).text}`).join('\n') }
  }

  *#cleanUp(): Task<void> {
    this.doing = 'healing'
    this.#faults ??= yield* this.#crew.performer.heal()
    if (this.#beganMs !== undefined && this.#experiment.probes.some(({ call }) => call === 'api/write'))
      yield* this.#crew.objects.delete(probeObject)
    yield* deleteObjects(this.#claimed, this.#crew)
  }

  #idleRules(): string[] {
    const idle = new Set(this.#faults?.filter(({ hits }) => hits === 0).map(({ id }) => id))
    const injections = this.#crew.performer.injections.filter(({ answer }) => idle.has(answer.value?.id ?? ''))
    return injections.map(({ step }) => problemAt(this.#experiment, step.path, 'this rule never fired'))
  }
}
