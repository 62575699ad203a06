// The types of a running cluster's status, as `kabuki status -o json` prints it.

import type { LinkCondition } from '../../runtime/actor/index.js'
import type { FloodResults } from '../flood/index.js'
import type { NetworkStatus } from '../network/index.js'

export interface ClusterStatus {
  readonly id: string
  readonly pid: number
  readonly kubernetesVersion: string
  readonly dataDir: string
  readonly kubeconfig: string
  readonly api: string
  /**
   * The API address for other machines, and this machine's routes to them. Both are absent in a cluster on one machine.
   */
  readonly advertised?: string
  readonly network?: NetworkStatus | undefined
  readonly etcd: readonly string[] // The endpoints that serve etcd's API.
  readonly keptIn: string // The real etcd and prefix that store the cluster; empty with the built-in store.
  /** The kabuki processes in this cluster. Absent if its keys were never exported. */
  readonly members?: readonly MemberLine[]
  readonly uptimeMs: number
  /** The uptime on the cluster's clock. */
  readonly clusterUptimeMs: number
  readonly clusterTime: string // The time on the cluster clock, in RFC 3339 format.
  readonly timeScale: number
  readonly timing: 'kubernetes' | 'quick'
  readonly memory: { readonly rssBytes: number }
  readonly machines: readonly MachineStatus[]
  readonly threads: readonly ThreadLine[]
  readonly actors: readonly ActorLine[]
  /** Maps each component that elects a leader to the address of the replica that was elected last. */
  readonly leaders: Readonly<Record<string, string>>
  /**
   * Maps each such component to all of this process's replicas that act as its leader now. This is absent if an earlier
   * release started the cluster.
   */
  readonly actingLeaders?: Readonly<Record<string, readonly string[]>>
  readonly faults: readonly FaultLine[] // The active faults.
  readonly cuts: readonly string[] // The cut links, as `from>to`.
  /**
   * The jitter and the rates of loss, duplication and reordering of each link, keyed by `from>to`. This is absent when
   * `slowMs` is.
   */
  readonly noise?: Readonly<Record<string, Omit<LinkCondition, 'cut' | 'delayMs'>>>
  /** The added delay of each link, keyed by `from>to`. */
  readonly slowMs: Readonly<Record<string, number>>
}

export interface MemberLine {
  readonly number: number
  readonly host: string
  readonly address?: string // The advertised address.
  readonly api: string
  readonly state: 'running' | 'down' | 'unknown' // `unknown` means that etcd is not responding.
  readonly isSelf: boolean
}

export interface ClusterStatusReport extends ClusterStatus {
  readonly problems: readonly Problem[]
  /** The missing prerequisites for traffic between machines. The cluster itself works without them. */
  readonly missing?: readonly string[]
  /** The external nodes. This is absent if there are none, or if the API cannot list them. */
  readonly foreignNodes?: readonly ExternalNodeLine[]
}

/** A node whose kubelet runs outside this process: a real node, or a node of another kabuki process. */
export interface ExternalNodeLine {
  readonly name: string
  readonly isReady: boolean
  readonly isOfKabuki: boolean
  /** This field and the next two are empty until the node's kubelet has reported them. */
  readonly address: string
  readonly kubeletVersion: string
  readonly containerRuntime: string
  /** The number of pods that have not finished. */
  readonly pods: number
}

export interface Problem {
  /** A list that is too long shows some problems of each kind. */
  readonly kind:
    | 'store'
    | 'webhook'
    | 'requests'
    | 'component'
    | 'leader'
    | 'network'
    | 'api'
    | 'node'
    | 'overloaded-pod'
    | 'deleted-pod'
    | 'workload'
  /**
   * The affected machine, actor, component or object (such as `deployments/default/web`), or one of `quorum`,
   * `network`, `webhook`, `flow-control`, `requests` and `api`.
   */
  readonly subject: string
  /** A `bad` problem does not resolve by itself; a `waiting` one may. */
  readonly level: 'bad' | 'waiting'
  readonly text: string
  /** The reason, usually as Kubernetes gives it. */
  readonly detail?: string
  /** The argument for `kabuki chaos resume` that fixes the problem. */
  readonly resume?: string
}

export interface FaultLine {
  /** The parts of its target that the fault does not reach. */
  readonly warnings?: readonly string[]
  readonly id: string
  /** The fault in `kabuki chaos` syntax. */
  readonly text: string
  readonly targets: readonly string[]
  readonly untilMs?: number
  readonly flood?: FloodResults
}

export interface MachineStatus {
  readonly name: string
  readonly state: 'up' | 'paused' | 'down'
  readonly threads: number
  /** Only a node has a pool. */
  readonly pool?: string
  /** The zone with which a node was started. */
  readonly zone?: string
}

/** The heap size and the counters are -1 while the thread does not respond. */
export interface ThreadLine {
  readonly name: string
  readonly threadId: number
  readonly state: 'running' | 'paused'
  readonly actors: number
  readonly heapUsedBytes: number
  readonly deadLetters: number
  readonly refused: number
}

export interface ActorLine {
  readonly address: string
  readonly actor: string
  readonly thread: string
  readonly state: 'running' | 'paused' | 'down' | 'held' | 'given up'
  readonly restarts: number
  /** This is -1 while the actor's thread is paused or does not respond. In the latter case, so are the next two. */
  readonly mailbox: number
  readonly turns: number
  readonly busyMs: number
  /** The facts that the actor publishes, such as role, term, leader and ready. */
  readonly [fact: string]: string | number | boolean
}
