// An experiment as an interactive run, which can be rewound and forked like the playground's.
//
// Without actions and left-out steps, it is the run of `kabuki chaos run --sim`. The steps go on around a user's
// actions. After one, the experiment no longer heals its faults at its end, because that would hide the action's
// effect.

import { type Fault, type FaultList, faultKindOf } from '../../../faults/index.js'
import type { FaultOutcome, SimulatedCluster } from '../../../faults/sim/index.js'
import type { PendingResult } from '../../../runtime/sim/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import {
  type Experiment,
  ExperimentRun,
  flattenSteps,
  omitSteps,
  tickMs
} from '../../../tools/chaos/experiment/index.js'
import type { Action } from '../../../tools/dashboard/actions/index.js'
import {
  type ActionResult,
  type ActionTarget,
  type ExperimentOutline,
  performInCluster,
  RaftActionRunner,
  ScriptedWorld,
  type ScriptOptions
} from '../../../tools/dashboard/playground/index.js'
import { SimulatedHost, type SimulateExperimentOptions } from './simulated-cluster-adapter.js'

export interface ExperimentPlaygroundOptions extends ScriptOptions {
  readonly cast: SimulateExperimentOptions['cast']
  readonly experiment: Experiment
}

const skippedRepair: PendingResult<FaultOutcome> = {
  done: true,
  value: { ok: true, text: 'the user has taken over', id: '', targets: [] }
}

export class ExperimentPlayground extends ScriptedWorld {
  protected readonly cluster: SimulatedCluster
  readonly #host: SimulatedHost
  readonly #run: ExperimentRun
  readonly #target: ActionTarget
  readonly #stepPaths: readonly string[]
  #nextTickUs = 0
  #hasStarted = false
  #outline: ExperimentOutline

  constructor(options: ExperimentPlaygroundOptions) {
    super(options)
    const { cast, experiment, seed, without = [] } = options
    const steps = flattenSteps(experiment.steps)
    const unknown = without.find(number => steps[number - 1]?.verb !== 'fault')
    if (unknown !== undefined)
      throw new Error(`step ${unknown} of ${experiment.file} is not a fault, so a link cannot leave it out.`)
    const omitted = steps.filter((_, index) => without.includes(index + 1))
    this.#stepPaths = steps.map(({ path }) => path)
    const raft = new RaftActionRunner()
    const record = (traceRecord: TraceRecord): void => {
      raft.handleRecord(traceRecord)
      this.record(traceRecord)
    }
    const host = new SimulatedHost(experiment, {
      cast,
      seed,
      record,
      observing: { wantsDetails: true, onSend: raft.handleSend },
      injectFault: (fault, path) => this.#injectOwnFault(fault, path)
    })
    this.#host = host
    // The playground shows no series, and the run is the same without them.
    this.#run = new ExperimentRun({ ...omitSteps(experiment, omitted), series: [] }, host, seed)
    this.#outline = { question: experiment.question }
    this.cluster = host.cluster
    const inject = (fault: Fault): PendingResult<FaultOutcome> => host.injectNow(fault)
    this.#target = { cluster: host.cluster, objects: host.objectRecorder, raft, inject }
  }

  override get experiment(): ExperimentOutline {
    return this.#outline
  }

  override listFaults(): FaultList {
    return this.cluster.list().value ?? { faults: this.cluster.activeFaults, ended: [] }
  }

  protected act(action: Action): PendingResult<ActionResult> {
    return performInCluster(action, this.#target)
  }

  protected override runWorld(untilUs: number, isDone?: () => boolean): void {
    while (this.#nextTickUs <= untilUs) {
      super.runWorld(this.#nextTickUs, isDone)
      if (isDone?.() === true) return
      this.#tick()
    }
    super.runWorld(untilUs, isDone)
  }

  #tick(): void {
    this.#nextTickUs += tickMs * 1000
    this.#hasStarted ||= this.#host.checkStart()
    if (!this.#hasStarted) return
    const { question } = this.#outline
    if (!this.#run.tick()) {
      this.#nextTickUs = Number.POSITIVE_INFINITY
      this.#outline = { question, report: this.#host.reportOf(this.#run) }
    } else if (this.#run.activity !== this.#outline.activity) this.#outline = { question, activity: this.#run.activity }
  }

  /** A fault without the path of a step is one of the repairs at the experiment's end. */
  #injectOwnFault(fault: Fault, path: string | undefined): PendingResult<FaultOutcome> {
    const hasActed = this.performedActions.length > 0
    if (path === undefined) return hasActed ? skippedRepair : this.#host.injectOwn(fault)
    const { injectedFaults } = this
    const outcome = this.#host.injectOwn(fault)
    injectedFaults.follow({ step: this.#stepPaths.indexOf(path) + 1 }, this.nowUs, outcome)
    // The user may already have healed what a step heals.
    return hasActed && outcome.value?.ok === false && faultKindOf(fault).endsFaults === true ? skippedRepair : outcome
  }
}
