// The history of a workload: its reads and writes, and their outcomes. Every result is derived from it.

export interface Operation {
  readonly kind: 'write' | 'read'
  /** A client performs one operation at a time. */
  readonly client: number
  readonly node: string
  /** Both times are taken outside the pod, so they enclose the operation, and clock faults do not affect them. */
  readonly invokedMs: number
  readonly returnedMs: number
  /**
   * As in Jepsen, `fail` means that the operation had no effect, and `info` that it may take effect at any later time.
   */
  readonly outcome: 'ok' | 'fail' | 'info'
  /** The value that was written, or read from a register. It is null for other reads. */
  readonly value: string | null
  /** Why the operation did not succeed, or an empty string. */
  readonly failure: string
  /** True after healing. Such a write is a *marker*: a read that returns it is up to date. */
  readonly isFinal: boolean
  /** What a read of a set returned. Even a failed read may have consumed values. */
  readonly found?: FoundValues
  /** Describes the output of a command that exited with 0, if it printed other words than before the first step. */
  readonly unusualOutput?: string
  /** This is present if the client itself failed, so that the operation says nothing about the application. */
  readonly clientError?: 'no-response' | 'invalid-response'
}

export interface FoundValues {
  /** The values of this run in ascending order, each as often as it was stored. */
  readonly written: Int32Array
  /** The first other values, except for those from before this run. */
  readonly other: readonly string[]
}

export type SetRead = Operation & { readonly found: FoundValues }

/** The clients stop at this many operations, so that all values fit into the output of one read. */
export const operationsMax = 1_000_000
export const operationLimitMessage = `the clients stopped at the limit of ${operationsMax} operations: raise \`every\``

export const isSuccessful = ({ outcome }: Operation): boolean => outcome === 'ok'

/** Markers do not count, because no fault follows them. */
export const isAcknowledgedWrite = ({ kind, outcome, isFinal }: Operation): boolean =>
  kind === 'write' && outcome === 'ok' && !isFinal

export const isSetRead = (operation: Operation): operation is SetRead => operation.found !== undefined

export const isFinalRead = ({ kind, isFinal }: Operation): boolean => kind === 'read' && isFinal
