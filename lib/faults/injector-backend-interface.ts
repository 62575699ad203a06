// The interface that a cluster, on threads or in the simulator, implements for the injector.

import type { FloodResults } from '../kubernetes/flood/index.js'
import type { Flow } from '../runtime/actor/index.js'
import type { ActionEntry, FaultEntry } from '../runtime/trace/index.js'
import type { FaultSteps, HostResult } from './await-results-in-generators.js'
import type { FaultConditions } from './combined-fault-effects.js'
import type { FaultBase, FaultError } from './fault.js'
import type { FaultTopology, TopologyQuery } from './targets/topology.js'

/** A one-time action at the start of a fault. Lasting effects are conditions instead. */
export type HostAction =
  /** Kills the target immediately. `stayDown` and `forMs` specify how long the conditions keep it down. */
  | {
      readonly act: 'kill'
      readonly target: string
      readonly power: boolean
      readonly stayDown: boolean
      readonly forMs?: number | undefined
    }
  /** Begins the graceful shutdown of the target, which the conditions keep down afterwards. */
  | { readonly act: 'stop'; readonly target: string }
  /** Runs a flow that can call any actor. It returns a description of what was done, or an error. */
  | {
      readonly act: 'run'
      readonly flow: (faultId: string, conditions: () => FaultConditions) => Flow<string | FaultError>
      /** The pod whose containers the flow kills, as `pod/NAMESPACE/NAME`. */
      readonly killedPod?: string
    }
  /** Corrupts the data that a store member has saved. The options are only set if `corruptsAnyStoreFile` is. */
  | {
      readonly act: 'corrupt'
      readonly member: string
      readonly bits?: number | undefined
      readonly truncate?: boolean | undefined
    }
  /** Corrupts files in the faulty volumes of these pods. */
  | {
      readonly act: 'corruptFiles'
      readonly pods: readonly { readonly namespace: string; readonly name: string }[]
      readonly path: string | undefined
      readonly bits: number | undefined
      readonly truncate: boolean | undefined
    }
  /** Releases the requests that this API rule holds, or that all rules hold. */
  | { readonly act: 'letGo'; readonly rule: string | undefined }
  /**
   * The pause itself is applied through the conditions. This action lets the host reject the target, start it first,
   * and describe what was paused.
   */
  | { readonly act: 'pause'; readonly target: string }
  /** Kills the machine and removes its instance. */
  | { readonly act: 'terminate'; readonly machine: string; readonly forMs?: number | undefined }

/** How long an action waits for a target that is restarting. */
export const restartMsMax = 10_000

/** Returns whether an action needs a running target to have its full effect. */
export const needsRunningTarget = (
  action: HostAction
): action is Extract<HostAction, { readonly act: 'kill' | 'pause' }> =>
  action.act === 'pause' || (action.act === 'kill' && !action.stayDown && action.forMs === undefined)

/** A file of a faulty volume that a fault has changed. */
export interface DamagedFile {
  /** The claim, as `namespace/name`. */
  readonly claim: string
  /** The path in a container, or a relative path in the volume if no container sees the file. */
  readonly path: string
  readonly change: 'lost' | 'torn' | 'removed' | 'restored' | 'reverted' | 'permissions' | 'flipped' | 'truncated'
  /** The first byte that was flipped or cut off. */
  readonly offset?: number
  /** How many bits were flipped. */
  readonly bits?: number
  /** How many bytes were unsynced or cut off. */
  readonly bytes?: number
}

/** The result of an action that can change files. */
export interface ActionReport {
  readonly description: string
  readonly files: readonly DamagedFile[]
}

export interface FaultHost {
  /** Returns the current time on the real clock. */
  nowMs(): number
  /** Runs the generator that `steps` returns after a delay. Returns a function that cancels the timer. */
  after(delayMs: number, steps: () => FaultSteps<unknown>): () => void
  topology(query: TopologyQuery): HostResult<FaultTopology>
  /** Describes the components that the fault misses, if the topology does not reveal them. Called after `topology`. */
  misses?(fault: FaultBase): HostResult<readonly string[]>
  /**
   * Returns the reason to reject an action, if any. All actions of a fault are checked before the first is performed.
   */
  rejectionOf(action: HostAction): HostResult<string | undefined>
  /** Ensures that the action's target is running, by starting a lazily started controller or waiting for a restart. */
  prepare(action: HostAction): HostResult<void>
  /**
   * Applies the conditions. It returns promptly even if components are down, and they receive the conditions when they
   * restart.
   */
  applyConditions(conditions: FaultConditions): HostResult<void>
  /** Performs an action after the fault's conditions have been applied. Returns a description of what was done. */
  perform(action: HostAction, faultId: string): HostResult<string | ActionReport>
  hitCounts(): HostResult<FaultHitCounts>
  /** Adds an entry to the cluster's history, if it keeps one. */
  record?(entry: FaultEntry | ActionEntry): void
}

export interface FaultCounts {
  /** How often the fault has fired. Present for API rules and floods. */
  readonly hits?: number
  /** How many requests and watches the rule is currently holding. */
  readonly held?: number
  /** How many watches missed an event because of the rule. Absent if none did. */
  readonly missed?: number
  /** What became of a flood's requests. */
  readonly flood?: FloodResults
}

/** The counts of each fault, by its ID. */
export type FaultHitCounts = Readonly<Record<string, FaultCounts>>
