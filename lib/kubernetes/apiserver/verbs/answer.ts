// Answer: the verb that a request of an object, a collection or a part of an object asks for.

import type { Flow } from '../../../runtime/actor/index.js'
import { componentStatusKind } from '../../kinds/index.js'
import { errors } from '../../object/index.js'
import type { Call, Reply } from '../request/call.js'
import { isApply } from '../request/negotiation.js'
import type { Serving } from '../serving.js'
import { apply } from './apply.js'
import { readComponents } from './components.js'
import { create } from './create.js'
import { remove, removeCollection } from './deletion.js'
import { patch } from './patch.js'
import { get, list } from './reading.js'
import { update } from './update.js'

export function answer(serving: Serving, call: Call): Flow<Reply> {
  if (call.resource.kind.schemaName === componentStatusKind.schemaName) return readComponents(serving, call)
  switch (call.target.verb) {
    case 'create':
      return create(serving, call)
    case 'get':
      return get(serving, call)
    case 'list':
      return list(serving, call)
    case 'update':
      return update(serving, call)
    case 'patch':
      return isApply(call) ? apply(serving, call) : patch(serving, call)
    case 'delete':
      return remove(serving, call)
    case 'deletecollection':
      return removeCollection(serving, call)
    case 'watch':
      throw errors.badRequest('a watch is not answered at once')
  }
}
