// The result of a patch is a new object or the error to respond with. The original object is never modified.

import type { Json } from '../api-object.js'
import { badRequest, requestEntityTooLarge, StatusError, unclassified } from '../status-errors.js'

export type PatchResult =
  | { readonly ok: true; readonly value: Json }
  /** `detail` is the detailed cause, for callers that may report more than the client's error does. */
  | { readonly ok: false; readonly error: StatusError; readonly detail?: string }

export const patchOperationsMax = 10_000 // Upstream's limit on the number of operations in one JSON patch.
export const patchDepthMax = 128 // The maximum nesting depth of a patch.
/** Upstream's limit on the bytes that the copy operations of one patch may add. */
export const patchCopyBytesMax = 3 * 1024 * 1024

/**
 * Upstream's status code for a failed patch: 400 if it is malformed, 422 if it does not apply to the object, and 500 if
 * upstream's library does not classify the error.
 */
export type PatchErrorCode = 400 | 422 | 500

/** An error in a patch. It is thrown and caught only within this folder. */
export class PatchError extends Error {
  readonly code: PatchErrorCode

  constructor(message: string, code: PatchErrorCode) {
    super(message)
    this.code = code
  }
}

/** As in upstream, a patch that does not apply is rejected without an explanation. */
export function unprocessable(): StatusError {
  return new StatusError({
    kind: 'Status',
    apiVersion: 'v1',
    metadata: {},
    status: 'Failure',
    message: 'the server rejected our request due to an error in our request',
    reason: 'Invalid',
    details: {},
    code: 422
  })
}

export const tooManyOperations = (count: number): StatusError =>
  requestEntityTooLarge(`The allowed maximum operations in a JSON patch is ${patchOperationsMax}, got ${count}`)

export function toStatusError({ code, message }: PatchError): StatusError {
  if (code === 422) return unprocessable()
  return code === 400 ? badRequest(message) : unclassified(message)
}

export type JsonObject = { [name: string]: Json }
