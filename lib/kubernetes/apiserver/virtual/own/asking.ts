// Represents an API request for actors or faults, and forwards it to the main thread, which holds these objects.

import { controlPort } from '../../../../io/control/index.js'
import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import { type OwnPlural, ownGroup, ownNames, ownVersion } from '../../../names/index.js'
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
import type { Authorizing } from '../../authorization/authorizer.js'
import type { ServerContext } from '../../context/context.js'
import type { Incoming } from '../../request/incoming.js'
import type { Query, ResourceRequest } from '../../request/request-info.js'
import type { Decoder } from '../../resources/schemas.js'
import type { KeyedQueue } from '../../storage/keyed-queue.js'
import type { OwnAnswer, OwnObject, OwnRefusal, OwnRequest } from './protocol.js'

export interface OwnContext {
  readonly ctx: ServerContext
  /** This is undefined if there is no main thread, as in the simulator. The API group is then not served. */
  readonly controlSocket: string | undefined
  readonly keyedQueue: KeyedQueue
  readonly schemas: Schemas
  readonly decoders: Decoder
  readonly authorization: Authorizing
  readonly ownWatches: { count: number }
}

export interface OwnCall {
  readonly context: OwnContext
  readonly plural: OwnPlural
  readonly target: ResourceRequest
  readonly query: Query
  readonly incoming: Incoming
}

export const apiVersion = `${ownGroup}/${ownVersion}`
const timeoutMs = 30_000

export function ownCallOf(context: OwnContext, target: ResourceRequest, query: Query, incoming: Incoming): OwnCall {
  if (target.namespace !== '' || target.subresource !== '') throw errors.unknownPath()
  return { context, plural: target.resource as OwnPlural, target, query, incoming }
}

export const named = (plural: OwnPlural, object: OwnObject): OwnObject & ApiObject => ({
  apiVersion,
  kind: ownNames[plural].kind,
  ...object
})

/**
 * Sends a request to the main thread. At most one read and one write are in flight, because the control socket allows
 * few connections and `kabuki chaos heal` needs one of them.
 */
export function* askMain({ ctx, controlSocket = '', keyedQueue }: OwnContext, params: OwnRequest): Flow<OwnAnswer> {
  const ticket = yield* keyedQueue.take('object' in params ? 'own writes' : 'own reads')
  try {
    const asked = yield* ask(ctx.port(controlPort), timeoutMs, 'request', { socket: controlSocket, method: 'objects', params, timeoutMs })
    if (!asked.ok) throw errors.serviceUnavailable(asked.error.detail || asked.error.code)
    const answer = asked.value as OwnAnswer
    if (answer.refusal !== undefined) throw errorOf(params, answer.refusal)
    return answer
  } finally {
    keyedQueue.leave(ticket, 0)
  }
}

function errorOf(request: OwnRequest, { reason, message, path = [] }: OwnRefusal): StatusError {
  const resource = { group: ownGroup, resource: request.plural }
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
      const value = path.reduce<unknown>((within, step) => (within as Record<string | number, unknown> | null | undefined)?.[step], object)
      const [at, why] = [field.pathText(path), message ?? '']
      const fault = value === undefined || typeof value === 'object' ? field.forbidden(at, why) : field.invalid(at, value, why)
      return errors.invalid({ group: ownGroup, kind: ownNames[request.plural].kind }, name, [fault])
    }
  }
}

/** Returns a predicate that tests an object against the name and the selectors of a list or watch request. */
export function selectorOf({ query, target }: OwnCall): (object: OwnObject) => boolean {
  const labels = parseLabelSelector(query.get('labelSelector') ?? '')
  if (!labels.ok) throw errors.badRequest(labels.fault)
  const fields = parseFieldSelector(query.get('fieldSelector') ?? '', { names: ['status.state'], namespaced: false })
  if (!fields.ok) throw errors.badRequest(fields.fault)
  return ({ metadata: { name = '', labels: its }, status }) =>
    (target.name === '' || target.name === name) &&
    matchesLabels(labels.selector, its) &&
    matchesFields(fields.selector, { field: field => getOwn({ 'metadata.name': name, 'status.state': String(status?.state) }, field) })
}
