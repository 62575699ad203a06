// A workload is a value that says what to simulate, which faults apply and what runs should exercise. workloads.ts lists them all.

export interface Workload {
  readonly name: string
  /** One line, for a list. */
  readonly what: string
  /** Who plays: the store alone, or the whole cast. */
  readonly cast: 'store' | 'cluster'
  /** How long anything may fail, if nothing else is said; and the least of it that makes sense. */
  readonly forMs: number
  readonly forMsMin: number
  /** Kinds of fault that may be drawn. */
  readonly faults: readonly string[]
  /** What runs may exercise; a workload that never does proves little. */
  readonly events: readonly string[]
  /** Each of these events, like each fault, must occur in a minimum fraction of seeds. */
  readonly wanted: readonly string[]
}
