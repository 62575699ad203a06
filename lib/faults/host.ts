// Host: what a cluster does for the injector, on threads or in the simulator.

import type { Conditions } from './conditions.js'
import type { Answer, Steps } from './steps.js'
import type { Topology, Wanted } from './targets/topology.js'

/** What is done once, when a fault begins. Everything that lasts is a condition. */
export type Act =
  /** Ends what runs in that part now. `stayDown` and `forMs` say for how long the conditions keep it down. */
  | {
      readonly act: 'kill'
      readonly target: string
      readonly power: boolean
      readonly stayDown: boolean
      readonly forMs?: number | undefined
    }
  /** Its node's kubelet sends SIGKILL to its containers. */
  | {
      readonly act: 'killPod'
      readonly node: string
      readonly pod: { readonly namespace: string; readonly name: string; readonly container?: string }
    }
  /** Damages what that member of the store has saved. */
  | { readonly act: 'corrupt'; readonly member: string }
  /** Lets go of what that rule of the API holds, or what all do. */
  | { readonly act: 'letGo'; readonly rule: string | undefined }
  /** The conditions pause it. The act lets the host reject the target, start it first, and say what was paused. */
  | { readonly act: 'pause'; readonly target: string }
  /** Kills the machine and removes its instance. */
  | { readonly act: 'terminate'; readonly machine: string; readonly forMs?: number | undefined }

/** An act that needs a running target to have its full effect. */
export const needsRunning = (act: Act): act is Extract<Act, { readonly act: 'kill' | 'pause' }> =>
  act.act === 'pause' || (act.act === 'kill' && !act.stayDown && act.forMs === undefined)

export interface FaultHost {
  /** Real time. */
  nowMs(): number
  /** Runs those steps after that long. Returns what cancels it. */
  after(delayMs: number, steps: () => Steps<unknown>): () => void
  topology(wanted: Wanted): Answer<Topology>
  /** It is asked about all acts of a fault before the first is performed. */
  refusalOf(act: Act): Answer<string | undefined>
  /** Starts a controller that nothing has needed yet, or waits for a restart, so that the act finds its target running. */
  prepare(act: Act): Answer<void>
  /** Answers soon whatever is broken. What is down learns the conditions when it is back. */
  impose(conditions: Conditions): Answer<void>
  /** It is called after the conditions of its fault were imposed. Answers what was done, in words. */
  perform(act: Act): Answer<string>
  hits(): Answer<Hits>
}

/** By the id of each fault that counts: how often it has fired, how much it holds back now, and how many watches have missed an event by it. */
export type Hits = Readonly<Record<string, { readonly hits: number; readonly held?: number; readonly missed?: number }>>
