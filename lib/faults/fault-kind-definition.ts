// The type of a catalogue entry. An entry holds all that is special about a kind of fault: its targets and options, its
// start, its lasting effects, its end and its result. The injector and the hosts know no kind by name.

import type { FloodedService } from '../kubernetes/flood/index.js'
import type { FaultConditions } from './combined-fault-effects.js'
import type { PlacedComponent } from './down-and-paused-actors.js'
import type { FaultBase } from './fault.js'
import type { FaultMiss } from './fault-misses.js'
import type { FaultCounts, HostAction } from './injector-backend-interface.js'
import type { FaultOption } from './options.js'
import type { FaultTopology, PodInfo } from './targets/topology.js'

/** The type of targets that a fault accepts. It determines which lists of its `AffectedTargets` are filled. */
export type TargetType =
  | 'part' // Machines, threads and actors.
  | 'component' // Like `'part'`, but the fault rejects a whole node.
  | 'server' // API servers or a Service. The `fromNodes` option also fills `clients`.
  | 'part or pod'
  | 'part or nothing'
  | 'rule' // The ID of an API rule.
  | 'machine' // If a component is named, the fault hits its machine.
  | 'pod or machine'
  | 'node' // Machines with a kubelet.
  | 'link' // One or two groups of machines or pods. The `oneWay` option excludes the reverse direction.
  | 'pod'
  | 'future pod' // Like `'pod'`, but no matching pod has to exist yet.

/** What the code that ends, plans or judges faults needs to know of a kind. */
export type FaultTrait =
  | 'outage' // Clients lose the target, so an experiment can expect a failover.
  | 'diagnosed' // An experiment explains failed calls by the loss of the target.
  | 'silencing' // A node stops renewing its Lease, so random plans may move the clock past its grace period.
  | 'freezing' // The target's pods keep their connections, and only their kubelet can make them continue.
  | 'permanent' // `resume` ends the fault only if it names the machine.
  | 'delaying' // Real pods need a tunnel, in which their packets are held back.
  | 'rule' // The fault is an API rule, whose requests `release` lets go.
  | 'noun' // Its name can stand in a phrase such as "the kill of worker-1".

export interface FaultKind<Name extends string = string, Options = object> {
  /** The fault's `action`, which is also the name of its command. */
  readonly name: Name
  readonly summary: string
  readonly targetType: TargetType
  readonly traits?: readonly FaultTrait[]
  /** The most faults of this kind that can be active together. */
  readonly activeMax?: number
  /** An additional element of `targets` that must be one of the given choices. */
  readonly extraArgument?: { readonly name: string; readonly choices: readonly string[] }
  readonly options: { readonly [Field in keyof Options]-?: FaultOption }
  /** True for entries such as `heal`, which end other faults. They need no target and have no duration. */
  readonly endsFaults?: true
  /**
   * Returns whether the fault can only hit a component that is running. It then waits for a controller's manager to
   * lead.
   */
  readonly needsRunningComponent?: (fault: { readonly stayDown?: boolean; readonly forMs?: number }) => boolean
  /**
   * True if the fault can affect an external node, whose kubelet runs outside this process, through that node's link to
   * the API.
   */
  readonly supportsExternalNodes?: true
  /** True if a fault on nodes also takes control plane machines. A glob matches those only if it matches no node. */
  readonly takesControlPlane?: true
  /** True if the host counts how often the fault fires. */
  readonly countsHits?: true
  /** Returns true if the fault does nothing until a container of its pods starts. */
  actsOnlyOnStart?(fault: FaultBase & Options): boolean
  /** True if validation depends on other faults of this kind, so that a host must inject them one at a time. */
  readonly isExclusive?: true
  /** Throws a FaultError if the options conflict. */
  check?(fault: FaultBase & Options): void
  /** Returns the reason why the fault cannot take effect in this cluster, if any. */
  rejection?(resolved: ResolvedFault<Options>, topology: FaultTopology): string | undefined
  /** Returns the parts of the target that the fault cannot affect in this cluster. */
  misses?(resolved: ResolvedFault<Options>, topology: FaultTopology): readonly FaultMiss[]
  /** Returns advice, and what users may expect of the fault although it would not happen in Kubernetes either. */
  warnings?(resolved: ResolvedFault<Options>, topology: FaultTopology): readonly string[]
  /** Adds the fault's effect to the conditions. Active faults are applied oldest first. */
  addConditions?(conditions: FaultConditions, resolved: ResolvedFault<Options>): void
  /** Returns false if the fault ends as soon as its actions are done. The default is true. */
  staysActive?(resolved: ResolvedFault<Options>): boolean
  /**
   * Defined for faults that keep components down or paused. Returns the names of the components that are held from the
   * start, which become `hit.held`.
   */
  heldComponents?(resolved: ResolvedFault<Options>, topology: FaultTopology): readonly string[] | undefined
  /** Returns the time after which the fault ends. The default is `forMs`. */
  endsAfterMs?(fault: FaultBase & Options): number | undefined
  /** Returns what the host does once, to start the fault. */
  actions?(resolved: ResolvedFault<Options>, topology: FaultTopology): readonly HostAction[]
  /**
   * Returns the message that the command prints. The default is `descriptions`, the host's descriptions of the actions.
   */
  resultMessage?(resolved: ResolvedFault<Options>, descriptions: readonly string[]): string
  /** Returns the targets after one of the fault's machines has shut down. The duration counts from then. */
  afterPowerOff?(hit: AffectedTargets, machine: string, topology: FaultTopology): AffectedTargets
  /** Returns a description of the counts, to replace one such as `fired 3 times`. */
  formatCounts?(counts: FaultCounts): string | undefined
  /** Returns the counts that change as the fault ends. If there are any, the counts are still updated afterwards. */
  countsAtEnd?(counts: FaultCounts): FaultCounts | undefined
  /** Returns the text for the dashboard, such as `You cut worker-1 off from all others`. */
  sentence(fault: FaultBase & Options): string
  readonly random?: RandomFaultOptions
}

/** Controls how this fault is generated at random. Without it, the fault gets its default options and any target. */
interface RandomFaultOptions {
  /** One of these sets of options is chosen at random. */
  readonly options?: readonly object[]
  /** The fault is generated, and offered by the dashboard, only for machines that run this component. */
  readonly role?: 'store'
  /** The fault is generated only for the machines whose data may be lost, if the caller names them. */
  readonly destroysData?: true
  /** The fault is generated only for actors with these roles. */
  readonly roles?: readonly string[]
  /** The fault is generated only if it is requested by name, as when it destroys data. */
  readonly isOptIn?: true
}

export interface ResolvedFault<Options = object> {
  readonly id: string
  readonly fault: FaultBase & Options
  readonly hit: AffectedTargets
}

/** The components, machines, links and pods that a fault's targets resolved to when it started. */
export interface AffectedTargets {
  readonly parts: readonly ComponentTarget[]
  readonly machines: readonly string[]
  /** The actors that the fault keeps down or paused. */
  readonly held: readonly PlacedComponent[]
  /** The affected one-way links, each in the form `from>to`. */
  readonly ways: readonly string[]
  /** The machines or pod selection keys at the two ends of a link. An empty second list means "all others". */
  readonly sides: readonly [readonly string[], readonly string[]]
  readonly pods: readonly PodInfo[]
  /**
   * The pods to which conditions apply, including pods that are created later. A label selector is kept as it is, while
   * globs and `pick` are resolved to names.
   */
  readonly selections: readonly PodSelection[]
  /** The nodes from which a flood is sent. */
  readonly clients?: readonly string[]
  /** A Service, and the API servers at which it can be looked up. */
  readonly service?: FloodedService & { readonly apiservers: readonly string[] }
}

export interface ComponentTarget {
  readonly kind: 'machine' | 'thread' | 'actor'
  readonly name: string
  /** The addresses of a controller manager's controllers, including those that have not started. */
  readonly controllers?: readonly string[]
}

export interface PodSelection {
  readonly namespace: string
  readonly name?: string
  readonly selector?: string
}

export const noTargets: AffectedTargets = {
  parts: [],
  machines: [],
  held: [],
  ways: [],
  sides: [[], []],
  pods: [],
  selections: []
}
