// Performs the single steps of an experiment, and remembers what must be undone.

import {
  type Fault,
  type FaultList,
  type FaultRecord,
  faultKindOf,
  formatFault,
  hasTrait,
  type Injected
} from '../../../faults/index.js'
import { assert, formatDuration, type Random, seededRandom, unreachable } from '../../../runtime/std/index.js'
import { type ExperimentApiClient, selectAll } from './api-client.js'
import { ClockSteps } from './clock-step.js'
import {
  awaitResult,
  type ExperimentHost,
  ExperimentRunError,
  type PendingResult,
  sleep,
  startDeadline,
  type Task
} from './cluster-interface.js'
import { ClusterTracker } from './cluster-tracker.js'
import type { ConditionObserver } from './condition-observer.js'
import { Drain, type DrainGuard } from './drain-step.js'
import type { ConditionResult } from './expected-condition.js'
import type { ActionStep, TargetCommand } from './experiment.js'
import { toConditionResult, writeObjects } from './object-writes.js'
import { addNodes, removeNode } from './pool-steps.js'
import type { ExperimentProber } from './prober.js'
import type { FloodReport } from './report.js'
import { resolveSelection } from './selected-pods.js'
import { operateStore } from './store-step.js'
import type { FaultPeriod } from './timeline.js'
import { WatcherSteps } from './watchers-step.js'
import { askWhy } from './why-step.js'
import { resolveTargetCommand, runTargetCommand } from './workload/target-command.js'
import type { WorkloadRunner } from './workload/workload-runner.js'

/** A `count` step does nothing but measure. */
type ExecutedStep = Exclude<ActionStep, { verb: 'count' }>

export interface Injection {
  readonly description: string
  readonly step: Extract<ActionStep, { verb: 'fault' }>
  readonly atMs: number // The injection time on the host's clock.
  readonly response: PendingResult<Injected>
  isFailoverMissing: boolean
}

/** A step that may cause an outage. Only a fault has a response from the host. */
export type Disruption =
  Injection | { readonly step: ActionStep; readonly atMs: number; readonly response?: never; isFinished: boolean }

export interface StepPeriod extends FaultPeriod {
  readonly step: ActionStep
  /** What a fault hit. */
  readonly targets: readonly string[]
  readonly hasFailed?: boolean
}

const failoverWrites = 5
/** Writes from before a fault may be reported for this long. */
const faultStartMs = 1_000
/** A fault's command runs this often. It gets a few more tries after the fault, because some replicas answer late. */
const lookup = { everyMs: 1_000, lateTriesMax: 3 }
const failedCallsPollMs = 100
const floodPollMs = 100
/** This is longer than a flood's default timeout. */
const floodEndMs = 15_000
const uncordonTimeoutMs = 30_000
const passed = (text = ''): ConditionResult => ({ holds: true, text })

const isLasting = (fault: Fault): boolean =>
  faultKindOf(fault).staysActive === undefined || fault.forMs !== undefined || fault.stayDown === true

/** Returns the nodes or pods that the clients on other nodes can no longer use, if the fault takes any away. */
function lostSideOf(
  { action, targets: [first = '', second] }: Fault,
  hit: readonly string[]
): readonly string[] | undefined {
  if (!hasTrait({ action }, 'outage')) return undefined
  const lost =
    second === undefined
      ? hit.filter(name => /^pod\/|^(?!control-)[^/]+$/.test(name))
      : first.split(',').filter(name => /^[\w-]+$/.test(name))
  return lost.length === 0 ? undefined : lost
}

function describeInjection(fault: Fault, targets: readonly string[]): string {
  if (fault.power === true) return `the power loss of ${targets[0]}`
  if (hasTrait(fault, 'noun')) return `the ${fault.action} of ${targets.join(' from ')}`
  return `\`${formatFault(fault)}\``
}

/** `list` is that of a run that has injected a fault. */
function interferenceIn({ owner }: FaultList): string | undefined {
  if (owner === undefined) return 'the cluster restarted, which ended the faults of this experiment: run it again'
  if (owner.interference === undefined) return undefined
  return `${owner.interference} from outside this experiment: run it again, and leave its faults alone`
}

export class StepExecutor {
  readonly disruptions: Disruption[] = []
  readonly clockSteps: ClockSteps
  readonly watchers: WatcherSteps
  /** It follows the cluster only if the run starts it. */
  readonly tracker: ClusterTracker
  guardDrain: ((node: string) => DrainGuard) | undefined
  /** When the latest step that can change the cluster ended. */
  lastActionMs = Number.NEGATIVE_INFINITY
  /** Says how a fault ended before the experiment meant it to, if one did. This is set by `heal`. */
  interference: string | undefined
  readonly #host: ExperimentHost
  readonly #client: ExperimentApiClient
  readonly #observer: ConditionObserver
  readonly #workload: WorkloadRunner | undefined
  readonly #probers: readonly ExperimentProber[]
  /** The finished steps that changed the cluster without a fault, on the host's clock. */
  readonly #changes: StepPeriod[] = []
  readonly #random: Random
  readonly #cordoned = new Set<string>()
  readonly #targetWatches = new Map<Injection, Task<void>>()
  #endedFaults: readonly FaultRecord[] = []

  constructor(
    host: ExperimentHost,
    client: ExperimentApiClient,
    observer: ConditionObserver,
    workload?: WorkloadRunner,
    probers: readonly ExperimentProber[] = [],
    seed = 0
  ) {
    this.#random = seededRandom(seed)
    this.clockSteps = new ClockSteps(host)
    this.watchers = new WatcherSteps(host, client)
    this.tracker = new ClusterTracker(host, client)
    this.#probers = probers
    this.#workload = workload
    this.#host = host
    this.#client = client
    this.#observer = observer
  }

  get injections(): readonly Injection[] {
    return this.disruptions.filter(disruption => disruption.response !== undefined)
  }

  /**
   * The distinct warnings of the injected faults. After `heal`, this includes those that were added while a fault was
   * active.
   */
  get warnings(): readonly string[] {
    const all = this.injections.flatMap(
      ({ step, response }) => response.value?.warnings?.map(text => `${step.fault.action}: ${text}`) ?? []
    )
    const addedLater = this.#endedFaults.flatMap(({ fault, warnings = [] }) =>
      warnings.map(text => `${fault.action}: ${text}`)
    )
    return [...new Set([...all, ...addedLater])]
  }

  /** The results of the floods, each with the path of its step. Call it after `awaitFloods`. */
  get floods(): { readonly path: string; readonly report: FloodReport }[] {
    const ended = [...this.#endedFaults]
    // The file can reuse an ID, so each record is matched once, starting with the newest.
    const newestFirst = this.injections.toReversed().flatMap(({ step, response }) => {
      const index = ended.findLastIndex(
        ({ id, fault }) => id === response.value?.id && fault.action === step.fault.action
      )
      const [record] = index < 0 ? [] : ended.splice(index, 1)
      if (record?.flood === undefined) return []
      return [{ path: step.path, report: { id: record.id, name: step.name, ...record.flood } }]
    })
    return newestFirst.reverse()
  }

  /** Waits until the last requests of the ended floods have their results, which takes at most their timeout. */
  *awaitFloods(): Task<void> {
    const openMs = this.#endedFaults.flatMap(({ fault, flood }) => (flood ? (fault.timeoutMs ?? 0) + floodEndMs : []))
    const deadlineMs = this.#host.nowMs() + Math.max(0, ...openMs)
    while (this.#host.nowMs() < deadlineMs) {
      yield* sleep(this.#host, floodPollMs)
      this.#endedFaults = (yield* awaitResult(this.#host.faults())).ended
      if (this.#endedFaults.every(({ flood }) => (flood?.open ?? 0) === 0)) return
    }
  }

  /** Returns the faults and other disruptive steps in order, with times from `startedMs`. Call it after `heal`. */
  periods(startedMs: number): StepPeriod[] {
    const ended = [...this.#endedFaults]
    // The file can reuse an ID, so each record is matched once, starting with the newest.
    const faults = this.injections.toReversed().flatMap(({ step, description, atMs, response, isFailoverMissing }) => {
      if (response.value === undefined || faultKindOf(step.fault).endsFaults === true) return []
      const index = ended.findLastIndex(({ id }) => id === response.value?.id)
      const [record] = index < 0 ? [] : ended.splice(index, 1)
      const lastedMs = record?.endedMs === undefined ? (step.fault.forMs ?? 0) : record.endedMs - record.sinceMs
      const isLinkOutage = faultKindOf(step.fault).targetType === 'link' && hasTrait(step.fault, 'outage')
      const isIsolation = isLinkOutage && step.fault.targets.length === 1
      const { targets } = response.value
      const traits = {
        unpowered: step.fault.power === true ? targets.map(name => name.replace(/\/.*/, '')) : undefined,
        lost: lostSideOf(step.fault, targets),
        ...(isIsolation && { isolated: targets })
      }
      return [{ step, targets, description, atMs, untilMs: atMs + lastedMs, isFailoverMissing, ...traits }]
    })
    return [...faults, ...this.#changes.map(change => ({ ...change, isOtherStep: true }))]
      .map(period => ({ ...period, atMs: period.atMs - startedMs, untilMs: period.untilMs - startedMs }))
      .sort((a, b) => a.atMs - b.atMs)
  }

  /** `elapsedMs` reads the time since the first step on the cluster's clock. */
  *execute(step: ExecutedStep, elapsedMs: () => number): Task<ConditionResult> {
    const disruption = { step, atMs: this.#host.nowMs(), isFinished: false }
    if (['drain', 'delete', 'removeNode', 'store'].includes(step.verb)) this.disruptions.push(disruption)
    const result = yield* this.#execute(step, elapsedMs)
    disruption.isFinished = true
    if (step.verb.startsWith('await') || ['sleep', 'wait', 'expect', 'why'].includes(step.verb)) return result
    this.lastActionMs = this.#host.nowMs()
    this.tracker.noteAction()
    if (step.verb !== 'fault' && step.verb !== 'clock')
      this.#changes.push({
        step,
        targets: [],
        description: `the step "${step.name}"`,
        atMs: disruption.atMs,
        untilMs: this.lastActionMs,
        hasFailed: !result.holds
      })
    return result
  }

  *#execute(step: ExecutedStep, elapsedMs: () => number): Task<ConditionResult> {
    const [host, observer] = [this.#host, this.#observer]
    switch (step.verb) {
      case 'fault':
        return yield* this.#inject(step)
      case 'awaitWrites':
        return yield* this.#requireWorkload().awaitWrites(step.count, step.withinMs)
      case 'awaitCalls':
        return yield* this.#awaitCalls(step.count, step.withinMs)
      case 'awaitFailedCalls':
        return yield* this.#awaitFailedCalls(step.count, step.withinMs)
      case 'awaitWatchers':
        return yield* this.watchers.awaitDelivery(step)
      case 'awaitSettling':
        return yield* this.tracker.awaitSettling(step.withinMs)
      case 'awaitFailover':
        return yield* this.#awaitFailover(step.withinMs)
      case 'sleep':
        for (const isOver = startDeadline(host, step.forMs + step.jitterMs * this.#random()); !isOver();) yield
        return passed()
      case 'wait':
        return yield* observer.waitFor(step.condition, true, step.withinMs)
      case 'expect':
        return yield* observer.waitFor(step.condition, false, step.forMs)
      case 'clock':
        yield* this.clockSteps.advance(step.byMs, step.path)
        return passed()
      case 'apply':
      case 'patch':
      case 'delete':
        return yield* writeObjects(host, this.#client, step)
      case 'drain':
        return yield* this.#drain(step)
      case 'uncordon':
        return yield* this.#uncordon(step.node)
      case 'addNodes':
        return yield* addNodes(host, this.#client, step)
      case 'removeNode':
        return yield* removeNode(host, this.#client, step)
      case 'store':
        return yield* operateStore(host, step)
      case 'why':
        return yield* askWhy(host, this.#client, step, elapsedMs)
      case 'run':
        return yield* this.#runCommand(step)
      default:
        return unreachable(step)
    }
  }

  #requireWorkload(): WorkloadRunner {
    assert(this.#workload !== undefined, 'the parser accepts this step only with a workload')
    return this.#workload
  }

  *#inject(step: Injection['step']): Task<ConditionResult> {
    const [targets, descriptions] = [[...step.fault.targets], [...step.fault.targets]]
    for (const command of step.targetCommands) {
      const { target, description } = yield* command.selection === undefined
        ? resolveTargetCommand(this.#requireWorkload().context, this.#client, command)
        : resolveSelection(this.#host, this.#client, command.selection, command.hits)
      targets[command.index] = target
      descriptions[command.index] = description
    }
    const fault = { ...step.fault, targets }
    const name = step.name === formatFault(step.fault) ? formatFault(fault) : step.name
    const [atMs, response] = [this.#host.nowMs(), this.#host.inject(fault, step.path)]
    const description = describeInjection(fault, descriptions)
    const injection = { step: { ...step, fault, name }, description, atMs, response, isFailoverMissing: false }
    this.disruptions.push(injection)
    const { done, id } = yield* awaitResult(response, `${step.path}.fault`)
    this.tracker.noteFault(id, atMs)
    // A command that only echoes a name finds no primary, so its answer cannot change.
    const command = step.targetCommands.find(
      one => one.index === 0 && one.selection === undefined && !/^echo [\w.-]+$/.test(one.command)
    )
    if (command !== undefined && hasTrait(fault, 'outage') && isLasting(fault))
      this.#targetWatches.set(injection, this.#watchTarget(injection, command))
    const choices = step.targetCommands.map(
      ({ index, selection }) => `the ${selection ? 'selector' : 'command'} chose ${descriptions[index]}`
    )
    return { ...passed([...choices, done].join('\n')), injectedAtMs: atMs }
  }

  /** Watches for failovers until `isFinished`, and until each watch has ended. */
  *watchTargets(isFinished: () => boolean): Task<boolean> {
    for (; !isFinished() || this.#targetWatches.size > 0; yield)
      for (const [injection, watch] of this.#targetWatches) if (watch.next().done) this.#targetWatches.delete(injection)
    return true
  }

  /** An old primary may go on accepting writes, so only another answer of the fault's command shows a failover. */
  *#watchTarget(injection: Injection, command: TargetCommand): Task<void> {
    injection.isFailoverMissing = true
    for (let attempt = 0, lateTries = 0; injection.isFailoverMissing && lateTries < lookup.lateTriesMax; attempt++) {
      yield* sleep(this.#host, lookup.everyMs)
      if (!(yield* this.#isActive(injection))) lateTries++
      const answer = yield* runTargetCommand(this.#requireWorkload().context, this.#client, command, attempt)
      if (typeof answer !== 'string' && answer.target !== injection.step.fault.targets[0])
        injection.isFailoverMissing = false
    }
  }

  *#isActive({ response }: Injection): Task<boolean> {
    const { faults } = yield* awaitResult(this.#host.faults())
    return faults.some(({ id }) => id === response.value?.id)
  }

  /** Clients on the lost side do not count, because the old primary may still acknowledge their writes. */
  *#awaitFailover(withinMs: number): Task<ConditionResult> {
    const latest = this.injections.findLast(({ step }) => hasTrait(step.fault, 'outage'))
    const lost = this.injections
      .map(({ step, response }) => lostSideOf(step.fault, response.value?.targets ?? []))
      .findLast(Boolean)
    const deadlineMs = this.#host.nowMs() + withinMs
    const isWatched = latest !== undefined && this.#targetWatches.has(latest)
    yield* sleep(this.#host, Math.min(withinMs, faultStartMs))
    while (isWatched && this.#targetWatches.has(latest) && this.#host.nowMs() < deadlineMs) yield
    const { holds } = yield* this.#requireWorkload().awaitWrites(failoverWrites, deadlineMs - this.#host.nowMs(), lost)
    // Writes also resume when the fault ends.
    if (latest !== undefined && !isWatched)
      latest.isFailoverMissing ||= !holds || (isLasting(latest.step.fault) && !(yield* this.#isActive(latest)))
    return passed(holds ? '' : `no failover happened within ${formatDuration(withinMs)}`)
  }

  *#awaitCalls(count: number, withinMs: number): Task<ConditionResult> {
    for (const prober of this.#probers) prober.successesInARow = 0
    for (const isOver = startDeadline(this.#host, withinMs); ; yield) {
      const failing = this.#probers.find(({ successesInARow }) => successesInARow < count)
      if (failing === undefined)
        return { ...passed(), sinceMs: Math.max(...this.#probers.map(({ recoveredAtMs = 0 }) => recoveredAtMs)) }
      if (isOver())
        return { holds: false, text: `${failing.probe.name} did not recover within ${formatDuration(withinMs)}` }
    }
  }

  /** The calls of all probes count, from the last fault on. */
  *#awaitFailedCalls(count: number, withinMs: number): Task<ConditionResult> {
    const fromMs = this.injections.at(-1)?.atMs ?? this.#host.nowMs()
    for (const isOver = startDeadline(this.#host, withinMs); ; yield* sleep(this.#host, failedCallsPollMs)) {
      const timesMs = this.#probers.flatMap(({ failureTimesMs }) => failureTimesMs.filter(atMs => atMs >= fromMs))
      if (timesMs.length >= count) return { ...passed(), sinceMs: timesMs.sort((a, b) => a - b)[count - 1] }
      if (isOver()) return { holds: false, text: `${timesMs.length} had failed after ${formatDuration(withinMs)}` }
    }
  }

  *#drain(step: Extract<ActionStep, { verb: 'drain' }>): Task<ConditionResult> {
    const { node } = step
    const isOver = startDeadline(this.#host, step.withinMs)
    const before = yield* this.#client.list({ ...selectAll('nodes'), name: node })
    if (!before.ok) return toConditionResult(before)
    if (before.value.items.some(({ spec }) => spec?.unschedulable !== true)) this.#cordoned.add(node)
    const cordoned = yield* this.#client.cordon(node, true)
    if (!cordoned.ok) return toConditionResult(cordoned)
    this.tracker.noteAction()
    return yield* new Drain(this.#host, this.#client, step, this.guardDrain?.(node)).run(isOver)
  }

  *#uncordon(node: string): Task<ConditionResult> {
    const response = yield* this.#client.cordon(node, false)
    if (response.ok) this.#cordoned.delete(node)
    return toConditionResult(response)
  }

  *#runCommand({
    command: text,
    exitCode,
    withinMs,
    path
  }: Extract<ActionStep, { verb: 'run' }>): Task<ConditionResult> {
    const command = this.#host.run?.(text)
    if (command === undefined) throw new ExperimentRunError('no program can reach this cluster', path)
    try {
      for (const deadlineMs = this.#host.nowMs() + withinMs; !command.exitCode.done; yield)
        if (this.#host.nowMs() >= deadlineMs)
          return {
            holds: false,
            text: `it did not exit within ${formatDuration(withinMs)}\n${command.output()}`.trimEnd()
          }
      const code = yield* awaitResult(command.exitCode, path)
      return {
        holds: code === exitCode,
        text: `${code === exitCode ? '' : `it exited with ${code}\n`}${command.output()}`.trimEnd()
      }
    } finally {
      command.stop()
    }
  }

  /**
   * Heals only the faults that this experiment injected, and uncordons the nodes that it cordoned. Returns the records
   * of those faults.
   */
  *heal(): Task<readonly FaultRecord[]> {
    for (const { response } of this.injections) while (!response.done) yield
    const { faults } = yield* awaitResult(this.#host.faults())
    const healings = faults.map(({ id }) => this.#host.inject({ action: 'heal', targets: [id] }))
    for (const healing of healings) yield* awaitResult(healing)
    for (const node of this.#cordoned) {
      const { holds, text } = yield* this.#observer.pollUntil(() => this.#undoCordon(node), true, uncordonTimeoutMs)
      if (!holds) throw new ExperimentRunError(`${node} is still cordoned: ${text}`)
    }
    this.#cordoned.clear()
    const list = yield* awaitResult(this.#host.faults())
    this.#endedFaults = list.ended
    if (this.injections.some(({ response }) => response.value !== undefined)) this.interference = interferenceIn(list)
    return this.#endedFaults
  }

  /** A node that is gone needs no repair. */
  *#undoCordon(node: string): Task<ConditionResult> {
    const response = yield* this.#client.cordon(node, false)
    return !response.ok && response.error.code === 404 ? passed() : toConditionResult(response)
  }
}
