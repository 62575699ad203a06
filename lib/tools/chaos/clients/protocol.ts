// The operations that an experiment sends to a client process, and their results.

export const workloadClientLabel = 'kabuki.dev/workload-client'
/** A read of the largest set fits into this. */
export const outputBytesMax = 16 << 20

/**
 * Operations for one client, which performs them one at a time. It stops early after `forMs`, or after one that does
 * not succeed.
 */
export interface ClientBatch {
  readonly node: string
  readonly namespace: string
  readonly pod: string
  readonly container: string
  /** Identifies the process among those of all runs. */
  readonly client: string
  /** The command that starts a program that exchanges JSON. Without it, a shell runs each request's `script`. */
  readonly program: string
  /** If true, a new process performs the operations. */
  readonly restarts: boolean
  readonly requests: readonly ClientRequest[]
  readonly everyMs: number
  readonly forMs: number
  readonly timeoutMs: number
  /** The timeout of a process's first operation, which includes its start. */
  readonly firstTimeoutMs: number
}

export interface ClientRequest {
  readonly f: 'add' | 'write' | 'read'
  readonly value: number | null
  readonly process: number
  readonly script?: string
}

export type ClientResponse =
  | { readonly kind: 'json'; readonly type: 'ok' | 'fail' | 'info'; readonly value?: unknown; readonly error: string }
  | { readonly kind: 'command'; readonly code: number; readonly stdout: string; readonly stderr: string }
  /** After each of the following, the next operation starts a new process. */
  | { readonly kind: 'exit'; readonly code: number; readonly stdout: string; readonly stderr: string }
  | { readonly kind: 'timeout' | 'overflow'; readonly stdout: string; readonly stderr: string }
  | { readonly kind: 'invalid'; readonly line: string; readonly reason: string }
  | { readonly kind: 'unavailable'; readonly reason: string }

export type TimedResponse = ClientResponse & { readonly invokedMs: number; readonly returnedMs: number }

export interface ClientBatchResult {
  readonly responses: readonly TimedResponse[]
  /** Identifies the clock of the times. No fault affects it. */
  readonly clock: number
}
