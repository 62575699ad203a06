// The type of a catalogue entry. An entry declares a fault and describes its effects as data, which the hosts then apply.

import type { Conditions } from './conditions.js'
import type { FaultBase } from './fault.js'
import type { Act } from './host.js'
import type { FaultOption } from './options.js'
import type { Placed } from './part-conditions.js'
import type { PodInfo, Topology } from './targets/topology.js'

/** What the targets of a fault are, and so which lists of its `Hit` are filled. */
export type Takes =
  | 'part' // Machines, threads and actors.
  | 'part or pod'
  | 'part or nothing'
  | 'rule' // The id of a rule of the API.
  | 'machine' // If a component is named, the fault hits its machine.
  | 'node' // Machines with a kubelet.
  | 'link' // One or two groups of machines or pods. The option `oneWay` leaves out the ways back.
  | 'pod'
  | 'future pod' // No pod needs to match yet.

export interface FaultKind<Name extends string = string, Options = object> {
  /** The fault's `action`, and its command. */
  readonly name: Name
  readonly summary: string
  readonly takes: Takes
  /** One more element of `targets`, which is one of these words. */
  readonly word?: { readonly name: string; readonly choices: readonly string[] }
  readonly options: { readonly [Field in keyof Options]-?: FaultOption }
  /** It ends other faults instead of being one. It needs no target and has no duration. */
  readonly mends?: true
  /** It can hit a node whose kubelet runs outside this process, through that node's link to the API. */
  readonly reachesForeign?: true
  /** The host counts how often it fires. */
  readonly counts?: true
  /** Its validation depends on other faults of this kind, so a host injects one at a time. */
  readonly isExclusive?: true
  /** Throws a FaultError if the options conflict. */
  check?(fault: FaultBase & Options): void
  /** Why it cannot have its effect in this cluster. */
  refusal?(aimed: Aimed<Options>, topology: Topology): string | undefined
  /** The parts of its target that it does not reach in this cluster, one sentence for each. */
  warnings?(aimed: Aimed<Options>, topology: Topology): readonly string[]
  /** Adds its effect to the conditions. Active faults are applied oldest first. */
  impose?(conditions: Conditions, aimed: Aimed<Options>): void
  /** False: it is over as soon as its acts are done. Default: true. */
  lasts?(aimed: Aimed<Options>): boolean
  /** It keeps parts down or paused. Returns the names of those that it holds from the start, which become `hit.held`. */
  holds?(aimed: Aimed<Options>): readonly string[] | undefined
  /** The time after which it ends. Default: `forMs`. */
  endsAfterMs?(fault: FaultBase & Options): number | undefined
  acts?(aimed: Aimed<Options>): readonly Act[]
  /** The message that the command prints. Default: `said`, the host's descriptions of the acts. */
  done?(aimed: Aimed<Options>, said: readonly string[]): string
  /** The text for the dashboard: `You cut worker-1 off from all others`. */
  sentence(fault: FaultBase & Options): string
  readonly draws?: Draws
}

/** How `kabuki chaos run` draws a fault. Without it, the fault is drawn with its defaults, on any target that it takes. */
interface Draws {
  /** One of these sets of options is drawn. */
  readonly options?: readonly object[]
  /** It is drawn, and offered by the dashboard, only for machines that run this component. */
  readonly role?: 'store'
  /** It loses data permanently, so it is drawn only if it is requested by name. */
  readonly destroys?: true
}

export interface Aimed<Options = object> {
  readonly id: string
  readonly fault: FaultBase & Options
  readonly hit: Hit
}

/** What the targets resolved to when the fault began. */
export interface Hit {
  readonly parts: readonly NamedPart[]
  readonly machines: readonly string[]
  /** The actors that it keeps down or paused. */
  readonly held: readonly Placed[]
  /** `from>to` */
  readonly ways: readonly string[]
  /** The machines, or the keys of the pod selections, at the two ends of a link. The second list is empty for all others. */
  readonly sides: readonly [readonly string[], readonly string[]]
  readonly pods: readonly PodInfo[]
  /** The pods for conditions, which also hit those that come later: a selector stays one, while globs and picks become names. */
  readonly selections: readonly PodSelection[]
}

export interface NamedPart {
  readonly kind: 'machine' | 'thread' | 'actor'
  readonly name: string
}

export interface PodSelection {
  readonly namespace: string
  readonly name?: string
  readonly selector?: string
}

export const noHit: Hit = { parts: [], machines: [], held: [], ways: [], sides: [[], []], pods: [], selections: [] }
