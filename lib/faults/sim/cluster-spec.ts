// Describes the actors of a simulated cluster. The caller passes them in, because this folder imports no actors and
// reads no files.

import type { AnyActor, Ref, RestartPolicy } from '../../runtime/actor/index.js'
import type { World } from '../../runtime/sim/index.js'
import type { Injector } from '../index.js'

export interface SimulatedClusterSpec {
  readonly supervisor: AnyActor
  /** The machines and their actors, as given by the cluster's topology. */
  readonly machines: readonly PlannedMachine[]
  /** The resources that the build generated, by name. */
  readonly resources: ReadonlyMap<string, Uint8Array>
  /** Returns the controllers that `--controllers` selects, so that a fault can target one before it has started. */
  readonly controllersOf: (requested: readonly string[]) => {
    readonly ok: boolean
    readonly selected?: readonly { readonly name: string }[]
  }
  /** If set, a kill of a restarting target is rejected instead of waiting, so it cannot land after a planned heal. */
  readonly rejectsLateKills?: true
  /** If set, faults can lose, duplicate and reorder messages. By default, they travel over connections. */
  readonly sendsDatagrams?: true
  /** The restart policy of the supervisors. */
  readonly policy?: Partial<RestartPolicy>
  /** Returns the reason why this cluster does not support a kind of fault, if any. */
  readonly rejectionOf?: (action: string) => string | undefined
  /** Called before the simulation starts, so that checkers can observe the run. */
  readonly watch?: (world: World, injector: Injector) => void
}

export interface PlannedMachine {
  readonly name: string
  readonly pool?: string
  readonly zone?: string
  readonly isCloudInstance?: true
  /** True if any actor on the machine can write to its disk, rather than only a store member. */
  readonly hasDisk?: boolean
  /** If set, the machine runs nothing until `SimulatedCluster.startMachine` starts it. */
  readonly startsLater?: true
  readonly children: readonly PlannedChild[]
}

export interface PlannedChild {
  readonly address: string
  readonly actor: string
  readonly args: unknown
  readonly thread: string
}

/** The part of a supervisor's protocol that faults use. */
interface Supervisor {
  hold(request: { readonly addresses: readonly string[]; readonly parent?: string }): void
  release(request: { readonly addresses: readonly string[]; readonly parent?: string }): void
  add(child: PlannedChild): void
  revise(child: PlannedChild): void
  drop(child: { readonly address: string }): void
}

export const supervisorOf = (machine: string): Ref<Supervisor> => `root/${machine}` as string as Ref<Supervisor>
