// Defines the outcome of a probe or a lifecycle hook, and formats connection errors.

import { joinHostPort } from '../../../runtime/std/index.js'
import type { Overload } from '../container-runtime-interface.js'

/**
 * A `warning` is a success with a message. An `error` means that the handler could not be run, so the container's
 * health is unknown.
 */
export interface HandlerOutcome {
  readonly result: 'success' | 'warning' | 'failure' | 'error'
  readonly output: string
  /** The status of an HTTP response that counts as a failure. */
  readonly statusCode?: number
  /** Why the probe has timed out in the container's queue. */
  readonly overload?: Overload
}

/** Extra time to wait beyond an operation's timeout, so that the reply that reports the timeout can arrive. */
export const replyGraceMs = 500

// Uses the messages of Go's net package, which users search for.
export function formatDialError(code: string, detail: string, address: string, port: number): string {
  switch (code) {
    case 'ECONNREFUSED':
      return `dial tcp ${joinHostPort(address, port)}: connect: connection refused`
    case 'ENOTFOUND':
      return `dial tcp: lookup ${address}: no such host`
    case 'ETIMEDOUT':
    case 'timeout':
      return `dial tcp ${joinHostPort(address, port)}: i/o timeout`
    default:
      return `dial tcp ${joinHostPort(address, port)}: ${detail === '' ? code : detail}`
  }
}
