// Status: the state of a running cluster's parts, and its problems, as `kabuki status -o json` prints them.

import type { LinkCondition } from '../../runtime/actor/index.js'
import type { NetworkStatus } from '../network/index.js'

export interface ClusterStatus {
  readonly id: string
  readonly pid: number
  readonly kubernetesVersion?: string // Absent: the cluster was started by an earlier release.
  readonly dataDir: string
  readonly kubeconfig: string
  readonly api: string
  /** Where other machines find the API, and what this one has of the routes between them. Absent: the cluster is on one machine. */
  readonly advertised?: string
  readonly network?: NetworkStatus | undefined
  readonly etcd: readonly string[] // Where etcd's API is answered.
  readonly keptIn: string // The real etcd that keeps the cluster, and where in it; empty: stores of its own do.
  readonly members?: readonly MemberLine[] // The kabukis that are this cluster. Absent: its keys were never handed over.
  readonly uptimeMs: number
  readonly clusterTime: string // RFC 3339
  readonly timeScale: number
  readonly memory: { readonly rssBytes: number }
  readonly machines: readonly MachineStatus[]
  readonly threads: readonly ThreadLine[]
  readonly actors: readonly ActorLine[]
  readonly leaders: Readonly<Record<string, string>> // Elected component -> the address of its leader.
  readonly faults?: readonly FaultLine[] // Those in force. Absent: the cluster was started by an earlier release.
  readonly cuts: readonly string[] // `from>to`
  /** By `from>to`: the jitter of links, and the shares that they lose, double or reorder. Absent as `slowMs` is. */
  readonly noise?: Readonly<Record<string, Omit<LinkCondition, 'cut' | 'delayMs'>>>
  readonly slowMs?: Readonly<Record<string, number>> // By `from>to`. Absent: the cluster was started by an earlier release.
}

export interface MemberLine {
  readonly number: number
  readonly host: string
  readonly address?: string // The one that it advertises.
  readonly api: string
  readonly state: 'running' | 'down' | 'unknown' // Unknown: etcd does not answer.
  readonly isSelf: boolean
}

/** What the command prints: the cluster's own status, and the problems that `problemsOf` finds. */
export interface JudgedStatus extends ClusterStatus {
  readonly problems: readonly Problem[]
  /** What traffic between machines lacks. The cluster works by itself without it. */
  readonly missing?: readonly string[]
  /** Absent: there are none, or the API does not list them. */
  readonly foreignNodes?: readonly ForeignNodeLine[]
}

/** A node whose kubelet is no actor of this process: a real one, or one of another kabuki. */
export interface ForeignNodeLine {
  readonly name: string
  readonly isReady: boolean
  readonly isOfKabuki: boolean
  /** These three are empty until its kubelet has reported them. */
  readonly address: string
  readonly kubeletVersion: string
  readonly containerRuntime: string
  /** Those that have not ended. */
  readonly pods: number
}

export interface Problem {
  /** A machine, an actor, a component, an object as `deployments/default/web`; or `quorum`, `network`, `api`. */
  readonly subject: string
  /** `bad`: it does not pass by itself. `waiting`: it may. */
  readonly level: 'bad' | 'waiting'
  readonly text: string
  /** Why, mostly in the words of Kubernetes. */
  readonly detail?: string
  /** What `kabuki chaos resume` has to be given to end it. */
  readonly resume?: string
}

export interface FaultLine {
  readonly id: string
  /** As the words of its command. */
  readonly text: string
  /** What was hit. */
  readonly targets: readonly string[]
  readonly untilMs?: number
}

export interface MachineStatus {
  readonly name: string
  readonly state: 'up' | 'paused' | 'down'
  readonly threads: number
}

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
  readonly mailbox: number
  readonly turns: number
  readonly busyMs: number
  /** What it shows of itself: role, term, leader, ready and the like. */
  readonly [fact: string]: string | number | boolean
}
