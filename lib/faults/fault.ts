// The fields that all faults share: action, targets and duration. Each kind adds its own options (catalogue.ts).

export interface FaultBase {
  readonly action: string
  /** The targets, such as `worker-1`, `store:leader` or `pod/app=web`. */
  readonly targets: readonly string[]
  /** Duration in real time. By default the fault lasts until it is healed. */
  readonly forMs?: number
  /** Affects only this number or percentage of the first target's matches. */
  readonly pick?: number | `${number}%`
  /** Seeds the random choice of `pick`. */
  readonly seed?: number
  /** The ID of the fault while it is active. It defaults to the action followed by a number. */
  readonly id?: string
}

export type FieldPath = readonly (string | number)[]

/** The fault was rejected and had no effect. */
export class FaultError extends Error {
  /** The path of the invalid field, such as `['targets', 1]`. Empty if the error is about the whole fault. */
  readonly path: FieldPath

  constructor(message: string, path: FieldPath = []) {
    super(message)
    this.path = path
  }
}

const storeElectionMsMax = 5_000
/** A Lease lasts 15 s, and a candidate looks at it every few seconds. */
const leaseElectionMsMax = 25_000

/** There is no leader right now. The same fault may be accepted after the election. */
export class NoLeaderError extends FaultError {
  /** How long the fault waits for the election. */
  readonly waitMs: number

  constructor(role: string, message: string) {
    super(message)
    this.waitMs = role === 'store' ? storeElectionMsMax : leaseElectionMsMax
  }
}
