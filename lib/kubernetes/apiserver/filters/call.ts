// Admittance: who asks, whether it may, and what it asks for: from a request to the call of a stored resource.

import { errors } from '../../object/index.js'
import type { Parts } from '../assembly.js'
import type { User } from '../authentication/user.js'
import { authorize } from '../authorization/authorizer.js'
import type { Call } from '../request/call.js'
import { bodyBytesMax, type Incoming } from '../request/incoming.js'
import { checkStreamed, headsForm, insideForm, negotiate, tiedForm } from '../request/negotiation.js'
import { checkQuery, timeoutOf } from '../request/options.js'
import type { ProtobufForm } from '../request/protobuf/protobuf.js'
import { parseTarget } from '../request/request-info.js'
import { virtualOf } from '../virtual/virtual-resources.js'
import { routed } from './routing.js'

/** They have no time limit, as upstream. */
const connections = ['attach', 'exec', 'proxy', 'log', 'portforward']

/** Undefined: it asks for something else, and may. */
export function callOf(parts: Parts, incoming: Incoming, protobuf: ProtobufForm | undefined): Call | undefined {
  const target = parseTarget(incoming.method, incoming.url)
  authorize(parts.authorization, parts.ctx, incoming, target)
  if (incoming.tooLarge) throw errors.requestEntityTooLarge(`limit is ${bodyBytesMax}`)
  const wanted = target.resource
  if (
    wanted === undefined ||
    parts.aggregation.remotes.serving(target.path) !== undefined ||
    virtualOf(parts.virtual, target) !== undefined
  ) {
    if (wanted?.verb !== 'watch' && !connections.includes(wanted?.subresource ?? '')) timeoutOf(target.query) // Refused if it is none.
    return undefined
  }
  const { resource, handler } = routed(parts.storage.catalogue, wanted)
  const isForwarded = handler !== undefined && 'forward' in handler
  const isRelayed = handler !== undefined && 'way' in handler
  const isText = handler !== undefined && !('answer' in handler)
  const { query } = target
  if (!isForwarded) checkQuery(wanted, query, incoming.contentType)
  // As upstream, a watch goes on: `timeoutSeconds` ends it.
  const askedMs = wanted.verb === 'watch' || isForwarded || isRelayed ? Number.POSITIVE_INFINITY : timeoutOf(query)
  const inside = incoming.heads === 'tied' ? tiedForm : incoming.heads === true ? headsForm : insideForm
  const accepted = incoming.inside || isText ? inside : negotiate(incoming.accept, query, resource.kind.schema !== undefined)
  if (wanted.verb === 'watch') checkStreamed(accepted)
  return {
    user: incoming.user as User,
    resource,
    cacher: parts.storage.cache.cacherOf(resource.stored),
    handler,
    target: wanted,
    query,
    accepted,
    audited: incoming.audited,
    protobuf,
    contentType: incoming.contentType,
    body: incoming.body,
    deadlineMs: parts.ctx.nowMs + Math.min(incoming.timeoutMs, askedMs),
    agent: incoming.agent,
    inside: incoming.inside,
    warnings: resource.kind.deprecation === undefined ? [] : [resource.kind.deprecation]
  }
}
