// TooManyRequests: what a client is told for whom there is no seat, nor a place to wait: as upstream, in plain text.

import { errors, StatusError } from '../../object/index.js'
import type { Reply } from '../request/call.js'

const encoder = new TextEncoder()

export class TooManyRequests extends StatusError {
  /** Over HTTP. Components get the Status. */
  readonly reply: Reply

  constructor(headers: Readonly<Record<string, string>>, retryAfterSeconds: number) {
    const { status } = errors.tooManyRequests(undefined, retryAfterSeconds)
    super(status)
    this.reply = {
      status: 429,
      contentType: 'text/plain; charset=utf-8',
      headers: { ...headers, 'retry-after': String(retryAfterSeconds), 'x-content-type-options': 'nosniff' },
      body: encoder.encode(`${status.message}\n`)
    }
  }
}
