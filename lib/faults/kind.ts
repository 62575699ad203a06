// Kind: one entry of the catalogue. It declares a fault and says what the fault comes to, as data: the hosts do the rest.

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
  | 'machine' // A part stands for its machine.
  | 'node' // Machines with a kubelet.
  | 'link' // One or two groups of machines. The option `oneWay` leaves out the ways back.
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
  /** It ends faults and is none: it needs no target, and takes no time. */
  readonly mends?: true
  /** It can hit a node whose kubelet is no actor of this process, by that node's link to the API. */
  readonly reachesForeign?: true
  /** The host counts how often it fires. */
  readonly counts?: true
  /** Its refusal guards against a second of its kind, so a host takes one at a time. */
  readonly isExclusive?: true
  /** Throws a FaultError about options that do not go together. */
  check?(fault: FaultBase & Options): void
  /** Why it cannot have its effect in this cluster. */
  refusal?(aimed: Aimed<Options>, topology: Topology): string | undefined
  /** Adds its effect to those of the earlier faults. The faults in force are asked in turn, the oldest first. */
  impose?(conditions: Conditions, aimed: Aimed<Options>): void
  /** False: it is over as soon as its acts are done. Default: true. */
  lasts?(aimed: Aimed<Options>): boolean
  /** It keeps parts down or paused. Returns the names of those that it holds from the start, which become `hit.held`. */
  holds?(aimed: Aimed<Options>): readonly string[] | undefined
  /** After how long it is ended; default: `forMs`. */
  endsAfterMs?(fault: FaultBase & Options): number | undefined
  acts?(aimed: Aimed<Options>): readonly Act[]
  /** What was done, for the command. `said` has the host's answers to the acts, which are the default. */
  done?(aimed: Aimed<Options>, said: readonly string[]): string
  /** For the page: `You cut worker-1 off from all others`. */
  sentence(fault: FaultBase & Options): string
  readonly draws?: Draws
}

/** How `kabuki chaos run` draws a fault. Without it, the fault is drawn with its defaults, on any target that it takes. */
interface Draws {
  /** One of these sets of options is drawn. */
  readonly options?: readonly object[]
  /** It is drawn, and offered by the page, only on the machines of such a part. */
  readonly role?: 'store'
  /** It loses data for good, so it is drawn only if it is asked for by name. */
  readonly destroys?: true
}

export interface Aimed<Options = object> {
  readonly id: string
  readonly fault: FaultBase & Options
  readonly hit: Hit
}

/** What the targets came to when the fault began. */
export interface Hit {
  readonly parts: readonly NamedPart[]
  readonly machines: readonly string[]
  /** The actors that it keeps down or paused. */
  readonly held: readonly Placed[]
  /** `from>to` */
  readonly ways: readonly string[]
  /** The machines at the two ends of a link. The second list is empty for all others. */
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
