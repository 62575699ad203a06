// The interface that a cluster, on threads or in the simulator, implements for the injector.

import type { Conditions } from './conditions.js'
import type { FaultBase } from './fault.js'
import type { Answer, Steps } from './steps.js'
import type { Topology, Wanted } from './targets/topology.js'

/** A one-time action at the start of a fault. Lasting effects are conditions instead. */
export type Act =
  /** Kills the target now. `stayDown` and `forMs` say how long the conditions keep it down. */
  | {
      readonly act: 'kill'
      readonly target: string
      readonly power: boolean
      readonly stayDown: boolean
      readonly forMs?: number | undefined
    }
  | PodAct
  /** Damages what that member of the store has saved. */
  | { readonly act: 'corrupt'; readonly member: string }
  /** Releases the requests that this API rule holds, or that all rules hold. */
  | { readonly act: 'letGo'; readonly rule: string | undefined }
  /** The conditions pause it. The act lets the host reject the target, start it first, and say what was paused. */
  | { readonly act: 'pause'; readonly target: string }
  /** Kills the machine and removes its instance. */
  | { readonly act: 'terminate'; readonly machine: string; readonly forMs?: number | undefined }

/** `killPod` has the node's kubelet send SIGKILL to the containers. `pausePod` waits until the conditions have paused them. */
export interface PodAct {
  readonly act: 'killPod' | 'pausePod'
  readonly node: string
  readonly pod: { readonly namespace: string; readonly name: string; readonly container?: string }
}

/** An act that needs a running target to have its full effect. */
export const needsRunning = (act: Act): act is Extract<Act, { readonly act: 'kill' | 'pause' }> =>
  act.act === 'pause' || (act.act === 'kill' && !act.stayDown && act.forMs === undefined)

export interface FaultHost {
  /** Real time. */
  nowMs(): number
  /** Runs the steps after a delay. Returns a function that cancels them. */
  after(delayMs: number, steps: () => Steps<unknown>): () => void
  topology(wanted: Wanted): Answer<Topology>
  /** What the fault misses for reasons that the topology does not show. Called after `topology`. */
  warnings?(fault: FaultBase): Answer<readonly string[]>
  /** Called for every act of a fault before the first one is performed. */
  refusalOf(act: Act): Answer<string | undefined>
  /** Starts a controller that nothing has needed yet, or waits for a restart, so that the act finds its target running. */
  prepare(act: Act): Answer<void>
  /** Returns promptly even if components are down. They receive the conditions when they restart. */
  impose(conditions: Conditions): Answer<void>
  /** Called after the fault's conditions are imposed. Returns a description of what was done. */
  perform(act: Act): Answer<string>
  hits(): Answer<Hits>
}

/** By fault id: how often it fired, how many requests it holds now, and how many watches missed an event because of it. */
export type Hits = Readonly<Record<string, { readonly hits: number; readonly held?: number; readonly missed?: number }>>
