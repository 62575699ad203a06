// The history of a workload: its reads and writes, and their outcomes.

export interface Operation {
  readonly kind: 'write' | 'read'
  readonly node: string
  /** The runner takes both times, so they enclose the command, and clock faults do not affect them. */
  readonly invokedMs: number
  readonly returnedMs: number
  /** The value that was written or read. It is null if a read failed or found the register empty. */
  readonly value: string | null
  /** Why the operation failed, or an empty string. A failed write is indeterminate: it may take effect at any later time. */
  readonly failure: string
  /** True if the command exited with 0, and counts as failed only because of its output. */
  readonly hasUnusualOutput: boolean
}

/** The clients stop at this many operations, so that all values fit into the output of one read. */
export const operationsMax = 50_000
export const operationLimitMessage = `the clients stopped at the limit of ${operationsMax} operations: raise \`every\``

export const isSuccessful = ({ failure }: Operation): boolean => failure === ''

export const isAcknowledgedWrite = (operation: Operation): boolean => operation.kind === 'write' && isSuccessful(operation)
