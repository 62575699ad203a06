// The actors of a whole-cluster run. The caller passes them in, because this folder imports no actors and reads no
// files.

import type { SimulatedClusterSpec } from '../../../../faults/sim/index.js'
import type { AnyActor } from '../../../../runtime/actor/index.js'
import type { MessagePassingOptions } from '../../../../runtime/sim/index.js'

/** The size and settings of the cluster, from which its machines and actors are derived. */
export interface SimClusterConfig {
  readonly nodes: number
  readonly stores: number
  readonly apiservers: number
  readonly controllerManagers: number
  readonly schedulers: number
  readonly runtime: 'simulated'
  readonly unknownImages: 'simulate'
  readonly nodeGraceMs: number
}

export interface SimActorSpec {
  readonly address: string
  readonly actor: string
  readonly args: unknown
  readonly thread: string
}

export interface SimMachineSpec {
  readonly name: string
  readonly children: readonly SimActorSpec[]
}

export interface ClusterActors extends MessagePassingOptions, Pick<SimulatedClusterSpec, 'controllersOf'> {
  readonly supervisor: AnyActor
  readonly topology: (config: SimClusterConfig) => readonly SimMachineSpec[]
  /** The data files that the build generates, keyed by name. */
  readonly resources: ReadonlyMap<string, Uint8Array>
}
