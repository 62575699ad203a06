// Passes a request for an object, a collection or a subresource to the handler of its verb.

import type { Flow } from '../../../runtime/actor/index.js'
import { componentStatusKind } from '../../kinds/index.js'
import { errors } from '../../object/index.js'
import { isApply } from '../request/content-negotiation.js'
import type { HttpReply, ResourceCall } from '../request/resource-request-and-response.js'
import { apply } from './apply.js'
import { readComponentStatuses } from './component-statuses.js'
import { create } from './create.js'
import { remove, removeCollection } from './deletion.js'
import { get, list } from './get-and-list.js'
import type { Registry } from './handler-dependencies.js'
import { patch } from './patch.js'
import { update } from './update.js'

export function serveVerb(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  if (call.resource.kind.schemaName === componentStatusKind.schemaName) return readComponentStatuses(registry, call)
  switch (call.target.verb) {
    case 'create':
      return create(registry, call)
    case 'get':
      return get(registry, call)
    case 'list':
      return list(registry, call)
    case 'update':
      return update(registry, call)
    case 'patch':
      return isApply(call) ? apply(registry, call) : patch(registry, call)
    case 'delete':
      return remove(registry, call)
    case 'deletecollection':
      return removeCollection(registry, call)
    case 'watch':
      throw errors.badRequest('a watch is not answered at once')
  }
}
