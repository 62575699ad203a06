// An interactive cluster in virtual time, started from a seed.

import type { FaultList } from '../../../faults/index.js'
import { SimulatedCluster, type SimulatedClusterSpec } from '../../../faults/sim/index.js'
import { ObjectRecorder } from '../../../observability/history/cluster/index.js'
import type { PendingResult, World } from '../../../runtime/sim/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import {
  type Action,
  describeAction,
  isFault,
  isRaftAction,
  type ObjectAction,
  type RaftAction
} from '../actions/index.js'
import { type ActionResult, performObjectAction } from '../manifests/index.js'
import { rejectedAction, ScriptedWorld, type ScriptOptions } from './interactive-simulation-base.js'
import { RaftActionRunner } from './raft-action-runner.js'

export interface PlaygroundOptions extends ScriptOptions {
  readonly cast: SimulatedClusterSpec
}

export const playgroundFactory = (actors: SimulatedClusterSpec) => (options: ScriptOptions) =>
  new Playground({ ...options, cast: actors })

export class Playground extends ScriptedWorld {
  protected readonly world: World
  readonly #options: PlaygroundOptions
  readonly #cluster: SimulatedCluster
  readonly #objects: ObjectRecorder
  readonly #raft = new RaftActionRunner()

  constructor(options: PlaygroundOptions) {
    super(options)
    const { cast: actors, seed } = options
    this.#options = options
    this.#objects = new ObjectRecorder(options.record)
    const record = (traceRecord: TraceRecord): void => {
      this.#raft.handleRecord(traceRecord)
      this.record(traceRecord)
    }
    const observer = { record, message: this.#objects.handleMessage, wantsDetails: true, onSend: this.#raft.handleSend }
    this.#cluster = new SimulatedCluster({ cast: actors, seed, observer })
    this.world = this.#cluster.world
  }

  override listFaults(): FaultList {
    return this.#cluster.list().value ?? { faults: this.#cluster.activeFaults, ended: [] }
  }

  protected act(action: Action): PendingResult<ActionResult> {
    if (isRaftAction(action)) return this.#performRaftAction(action)
    return isFault(action) ? this.#cluster.inject(action) : this.#performObjectAction(action)
  }

  #performRaftAction(action: RaftAction): PendingResult<ActionResult> {
    const result = this.#raft.perform(action, this.#cluster)
    const { action: actionName, targets } = action
    if (result.ok)
      this.#options.record({
        what: 'deed',
        atUs: this.nowUs,
        deed: actionName,
        text: describeAction(action),
        targets,
        isHarm: true
      })
    return { done: true, value: result }
  }

  #performObjectAction(action: ObjectAction): PendingResult<ActionResult> {
    const object = 'key' in action ? this.#objects.referenceOf(action.key) : undefined
    if ('key' in action && object === undefined) return rejectedAction(`${action.key} no longer exists.`)
    const targets = 'key' in action ? [action.key] : []
    this.#options.record({
      what: 'deed',
      atUs: this.nowUs,
      deed: action.action,
      text: describeAction(action),
      targets,
      isHarm: false
    })
    return this.#cluster.ask(api => performObjectAction(api, action, object, this.world.cluster.readAt(this.nowUs)))
  }
}
