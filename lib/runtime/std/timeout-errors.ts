// Gives kabuki's timeouts a `code`, so that no decision depends on their wording. Unlike a class, a code can be sent to
// another process.

/** A part of kabuki did not respond in time. */
export const noResponseCode = 'KABUKI_NO_RESPONSE'
/** A condition was not met in time. Either the input or a slow machine can cause that. */
export const waitTimeoutCode = 'KABUKI_WAIT_TIMEOUT'

export type TimeoutCode = typeof noResponseCode | typeof waitTimeoutCode

export const errorWithCode = (message: string, code: TimeoutCode | undefined): Error =>
  Object.assign(new Error(message), code && { code })

/** Takes an error, or the failure of a request to an actor, whose code for a missing reply is `timeout`. */
export function timeoutCodeOf(failure: unknown): TimeoutCode | undefined {
  const code = (failure as { readonly code?: unknown } | undefined)?.code
  if (code === 'timeout') return noResponseCode
  return code === noResponseCode || code === waitTimeoutCode ? code : undefined
}
