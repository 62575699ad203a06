// An interactive cluster in virtual time, started from a seed.

import type { FaultList } from '../../../faults/index.js'
import { SimulatedCluster, type SimulatedClusterSpec } from '../../../faults/sim/index.js'
import { ObjectRecorder } from '../../../observability/history/cluster/index.js'
import type { PendingResult } from '../../../runtime/sim/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import type { Action } from '../actions/index.js'
import type { ActionResult } from '../manifests/index.js'
import { type ActionTarget, performInCluster } from './cluster-actions.js'
import { ScriptedWorld, type ScriptOptions } from './interactive-simulation-base.js'
import { RaftActionRunner } from './raft-action-runner.js'

export interface PlaygroundOptions extends ScriptOptions {
  readonly cast: SimulatedClusterSpec
}

export const playgroundFactory = (actors: SimulatedClusterSpec) => (options: ScriptOptions) =>
  new Playground({ ...options, cast: actors })

export class Playground extends ScriptedWorld {
  protected readonly cluster: SimulatedCluster
  readonly #target: ActionTarget

  constructor(options: PlaygroundOptions) {
    super(options)
    const { cast: actors, seed } = options
    const objects = new ObjectRecorder(options.record)
    const raft = new RaftActionRunner()
    const record = (traceRecord: TraceRecord): void => {
      raft.handleRecord(traceRecord)
      this.record(traceRecord)
    }
    const observer = { record, message: objects.handleMessage, wantsDetails: true, onSend: raft.handleSend }
    const cluster = new SimulatedCluster({ cast: actors, seed, observer })
    this.cluster = cluster
    this.#target = { cluster, objects, raft, inject: fault => cluster.inject(fault) }
  }

  override listFaults(): FaultList {
    return this.cluster.list().value ?? { faults: this.cluster.activeFaults, ended: [] }
  }

  protected act(action: Action): PendingResult<ActionResult> {
    return performInCluster(action, this.#target)
  }
}
