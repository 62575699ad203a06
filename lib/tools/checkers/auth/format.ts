// Formats auth operations as short lines for violation reports.

import { describeOutcome, formatTimeUs } from '../format-store-operations.js'
import type { AuthCaller, AuthOperation } from './history.js'

export function describeAuthOperation(operation: AuthOperation): string {
  const { client, to, caller, invokedUs, returnedUs, outcome } = operation
  return `${client}${describeCaller(caller)} > ${to} [${formatTimeUs(invokedUs)}, ${formatTimeUs(returnedUs)}] ${describeAuthRequest(operation)} = ${describeOutcome(outcome)}`
}

function describeCaller(caller: AuthCaller | undefined): string {
  if (caller === undefined) return ''
  if (caller.user === undefined) return ' as nobody'
  return ` as ${caller.user} by ${caller.login === undefined ? 'certificate' : `token ${caller.login}`}`
}

/** Describes an operation's request, without its client and times. */
export function describeAuthRequest(operation: AuthOperation): string {
  switch (operation.kind) {
    case 'change':
      return JSON.stringify(operation.change)
    case 'query':
      return JSON.stringify(operation.query)
    case 'login':
      return `login ${operation.id} of ${operation.name} with ${operation.password}`
    default:
      return `${operation.kind} ${operation.needs.map(({ access, key, end }) => `${access} ${key}${end === undefined ? '' : `..${end}`}`).join(', ')}`
  }
}
