// TooManyRequests: what a client is told for whom there is no seat, nor a place to wait: as upstream, in plain text.

import { errors, StatusError } from '../../object/index.js'
import type { Reply } from '../request/call.js'
import { plainError } from '../request/presentation.js'

export class TooManyRequests extends StatusError {
  /** Over HTTP. Components get the Status. */
  readonly reply: Reply

  constructor(headers: Readonly<Record<string, string>>, retryAfterSeconds: number) {
    const { status } = errors.tooManyRequests(undefined, retryAfterSeconds)
    super(status)
    this.reply = plainError(429, status.message ?? '', { ...headers, 'retry-after': String(retryAfterSeconds) })
  }
}
