// Gives a failed request its causes, and describes it as the reason of a decision.

import type { Cause } from '../../runtime/actor/index.js'
import type { ApiError } from './result.js'

/** What a client knows about its attempts to send one request. */
export interface Attempts {
  readonly path: string
  readonly servers: readonly string[]
  /** The time since the first attempt. */
  readonly forMs: number
  /** The causes that came with the last response. */
  readonly causes: readonly Cause[] | undefined
}

const messageLengthMax = 300
const resourceInPath = /^\/(?:api|apis\/[^/]+)\/[^/]+\/(?:namespaces\/[^/]+\/(?!status|finalize))?([^/?]+)/

/**
 * A server that rejects a request names the causes itself. Only if it has failed or has not responded is the cause
 * somewhere on the request's path.
 */
export function causesOfFailure({ code }: ApiError, { path, servers, forMs, causes }: Attempts): readonly Cause[] {
  if (causes !== undefined) return causes
  const hasResponded = code !== 0
  if (hasResponded && code < 500 && code !== 429) return []
  const resource = resourceInPath.exec(path)?.[1] ?? ''
  return [{ type: 'request', servers, forMs, resource, ...(hasResponded && { hasResponded }) }]
}

/** Drops the generated name from a rejection, so that every attempt gives the same text. */
export const withoutRejectedName = (message: string): string =>
  message.replace(/^\S+ "[^"]*" is (?:forbidden|invalid): /, '')

/** Returns a clause that can follow "because". */
export function describeFailure({ code, message, causes = [] }: ApiError): string {
  if (code !== 0) return `the API server responded with ${code}: ${message.slice(0, messageLengthMax)}`
  const servers = causes.flatMap(cause => (typeof cause === 'object' && cause.type === 'request' ? cause.servers : []))
  return servers.length === 1 ? `${servers[0]} did not respond` : 'no API server responded'
}

/** Returns the same causes for a decision that rests on the failures of a longer time. */
export const extendCauses = (causes: readonly Cause[], forMs: number): Cause[] =>
  causes.map(cause => (typeof cause === 'object' && cause.type === 'request' ? { ...cause, forMs } : cause))
