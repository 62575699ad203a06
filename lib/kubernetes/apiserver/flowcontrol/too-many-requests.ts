// The 429 error for a request that cannot be queued for a seat, or that has waited too long. As upstream, the HTTP
// response is plain text.

import { errors, StatusError } from '../../object/index.js'
import type { HttpReply } from '../request/resource-request-and-response.js'
import { plainError } from '../request/serializer.js'

export class TooManyRequests extends StatusError {
  /** The response for HTTP clients. In-process components receive the Status instead. */
  readonly reply: HttpReply

  constructor(headers: Readonly<Record<string, string>>, retryAfterSeconds: number) {
    const { status } = errors.tooManyRequests(undefined, retryAfterSeconds)
    super(status)
    this.reply = plainError(429, status.message ?? '', { ...headers, 'retry-after': String(retryAfterSeconds) })
  }
}
