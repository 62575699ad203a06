// An interactive simulation of a user's system, which checks the invariants as it runs.
//
// Given the seed and the faults of a `kabuki sim FILE` run, it reproduces that run. The first failure is recorded as a verdict with its
// time.

import { SimulatedCluster } from '../../faults/sim/index.js'
import type { Pending, World } from '../../runtime/sim/index.js'
import { castOf, Judge, type LoadedSystem, type SupervisorOf, stepperOf } from '../../user-actors/index.js'
import { parseSteps, stepsRefusal } from '../../user-actors/steps/index.js'
import { type Action, isFault } from '../actions/index.js'
import type { Answer } from '../manifests/index.js'
import type { Cue } from './cue.js'
import { refusal, ScriptedWorld, type ScriptOptions } from './scripted-world.js'

export interface SystemPlaygroundOptions extends ScriptOptions {
  readonly system: LoadedSystem
  readonly supervisorOf: SupervisorOf
  readonly steps?: string | undefined
}

/** Each check searches all operations so far, so the interval between checks grows with their number. */
const pauseUsMin = 100_000
const pauseUsPerOperation = 1_000

export class SystemPlayground extends ScriptedWorld {
  protected readonly world: World
  readonly #cluster: SimulatedCluster
  readonly #judge: Judge
  #dueUs = 0
  #hasFailed = false

  constructor(options: SystemPlaygroundOptions) {
    super(options)
    const { system, supervisorOf, seed } = options
    const judge = new Judge(system)
    const cast = castOf(system, supervisorOf, event => judge.hear(event))
    this.#judge = judge
    this.#cluster = new SimulatedCluster({ cast, seed, onlooker: { record: this.record } })
    this.world = this.#cluster.world
    const steps = parseSteps(options.steps ?? '')
    const problem = stepsRefusal(steps, system.addresses)
    if (problem !== undefined) throw new Error(`This link is not for ${system.name}: ${problem}.`)
    if (steps.length > 0) stepperOf(this.#cluster, system, steps)
  }

  override run(untilUs: number): void {
    super.run(untilUs)
    if (this.nowUs >= this.#dueUs || this.#judge.failure !== undefined) this.#tellFailure()
  }

  override reach(cue: Cue, untilUs: number): boolean {
    const isThere = super.reach(cue, untilUs)
    if (isThere) this.#tellFailure()
    return isThere
  }

  protected act(action: Action): Pending<Answer> {
    return isFault(action) ? this.#cluster.inject(action) : refusal(`${action.action} needs Kubernetes.`)
  }

  #tellFailure(): void {
    if (this.#hasFailed) return
    const { failure, operations } = this.#judge.verdict(this.nowUs)
    this.#dueUs = this.nowUs + pauseUsMin + operations * pauseUsPerOperation
    this.#hasFailed = failure !== undefined
    if (failure !== undefined) this.record({ what: 'verdict', ...failure })
  }
}
