// The result of an API call. An error is returned as a value, and states whether the request may have taken effect.

import type { Cause, Failure } from '../../runtime/actor/index.js'
import type { Status } from '../object/index.js'

export type ApiResult<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: ApiError }

export interface ApiError {
  /** The server's response. For a transport failure, this is a synthetic Status with code 0. */
  readonly status: Status
  readonly code: number // The HTTP status code, or 0 if there was no response.
  /**
   * The reason from the Status, such as `NotFound`, `Conflict` or `Expired`, or the code of a transport failure, such
   * as `unreachable`, `timeout` or `down`.
   */
  readonly reason: string
  readonly message: string
  /**
   * Whether the same request may succeed later. This is true after a missing response, overload, a timeout or a server
   * error.
   */
  readonly retryable: boolean
  /** Whether it is certain that the request had no effect and never will. */
  readonly definite: boolean
  /** What made the request fail, for the cluster's history. */
  readonly causes?: readonly Cause[]
}

export const ok = <T>(value: T): ApiResult<T> => ({ ok: true, value })

export const failed = (error: ApiError): { readonly ok: false; readonly error: ApiError } => ({ ok: false, error })

/** Converts a response with a status code of 400 or above to an error. */
export function statusError(code: number, body: unknown): ApiError {
  const status: Status = isStatus(body)
    ? body
    : {
        kind: 'Status',
        apiVersion: 'v1',
        metadata: {},
        status: 'Failure',
        message: typeof body === 'string' ? body : `status ${code}`,
        code
      }
  const reason = status.reason ?? ''
  // A timeout (504) or an internal error can occur after the write was committed.
  const indefinite = code >= 500 && reason !== 'ServerTimeout' && code !== 503
  return {
    status,
    code,
    reason,
    message: status.message ?? '',
    retryable: code === 429 || code >= 500,
    definite: !indefinite
  }
}

/** Builds the error for a request that got no response. */
export function transportError(failure: Failure): ApiError {
  const message = failure.detail
  const status: Status = { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, code: 0 }
  return { status, code: 0, reason: failure.code, message, retryable: true, definite: failure.definite }
}

export const isStatus = (body: unknown): body is Status =>
  typeof body === 'object' && body !== null && (body as { kind?: unknown }).kind === 'Status'

export const isNotFound = (result: ApiResult<unknown>): boolean => !result.ok && result.error.reason === 'NotFound'
export const isConflict = (result: ApiResult<unknown>): boolean => !result.ok && result.error.reason === 'Conflict'
export const isAlreadyExists = (result: ApiResult<unknown>): boolean =>
  !result.ok && result.error.reason === 'AlreadyExists'

/** Nothing can be created in a terminating namespace, so controllers neither report this error nor retry. */
export const isNamespaceTerminating = ({ status }: ApiError): boolean =>
  status.details?.causes?.some(({ reason }) => reason === 'NamespaceTerminating') === true

/** Returns whether the server has not reached the requested revision. */
export const isTooLargeRevision = ({ status }: ApiError): boolean =>
  status.details?.causes?.some(({ reason }) => reason === 'ResourceVersionTooLarge') === true

/**
 * Returns whether the requested revision is no longer available, so that the client must relist. Servers report this
 * with several different reasons.
 */
export const isExpired = (error: ApiError): boolean =>
  error.code === 410 || ['Expired', 'Gone', 'expired', 'gone', 'compacted'].includes(error.reason)
