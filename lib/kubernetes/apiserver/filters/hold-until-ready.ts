// The filter that holds an HTTP request until the server has loaded what it needs to respond. In-process components
// need not wait, because their default roles apply immediately and they use JSON.

import type { HttpRequest } from '../../../io/http/index.js'
import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import type { Gates } from '../../feature-gates/index.js'
import { mastersGroup } from '../authentication/user.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { mentionsProtobuf } from '../request/content-negotiation.js'
import { loadProtobuf, type ProtobufCodec } from '../request/protobuf/codec.js'
import { type CacheReflector, freshTimeoutMs } from '../storage/watch-cache/reflector.js'
import type { Filter } from './filter.js'

/** State that becomes available only after the server has started listening. */
export interface StartupState {
  /** True once the default objects that every cluster has are in the store. */
  isBootstrapped: boolean
  hasRoles: boolean
  protobuf: ProtobufCodec | undefined
}

const rolesPath = '/apis/rbac.authorization.k8s.io/'
const pollIntervalMs = 10
const pollsMax = 300

export function readiness({
  ctx,
  gates,
  reflector,
  loaded
}: {
  ctx: ServerContext
  gates: Gates
  reflector: CacheReflector
  loaded: StartupState
}): Filter {
  function* wait({ path, client, headers }: HttpRequest): Flow<void> {
    const needsRoles = /^\/apis?\//.test(path) && client?.organizations.includes(mastersGroup) !== true
    if (!reflector.ready && needsRoles) yield* ask(ctx.self, freshTimeoutMs, 'reach', { revision: 0 })
    // Only requests for RBAC resources wait until the default roles of a new cluster are written.
    for (let tries = 0; !loaded.hasRoles && tries < pollsMax && path.startsWith(rolesPath); tries++) yield* sleep('real', pollIntervalMs)
    if (mentionsProtobuf(headers)) loaded.protobuf ??= yield* loadProtobuf(ctx, gates)
  }
  return {
    before({ origin, incoming }) {
      const isReady = reflector.ready && loaded.hasRoles && (loaded.protobuf !== undefined || !mentionsProtobuf(incoming.headers))
      if (!isReady && origin.by === 'http') return wait(origin.request)
    }
  }
}
