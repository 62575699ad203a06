// Describes the actors of a simulated cluster. The caller passes them in, because this folder imports no actors and reads no files.

import type { AnyActor, Ref, RestartPolicy } from '../../runtime/actor/index.js'
import type { World } from '../../runtime/sim/index.js'
import type { Injector } from '../index.js'

export interface SimulatedCast {
  readonly supervisor: AnyActor
  /** As the plan of a cluster has them. */
  readonly machines: readonly PlannedMachine[]
  /** What the build generated, by name. */
  readonly resources: ReadonlyMap<string, Uint8Array>
  /** Those that `--controllers` asks for: a fault can name one before it has started. */
  readonly controllersOf: (wanted: readonly string[]) => { readonly ok: boolean; readonly selected?: readonly { readonly name: string }[] }
  /** The restart policy of its supervisors. */
  readonly policy?: Partial<RestartPolicy>
  /** Why no fault of that action can befall this cast. */
  readonly refusalOf?: (action: string) => string | undefined
  /** Is called before anything happens, for whoever judges the run. */
  readonly watch?: (world: World, injector: Injector) => void
}

export interface PlannedMachine {
  readonly name: string
  /** Present if a cloud runs it. */
  readonly zone?: string
  /** Any of its actors may save, and not only a member of the store. */
  readonly hasDisk?: boolean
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
  hold(held: { readonly addresses: readonly string[]; readonly parent?: string }): void
  release(held: { readonly addresses: readonly string[]; readonly parent?: string }): void
  add(child: PlannedChild): void
  drop(child: { readonly address: string }): void
}

export const supervisorOf = (machine: string): Ref<Supervisor> => `root/${machine}` as string as Ref<Supervisor>
