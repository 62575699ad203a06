// Represents an API request for actors or faults, and forwards it to the main thread, which holds these objects.

import { controlPort } from '../../../../io/control/index.js'
import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import { type KabukiPlural, kabukiGroup, kabukiGroupVersion, kabukiResourceNames } from '../../../names/index.js'
import {
  type ApiObject,
  errors,
  field,
  matchesFields,
  matchesLabels,
  parseFieldSelector,
  parseLabelSelector,
  type Schemas,
  type StatusError
} from '../../../object/index.js'
import type { AuthorizationContext } from '../../authorization/authorizer.js'
import type { IncomingRequest } from '../../request/incoming-request.js'
import type { Query, ResourceRequest } from '../../request/request-info.js'
import type { Decoder } from '../../resources/schemas.js'
import type { KeyedQueue } from '../../storage/queue-writes-to-shared-objects.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import type { KabukiApiRejection, KabukiApiRequest, KabukiApiResponse, KabukiObject } from './protocol.js'

export interface KabukiApiContext extends CacheReader {
  /** This is undefined if there is no main thread, as in the simulator. The API group is then not served. */
  readonly controlSocket: string | undefined
  readonly keyedQueue: KeyedQueue
  readonly schemas: Schemas
  readonly decoders: Decoder
  readonly authorization: AuthorizationContext
  readonly kabukiApiWatches: { count: number }
}

export interface KabukiApiCall {
  readonly context: KabukiApiContext
  readonly plural: KabukiPlural
  readonly target: ResourceRequest
  readonly query: Query
  readonly incoming: IncomingRequest
}

export const apiVersion = `${kabukiGroup}/${kabukiGroupVersion}`
const timeoutMs = 30_000

export function createKabukiApiCall(
  context: KabukiApiContext,
  target: ResourceRequest,
  query: Query,
  incoming: IncomingRequest
): KabukiApiCall {
  if (target.namespace !== '' || target.subresource !== '') throw errors.unknownPath()
  return { context, plural: target.resource as KabukiPlural, target, query, incoming }
}

export const withTypeMeta = (plural: KabukiPlural, object: KabukiObject): KabukiObject & ApiObject => ({
  apiVersion,
  kind: kabukiResourceNames[plural].kind,
  ...object
})

/**
 * Sends a request to the main thread. At most one read and one write are in flight, because the control socket allows
 * few connections and `kabuki chaos heal` needs one of them.
 */
export function* askMainThread(
  { ctx, controlSocket = '', keyedQueue }: KabukiApiContext,
  params: KabukiApiRequest
): Flow<KabukiApiResponse> {
  const ticket = yield* keyedQueue.acquire('object' in params ? 'own writes' : 'own reads')
  try {
    const reply = yield* ask(ctx.port(controlPort), timeoutMs, 'request', {
      socket: controlSocket,
      method: 'objects',
      params,
      timeoutMs
    })
    if (!reply.ok) throw errors.serviceUnavailable(reply.error.detail || reply.error.code)
    const response = reply.value as KabukiApiResponse
    if (response.refusal !== undefined) throw toStatusError(params, response.refusal)
    return response
  } finally {
    keyedQueue.release(ticket, 0)
  }
}

function toStatusError(request: KabukiApiRequest, { reason, message, path = [] }: KabukiApiRejection): StatusError {
  const resource = { group: kabukiGroup, resource: request.plural }
  const object = 'object' in request ? request.object : undefined
  const name = object?.metadata.name ?? ''
  switch (reason) {
    case 'NotFound':
      return errors.notFound(resource, name)
    case 'AlreadyExists':
      return errors.alreadyExists(resource, name)
    case 'Conflict':
      return errors.conflict(resource, name, message)
    case 'Expired':
      return errors.watchTooOld()
    case 'Invalid': {
      const value = path.reduce<unknown>(
        (parent, step) => (parent as Record<string | number, unknown> | null | undefined)?.[step],
        object
      )
      const [fieldPath, detail] = [field.pathText(path), message ?? '']
      const fieldError =
        value === undefined || typeof value === 'object'
          ? field.forbidden(fieldPath, detail)
          : field.invalid(fieldPath, value, detail)
      return errors.invalid({ group: kabukiGroup, kind: kabukiResourceNames[request.plural].kind }, name, [fieldError])
    }
  }
}

/** Returns a predicate that tests an object against the name and the selectors of a list or watch request. */
export function selectorOf({ query, target }: KabukiApiCall): (object: KabukiObject) => boolean {
  const labels = parseLabelSelector(query.get('labelSelector') ?? '')
  if (!labels.ok) throw errors.badRequest(labels.fault)
  const fields = parseFieldSelector(query.get('fieldSelector') ?? '', { names: ['status.state'], namespaced: false })
  if (!fields.ok) throw errors.badRequest(fields.fault)
  return ({ metadata: { name = '', labels: objectLabels }, status }) =>
    (target.name === '' || target.name === name) &&
    matchesLabels(labels.selector, objectLabels) &&
    matchesFields(fields.selector, {
      field: field => getOwn({ 'metadata.name': name, 'status.state': String(status?.state) }, field)
    })
}
