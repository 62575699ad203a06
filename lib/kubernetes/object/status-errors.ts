// The Status errors of the API, with upstream's reasons, codes and messages (k8s.io/apimachinery/pkg/api/errors).
// Clients branch on the reason and code, and the message is meant for people.
//
// Each constructor returns a `StatusError` that the caller can throw or send as a response.

import type { ListMeta } from './api-object.js'
import { aggregateText, type FieldError, fieldCauses, quote, truncateErrors } from './field-errors.js'

export interface Status {
  kind: 'Status'
  apiVersion: 'v1'
  metadata: ListMeta
  status: 'Success' | 'Failure'
  message?: string
  reason?: StatusReason
  details?: StatusDetails
  code?: number
}

export interface StatusDetails {
  name?: string
  group?: string
  kind?: string // The resource (plural) for most reasons, the kind for Invalid.
  uid?: string
  causes?: StatusCause[]
  retryAfterSeconds?: number
}

export interface StatusCause {
  reason?: string
  message?: string
  field?: string
}

export type StatusReason =
  | 'Unauthorized'
  | 'Forbidden'
  | 'NotFound'
  | 'AlreadyExists'
  | 'Conflict'
  | 'Gone'
  | 'Invalid'
  | 'ServerTimeout'
  | 'Timeout'
  | 'TooManyRequests'
  | 'BadRequest'
  | 'MethodNotAllowed'
  | 'NotAcceptable'
  | 'RequestEntityTooLarge'
  | 'UnsupportedMediaType'
  | 'InternalError'
  | 'StoreReadError'
  | 'Expired'
  | 'ServiceUnavailable'

export class StatusError extends Error {
  override readonly name = 'StatusError'
  readonly status: Status

  constructor(status: Status) {
    super(status.message ?? '')
    this.status = status
  }

  get code(): number {
    return this.status.code ?? 500
  }

  get reason(): StatusReason | undefined {
    return this.status.reason
  }
}

/** A resource without its version: `{ group: 'apps', resource: 'deployments' }`. The core group is ''. */
export interface GroupResource {
  readonly group: string
  readonly resource: string
}

export interface GroupKind {
  readonly group: string
  readonly kind: string
}

/** Formats a resource as in `deployments.apps`. The core group has no suffix. */
export const resourceText = ({ group, resource }: GroupResource): string =>
  group === '' ? resource : `${resource}.${group}`

export const staleObjectMessage =
  'the object has been modified; please apply your changes to the latest version and try again'

export function notFound(resource: GroupResource, name: string): StatusError {
  return failure(404, 'NotFound', `${resourceText(resource)} ${quote(name)} not found`, detailsOf(resource, name))
}

/** Returns upstream's error for a path at which no resource is served. */
export function unknownPath(): StatusError {
  return failure(404, 'NotFound', 'the server could not find the requested resource', {})
}

export function alreadyExists(resource: GroupResource, name: string): StatusError {
  return failure(
    409,
    'AlreadyExists',
    `${resourceText(resource)} ${quote(name)} already exists`,
    detailsOf(resource, name)
  )
}

export function generateNameConflict(resource: GroupResource, name: string, retryAfterSeconds = 1): StatusError {
  const message = `${resourceText(resource)} ${quote(name)} already exists, the server was not able to generate a unique name for the object`
  return failure(409, 'AlreadyExists', message, { ...detailsOf(resource, name), retryAfterSeconds })
}

export function conflict(resource: GroupResource, name: string, detail: string = staleObjectMessage): StatusError {
  const message = `Operation cannot be fulfilled on ${resourceText(resource)} ${quote(name)}: ${detail}`
  return failure(409, 'Conflict', message, detailsOf(resource, name))
}

export function invalid(kind: GroupKind, name: string, fieldErrors: readonly FieldError[]): StatusError {
  const errors = truncateErrors(fieldErrors)
  const subject = `${kind.group === '' ? kind.kind : `${kind.kind}.${kind.group}`} ${quote(name)} is invalid`
  return failure(422, 'Invalid', errors.length === 0 ? subject : `${subject}: ${aggregateText(errors)}`, {
    ...(name === '' ? {} : { name }),
    ...(kind.group === '' ? {} : { group: kind.group }),
    ...(kind.kind === '' ? {} : { kind: kind.kind }),
    causes: fieldCauses(errors)
  })
}

export const badRequest = (message: string): StatusError => failure(400, 'BadRequest', message)

export const unauthorized = (message = 'Unauthorized'): StatusError => failure(401, 'Unauthorized', message)

export function forbidden(resource: GroupResource, name: string, detail: string): StatusError {
  const subject = resourceText(resource)
  const message =
    subject === ''
      ? `forbidden: ${detail}`
      : name === ''
        ? `${subject} is forbidden: ${detail}`
        : `${subject} ${quote(name)} is forbidden: ${detail}`
  return failure(403, 'Forbidden', message, detailsOf(resource, name))
}

export interface DeniedRequest {
  readonly user: string
  readonly verb: string
  readonly group: string
  readonly resource: string
  readonly subresource?: string
  readonly namespace?: string
  readonly name?: string
  readonly path?: string // This is set for non-resource requests.
}

/** Returns the error for a request that authorization denied. It names the user, verb, resource and scope. */
export function denied(request: DeniedRequest, reason = ''): StatusError {
  const user = `User ${quote(request.user)}`
  const tail = reason === '' ? '' : `: ${reason}`
  if (request.path !== undefined) {
    return failure(403, 'Forbidden', `forbidden: ${user} cannot ${request.verb} path ${quote(request.path)}${tail}`, {})
  }
  const resource = request.subresource === undefined ? request.resource : `${request.resource}/${request.subresource}`
  const scope =
    request.namespace === undefined || request.namespace === ''
      ? 'at the cluster scope'
      : `in the namespace ${quote(request.namespace)}`
  const detail = `${user} cannot ${request.verb} resource ${quote(resource)} in API group ${quote(request.group)} ${scope}${tail}`
  return forbidden({ group: request.group, resource: request.resource }, request.name ?? '', detail)
}

export function methodNotAllowed(resource: GroupResource, action: string): StatusError {
  const message = `${action} is not supported on resources of kind ${quote(resourceText(resource))}`
  return failure(405, 'MethodNotAllowed', message, detailsOf(resource, ''))
}

/** Returns upstream's error for an HTTP method that a path does not support. */
export const unknownMethod = (): StatusError =>
  failure(405, 'MethodNotAllowed', 'the server does not allow this method on the requested resource', {})

export function notAcceptable(accepted: readonly string[]): StatusError {
  return failure(406, 'NotAcceptable', `only the following media types are accepted: ${accepted.join(', ')}`)
}

export const notAcceptableList = (kind: string): StatusError =>
  failure(406, 'NotAcceptable', `you requested PartialObjectMetadata, but the requested object is a list (${kind}List)`)

export function unsupportedMediaType(accepted: readonly string[]): StatusError {
  return failure(
    415,
    'UnsupportedMediaType',
    `the body of the request was in an unknown format - accepted media types include: ${accepted.join(', ')}`
  )
}

export const expired = (message: string): StatusError => failure(410, 'Expired', message)

/** Returns the error for a watch that starts at a compacted revision. */
export const watchTooOld = (): StatusError => expired('The resourceVersion for the provided watch is too old.')

/** Returns the error for a list at an exact revision that has been compacted. */
export const listTooOld = (): StatusError => expired('The resourceVersion for the provided list is too old.')

/** Returns the error for a revision that is older than the watch cache's window. */
export const tooOldForCache = (requested: string, oldest: string): StatusError =>
  expired(`too old resource version: ${requested} (${oldest})`)

const continueExpired = 'The provided continue parameter is too old to display a consistent list result.'

/**
 * Returns the error for a continue token whose revision was compacted. As in upstream, a new `token` lets the client
 * continue with an inconsistent list.
 */
export function continueTooOld(token?: string): StatusError {
  if (token === undefined)
    return expired(`${continueExpired} You must start a new list without the continue parameter.`)
  const error = expired(
    `${continueExpired} You can start a new list without the continue parameter, or use the continue token in this response to ` +
      'retrieve the remainder of the results. Continuing with the provided token results in an inconsistent list - objects that were ' +
      'created, modified, or deleted between the time the first chunk was returned and now may show up in the list.'
  )
  error.status.metadata.continue = token
  return error
}

/** Returns the error for a revision that this server has not reached yet. */
export function tooLargeResourceVersion(requested: number, current: number, retryAfterSeconds = 1): StatusError {
  const error = timeout(`Too large resource version: ${requested}, current: ${current}`, retryAfterSeconds)
  error.status.details = {
    causes: [{ reason: 'ResourceVersionTooLarge', message: 'Too large resource version' }],
    retryAfterSeconds
  }
  return error
}

/** Returns the error for an operation that may or may not have taken effect. The client has to check. */
export function timeout(message: string, retryAfterSeconds = 0): StatusError {
  return failure(504, 'Timeout', `Timeout: ${message}`, retryAfterSeconds > 0 ? { retryAfterSeconds } : {})
}

export function serverTimeout(resource: GroupResource, operation: string, retryAfterSeconds = 0): StatusError {
  const message = `The ${operation} operation against ${resourceText(resource)} could not be completed at this time, please try again.`
  return failure(500, 'ServerTimeout', message, {
    ...detailsOf(resource, operation),
    ...(retryAfterSeconds > 0 ? { retryAfterSeconds } : {})
  })
}

export function tooManyRequests(
  message = 'Too many requests, please try again later.',
  retryAfterSeconds = 1
): StatusError {
  return failure(429, 'TooManyRequests', message, { retryAfterSeconds })
}

/**
 * Returns the error for an eviction that a PodDisruptionBudget forbids. If `retryAfterSeconds` is 0, no retry time is
 * given.
 */
export function disruptionBudget(detail: string, retryAfterSeconds = 10): StatusError {
  return failure(429, 'TooManyRequests', "Cannot evict pod as it would violate the pod's disruption budget.", {
    causes: [{ reason: 'DisruptionBudget', message: detail }],
    ...(retryAfterSeconds === 0 ? {} : { retryAfterSeconds })
  })
}

/** `detail` is a text such as `limit is 3145728`. */
export function requestEntityTooLarge(detail: string): StatusError {
  return failure(413, 'RequestEntityTooLarge', `Request entity too large: ${detail}`)
}

/** kube-apiserver passes etcd errors through unchanged, with code 500 and no reason. */
export const storageError = (message: string): StatusError =>
  new StatusError({ kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, code: 500 })

export function internalError(message: string): StatusError {
  return failure(500, 'InternalError', `Internal error occurred: ${message}`, { causes: [{ message }] })
}

/** Returns an error with a message but no reason, as upstream does for errors that it has not classified. */
export const unclassified = (message: string): StatusError =>
  new StatusError({ kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, code: 500 })

export const serviceUnavailable = (message: string): StatusError => failure(503, 'ServiceUnavailable', message)

export const serverStarting = (): StatusError =>
  failure(503, 'ServiceUnavailable', 'the API server has not yet read the store: try again', { retryAfterSeconds: 1 })

export const storageInitializingMessage = 'storage is (re)initializing'

/** Returns the error of an API server whose watch cache has lost the store. */
export const storageInitializing = (retryAfterSeconds: number): StatusError =>
  tooManyRequests(storageInitializingMessage, retryAfterSeconds)

/** Returns the response to a DELETE that removed the object. */
export function success(resource: GroupResource, name: string, uid?: string): Status {
  const details: StatusDetails = { ...detailsOf(resource, name), ...(uid === undefined ? {} : { uid }) }
  return { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', details }
}

function failure(code: number, reason: StatusReason, message: string, details?: StatusDetails): StatusError {
  const status: Status = { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, reason, code }
  if (details !== undefined) status.details = details
  return new StatusError(status)
}

function detailsOf(resource: GroupResource, name: string): StatusDetails {
  return {
    ...(name === '' ? {} : { name }),
    ...(resource.group === '' ? {} : { group: resource.group }),
    ...(resource.resource === '' ? {} : { kind: resource.resource })
  }
}
