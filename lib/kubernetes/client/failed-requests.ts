// Describes a failed request as the reason and the cause of a decision.

import type { Attribution } from '../../runtime/actor/index.js'
import type { ApiError } from './result.js'

const messageLengthMax = 200

/**
 * `servers` are the API servers that were tried, the first one first, and `forMs` is the time since the first attempt.
 */
export function attributeToFailure(
  { code, message }: ApiError,
  servers: readonly string[],
  forMs: number
): Attribution {
  const reason =
    code === 0
      ? `${servers[0]} did not respond`
      : `the API server responded with ${code}: ${message.slice(0, messageLengthMax)}`
  return { reason, causes: [{ type: 'request', servers: [...new Set(servers)], forMs }] }
}
