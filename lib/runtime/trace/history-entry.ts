// Defines the entries of a cluster's history, which say what changed, who changed it and why. Components record them,
// and `lib/observability/history` reads them.
//
// An entry names an object as `Kind.group/namespace/name`, such as `Pod/default/web-0` or `Node//worker-1`. It never
// holds an object's data.

/**
 * What led to a change. A string is the ID of a decision. A number is the revision of a write, which is all that traces
 * before format 5 have.
 */
export type Cause =
  | number
  | string
  | WriteCause
  | StateCause
  | ObjectCause
  | DeletionCause
  | FaultCause
  | MachineFaultCause
  | ExitCause
  | SilenceCause
  | RequestCause
  | ServiceCause
  | CacheCause
  | MissingContainerCause
  | ForgottenPodCause

/** Identifies a write. Its revision alone does not, because the store counts again from that of a restored backup. */
export interface WriteId {
  readonly revision: number
  /** The object's UID and generation, as `stampOf` gives them. Traces before format 5 lack it. */
  readonly stamp?: string | undefined
}

export interface WriteCause extends WriteId {
  readonly type: 'write'
}

/** The write that gave one aspect of an object the value that it had after another write. */
export interface StateCause extends WriteId {
  readonly type: 'state'
  /** The last write that changed any of these counts. */
  readonly aspects: readonly string[]
}

/** The last important change of an object, for an author that knows only its name. There need not be one. */
export interface ObjectCause {
  readonly type: 'object'
  readonly object: string
}

/** The removal of an object. Without a UID, it is the last removal of an object with this name. */
export interface DeletionCause {
  readonly type: 'deletion'
  readonly object: string
  readonly uid?: string | undefined
}

export interface FaultCause {
  readonly type: 'fault'
  readonly id: string
}

/** The faults of one kind that are active on a machine. It is for conditions that only such a fault creates. */
export interface MachineFaultCause {
  readonly type: 'machineFault'
  readonly machine: string
  readonly action: string
}

/**
 * The first exit of an actor in the last `withinMs`. Without a time, it is the last exit, and there need not be one.
 */
export interface ExitCause {
  readonly type: 'exit'
  readonly address: string
  readonly withinMs?: number | undefined
}

/** The author has had no heartbeat from an actor for some time. */
export interface SilenceCause {
  readonly type: 'silence'
  readonly address: string
  readonly forMs: number
  /**
   * The Lease that carries the heartbeat, and its last write that the author saw. Without it, heartbeats are messages.
   */
  readonly lease?: (WriteId & { readonly object: string }) | undefined
  /** The object under which the sender records why it stops. The default is the Lease. */
  readonly reportedOn?: string | undefined
}

/** For some time, the author has not been able to reach the store's majority through any of these servers. */
export interface RequestCause {
  readonly type: 'request'
  readonly servers: readonly string[]
  readonly forMs: number
  /** The plural name of the requested resource. */
  readonly resource?: string | undefined
  /** Set if the server responded with an error of its own, so that the link to it is not the cause. */
  readonly hasResponded?: true | undefined
}

/** For some time, the author has had no response from the pods of a Service. */
export interface ServiceCause {
  readonly type: 'service'
  readonly object: string
  /** The pod that the author connected to. It is absent if the Service had no ready endpoint. */
  readonly pod?: string | undefined
  readonly forMs: number
}

/**
 * The author has read the object from an API server's cache. That is a cause only if the object had been removed
 * before.
 */
export interface CacheCause {
  readonly type: 'cache'
  readonly server: string
  readonly uid: string
  /** The author sent its request within this time. */
  readonly withinMs: number
}

/** A container runs according to the status of the effect's pod, but its runtime does not have it. */
export interface MissingContainerCause {
  readonly type: 'missingContainer'
  /** The actor that held the container. */
  readonly address: string
  /** The container was started within this time. */
  readonly withinMs: number
}

/** The author counts these pods as running. One of them is a cause only if a restore has removed it from the store. */
export interface ForgottenPodCause {
  readonly type: 'forgottenPod'
  readonly objects: readonly string[]
}

/** Why some work is done. It travels with the work, and with each write that the work makes. */
export interface Attribution {
  readonly causes: readonly Cause[]
  /** The clause that follows "because", such as `its toleration of 300 s had expired`. */
  readonly reason?: string | undefined
  /** The name of the controller that decided, if its actor runs several. */
  readonly author?: string | undefined
  /**
   * Set if the causes are several changes that were handled together. Any one of them may have been the deciding one.
   */
  readonly isBatch?: true | undefined
}

/** A committed write. */
export interface WriteEntry extends WriteId {
  readonly type: 'write'
  readonly object: string
  /** The plural name of the object's resource. */
  readonly resource: string
  /** The revision that the write replaced, or 0 if it created the object. */
  readonly previous: number
  /** The address of the actor that sent the request. A request from outside has a user and a program instead. */
  readonly from?: string | undefined
  readonly user?: string | undefined
  readonly program?: string | undefined
  readonly subresource?: string | undefined
  /** The aspects that changed, such as `Ready` or `replicas`, or else `created` or `deleted`. */
  readonly changes: readonly string[]
  /** The values of the object's aspects after the write. */
  readonly state?: Readonly<Record<string, string>> | undefined
  /** The paths of the first fields of the spec that changed, and how many more there are. */
  readonly fields?: readonly string[] | undefined
  readonly moreFields?: number | undefined
  readonly images?: readonly ImageChange[] | undefined
  /** The UID of a removed object. */
  readonly uid?: string | undefined
  readonly why?: Attribution | undefined
}

export interface ImageChange {
  readonly container: string
  readonly from: string
  readonly to: string
}

/** Something that a component did or observed without writing to the API, such as killing a container. */
export interface DecisionEntry {
  readonly type: 'decision'
  readonly id: string
  /** The object that it concerns, or the name of a replicated component, such as `store`. */
  readonly object: string
  /** The words that follow the author's name. `{}` stands for the object: `killed the container web of {}`. */
  readonly action: string
  readonly why: Attribution
}

/**
 * The reason why a component holds back its work on an object. It lasts until the holder's next entry on that object.
 */
export interface HoldEntry {
  readonly type: 'hold'
  /** The name of a controller or the address of a kubelet. */
  readonly holder: string
  /** An empty name ends all holds of this holder, which has just started. */
  readonly object: string
  /** The words that follow the holder's name, with `{}` for the object. They are empty once the hold has ended. */
  readonly text: string
  readonly causes?: readonly Cause[] | undefined
  /** The name of the controller that holds back, if its actor runs several. */
  readonly author?: string | undefined
  /** The objects that must change first. */
  readonly waitsFor?: readonly string[] | undefined
  /**
   * The object waits for the holder's rate limit, among its requests or behind them in its work queue, or it waits
   * among a kubelet's statuses. The objects of a line are served in the order of their entries.
   */
  readonly line?: 'requests' | 'queue' | 'statuses' | undefined
}

export type FaultEffect = 'down' | 'paused' | 'cut' | 'degraded' | 'clock' | 'disk' | 'api' | 'other'

/** The start of a fault, a change of its targets, or its end. */
export interface FaultEntry {
  readonly type: 'fault'
  readonly phase: 'began' | 'changed' | 'ended'
  readonly id: string
  readonly action: string
  /** A sentence such as `You kill worker-1`. */
  readonly text: string
  readonly effect: FaultEffect
  /** The affected machines and actors, and links in the form `from>to`, where `*` stands for any machine. */
  readonly targets: readonly string[]
  /** The targets as the user wrote them, such as `zone/a`. */
  readonly selectors?: readonly string[] | undefined
  /** The first of the affected pods that existed when the fault began. */
  readonly pods?: readonly string[] | undefined
  /** Set if the fault is over once it has struck, like a kill after which the target restarts. */
  readonly isInstant?: true | undefined
  /** Set if this is an administrator's operation, such as replacing a store member. It is always instant. */
  readonly isOperation?: true | undefined
  /** How strong a fault of a link, disk or clock is. Releases before 0.8.0 did not record it. */
  readonly strength?: FaultStrength | undefined
  /** The components that were leaders when the fault began, among its targets or on its machines. */
  readonly leaders?: readonly string[] | undefined
  /** Set if the fault has ended because its time was up. */
  readonly isExpired?: true | undefined
}

/** Something that was done to the cluster from outside and is not a fault of the catalogue, such as a heal. */
export interface ActionEntry {
  readonly type: 'action'
  readonly id: string
  readonly action: string
  /** A sentence such as `You scale web to 3`. */
  readonly text: string
  /** The affected machines, actors or keys of objects. */
  readonly targets: readonly string[]
  readonly isHarm?: true | undefined
  /** If set, this entry says that the earlier action or fault with this ID has failed. The reason may be empty. */
  readonly failure?: string | undefined
}

/** A change in the life of a component. Its supervisor records the first three, and a store member the others. */
export interface ComponentEntry {
  readonly type: 'component'
  readonly component: string
  readonly event: 'started' | 'restarted' | 'exited' | 'lost leader' | 'log damaged' | 'rejoined'
  readonly reason?: string | undefined
  readonly causes?: readonly Cause[] | undefined
}

/** The store's data has been replaced with a backup. The writes after the backup are lost, and revisions may repeat. */
export interface RestoreEntry {
  readonly type: 'restore'
  /** The ID of the operation, which is recorded as a fault. */
  readonly id: string
  readonly backupRevision: number
  /** The Raft term in which the backup was taken. It is absent if the backup is from another cluster. */
  readonly backupTerm?: number | undefined
  /** The revision and the term from which the store goes on. The term is higher than any before. */
  readonly revision: number
  readonly term: number
}

export interface FaultStrength {
  /** The longest time that is added to a message or a sync, or by which timers fire early. */
  readonly delayMs: number
  /** The fraction of messages or syncs that fail. */
  readonly failShare: number
  /** The speed of a clock. */
  readonly rate: number
  /** How far a wall clock is ahead. */
  readonly offsetMs?: number | undefined
}

/** A fault of the API has affected a request or a watch of an actor. */
export interface FaultHitEntry {
  readonly type: 'hit'
  readonly id: string
  readonly client: string
}

/** An API server has kept an actor waiting for a response, for much of the time that the request had. */
export interface StallEntry {
  readonly type: 'stall'
  readonly client: string
  /** The plural name of the requested resource. */
  readonly resource: string
  readonly causes: readonly Cause[]
}

/** A lossy link has dropped a message of the actor that records this. */
export interface DropEntry {
  readonly type: 'drop'
  readonly to: string
}

export type HistoryEntry =
  | WriteEntry
  | DecisionEntry
  | HoldEntry
  | FaultEntry
  | ActionEntry
  | ComponentEntry
  | RestoreEntry
  | FaultHitEntry
  | StallEntry
  | DropEntry

/** Each tier has its own limit, so that heartbeats cannot push out changes, and changes cannot push out faults. */
export type HistoryTier = 'faults' | 'changes' | 'routine'

/** An entry with its time and the actor that recorded it. */
export interface HistoryRecord {
  readonly what: 'history'
  readonly atUs: number
  /** The time on the cluster's clock. No clock fault affects it. */
  readonly clusterMs: number
  readonly address: string
  readonly entry: HistoryEntry
}
