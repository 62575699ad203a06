// HandlerOutcome: what a probe or a lifecycle hook has come to, and how a connection that failed is told.

import { joinHostPort } from '../../../runtime/std/index.js'

/** `warning` is a success with something to say; `error`: it could not be carried out, and says nothing of the container. */
export interface HandlerOutcome {
  readonly result: 'success' | 'warning' | 'failure' | 'error'
  readonly output: string
}

/** For an answer that says it timed out. */
export const answerGraceMs = 500

// In the words of Go's net package, which people grep for.
export function failureText(code: string, detail: string, address: string, port: number): string {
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
