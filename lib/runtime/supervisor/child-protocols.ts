// The types that describe a supervisor's children, and the optional messages that a child accepts from its supervisor.

export interface ChildSpec {
  readonly address: string
  /** The name of the actor's definition in the actor catalog. */
  readonly actor: string
  readonly args: unknown
  readonly thread: string
  /** If set, the child does not start until its supervisor receives `need`. */
  readonly onDemand?: true
  /** If set, each restart gets its number in the argument `restarts`. */
  readonly countsRestarts?: true
  readonly restartTiming?: RestartTiming | undefined
}

/** What a restart takes besides the back-off. A child's first start is not delayed. */
export interface RestartTiming {
  /** The time after a death in which no restart begins. */
  readonly waitMs: number
  /** The time from the beginning of a restart until the child works. */
  readonly startupMs: number
}

export interface ChildStatus {
  readonly address: string
  readonly state: 'up' | 'down' | 'held' | 'given up'
  readonly restarts: number
  /** The reason for the child's last death, or an empty string if it has never died. */
  readonly lastDeath: string
}

/** Selects the actors to hold or release. An actor that is held is not started or restarted. */
export interface HoldTarget {
  /** Defaults to all of the supervisor's children. */
  readonly addresses?: readonly string[]
  /** The address of a child that is a `NestedSupervisor`. If set, `addresses` names that child's own children. */
  readonly parent?: string
  /**
   * If set, `parent` does not stop the selected actors that are running. The supervisor itself never stops a child
   * because of a hold.
   */
  readonly mayRunOn?: true
}

/** How a machine boots after it was down: with its old disk (`restarted`), or as a new instance (`replaced`). */
export type BootMode = 'restarted' | 'replaced'

/**
 * The protocol of a child that supervises its own children, which a fault may keep down. Each incarnation receives the
 * held addresses in its `keptDown` argument.
 */
export interface NestedSupervisor {
  /** Replaces the set of actors that must not be started. Running ones are stopped, unless they are in `runningOn`. */
  keepDown(held: {
    readonly addresses: readonly string[]
    readonly runningOn?: readonly string[]
  }): Record<string, never>
}

/** The protocol of a child that injects faults itself. Each incarnation receives them in its `faults` argument. */
export interface FaultInjectable<Faults = unknown> {
  /** Replaces the active faults. */
  setFaults(active: { readonly faults: Faults | undefined }): Record<string, never>
}

/**
 * The protocol of a child that has work to do before it exits. The `stopping` hook is too short for that, because it is
 * one turn.
 */
export interface GracefullyStoppable {
  /**
   * The equivalent of SIGTERM. The child replies at once, and stops itself when it is done. The message may be
   * repeated.
   */
  sigterm(): void
}

/** The protocol of a child that accepts new arguments without a restart. */
export interface Revisable<Args> {
  revise(args: Args): Record<string, never>
}
