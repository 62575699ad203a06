// Routing: from a request to the resource it names, and to whom serves a subresource of it; what is not served is refused as upstream does.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Verb } from '../../kinds/index.js'
import { errors, type StatusError } from '../../object/index.js'
import type { Parts } from '../assembly.js'
import type { Call, Reply } from '../request/call.js'
import type { Incoming } from '../request/incoming.js'
import type { ResourceRequest } from '../request/request-info.js'
import type { Catalogue, Resource } from '../resources/catalogue.js'
import { admitConnection } from '../subresources/connect-options.js'
import { type Handler, handlerOf } from '../subresources/handlers.js'
import { answer } from '../verbs/answer.js'

export interface Route {
  readonly resource: Resource
  /** Absent: the resource itself is meant. */
  readonly handler?: Handler
}

/** The resource a request names; 404 if there is none of it, 405 if it cannot do that. */
export function routed(catalogue: Catalogue, target: ResourceRequest): Route {
  const resource = catalogue.get(target.group, target.version, target.resource)
  if (resource === undefined) throw errors.unknownPath()
  const { kind } = resource
  const clusterScoped = !kind.namespaced && target.namespace !== '' && kind.plural !== 'namespaces'
  // Objects of a namespace are named under it; all namespaces together can only be listed and watched.
  const isCustom = kind.schema !== undefined
  const outside =
    kind.namespaced &&
    target.namespace === '' &&
    (target.name !== '' || target.verb === 'deletecollection' || (isCustom && target.verb === 'create'))
  if (clusterScoped || outside) throw errors.unknownPath()
  if (target.subresource === '') {
    const verbs: readonly string[] = kind.verbs
    // POST goes to collections, PUT and PATCH to objects.
    const onObject = target.name !== ''
    const misplaced =
      (kind.namespaced && target.namespace === '' && target.verb === 'create') ||
      (target.verb === 'create' && onObject) ||
      ((target.verb === 'update' || target.verb === 'patch') && !onObject)
    if (misplaced || !verbs.includes(target.verb as Verb)) throw errors.unknownMethod()
    return { resource }
  }
  const subresource = kind.subresources.find(({ name }) => name === target.subresource)
  if (subresource === undefined) throw isCustom ? errors.notFound(resource.groupResource, target.name) : errors.unknownPath()
  const handler = handlerOf(kind, subresource)
  if (handler === undefined) throw notServed(`${kind.plural}/${subresource.name}`)
  if (!subresource.verbs.includes(target.verb)) throw errors.unknownMethod()
  return { resource, handler }
}

const notServed = (name: string): StatusError => errors.serviceUnavailable(`${name} is not served by this server`)

/** From this size on, what is made of a body takes ten times as much and more. */
const largeBytes = 256 << 10
/** So many at a time keep a thread busy while others are written. */
const largeLines = 3

/** Hundreds of large objects may come at once, and all of them would fill the thread: they are read a few at a time. */
function* answerLarge(parts: Parts, call: Call): Flow<Reply> {
  const ticket = yield* parts.keyedQueue.take(`large bodies ${call.body.length % largeLines}`)
  try {
    return yield* answer(parts.registry, call)
  } finally {
    parts.keyedQueue.leave(ticket, 0)
  }
}

/** Whoever answers the request. */
export function served(parts: Parts, call: Call, incoming: Incoming): Flow<Reply> {
  const { handler } = call
  if (handler === undefined) return call.body.length < largeBytes ? answer(parts.registry, call) : answerLarge(parts, call)
  if ('answer' in handler) return handler.answer(parts.registry, call)
  if ('stream' in handler) throw errors.badRequest(`${call.target.resource}/${call.target.subresource} is a stream: ask for it as a watch`)
  if ('way' in handler) throw errors.badRequest(`${call.target.resource}/${call.target.subresource} is a connection: ask for it over HTTPS`)
  return forwarded(parts, call, incoming, handler)
}

function* forwarded(parts: Parts, call: Call, incoming: Incoming, { forward }: Extract<Handler, { forward: unknown }>): Flow<Reply> {
  return yield* forward(parts.registry, ...(yield* admitConnection(parts.registry, call, incoming)))
}
