// The filter that holds a request until the server has loaded what it needs to respond.
//
// Until its cache is loaded, a starting server does not know the cluster's kinds, roles and admission rules.
// Upstream's does not serve at all before it has reached etcd, so even a request for `/version` waits.

import type { HttpRequest } from '../../../io/http/index.js'
import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import type { Gates } from '../../feature-gates/index.js'
import { kabukiGroup } from '../../names/index.js'
import { errors } from '../../object/index.js'
import { mastersGroup } from '../authentication/user.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { mentionsProtobuf } from '../request/content-negotiation.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import { loadProtobuf, type ProtobufCodec } from '../request/protobuf/codec.js'
import { parseTarget } from '../request/request-info.js'
import { type CacheReflector, freshTimeoutMs } from '../storage/watch-cache/reflector.js'
import type { Exchange, Filter } from './filter.js'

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
/** Upstream's API server exits if it has not reached etcd after this time. */
const storeWaitMsMax = 20_000
const healthPaths = /^\/(healthz|livez|readyz)(\/|\?|$)/

/** An administrator can use kabuki's own kinds without the store, for example to heal it. */
function isRepair({ url }: IncomingRequest, origin: Exchange['origin']): boolean {
  const isAdministrator = origin.by === 'http' && origin.request.client?.organizations.includes(mastersGroup) === true
  return isAdministrator && url.startsWith(`/apis/${kabukiGroup}/`)
}

function needsCache({ method, url }: IncomingRequest): boolean {
  const { path, resource } = parseTarget(method, url)
  return resource !== undefined || /^\/(api\/|apis|openapi)/.test(path)
}

interface ReadinessDependencies {
  readonly ctx: ServerContext
  readonly gates: Gates
  readonly reflector: CacheReflector
  readonly loaded: StartupState
}

export function readiness({ ctx, gates, reflector, loaded }: ReadinessDependencies): Filter {
  function* awaitCache(): Flow<void> {
    const reached = yield* ask(ctx.self, freshTimeoutMs, 'reach', { revision: 0 })
    if (!reached.ok) throw errors.serverStarting()
  }
  /** A health check is served after the wait, because its response says what is wrong. */
  function* awaitStore({ url }: IncomingRequest): Flow<void> {
    const deadlineMs = ctx.nowMs + storeWaitMsMax
    while (ctx.nowMs < deadlineMs) {
      const reached = yield* ask(ctx.self, freshTimeoutMs, 'reach', { revision: 0 })
      if (reached.ok) return
      yield* sleep('monotonic', pollIntervalMs)
    }
    if (!healthPaths.test(url)) throw errors.serverStarting()
  }
  /** In-process components need not wait for this, because their default roles apply immediately and they use JSON. */
  function* awaitRolesAndCodec({ path, headers }: HttpRequest): Flow<void> {
    // Only requests for RBAC resources wait until the default roles of a new cluster are written.
    for (let tries = 0; !loaded.hasRoles && tries < pollsMax && path.startsWith(rolesPath); tries++)
      yield* sleep('monotonic', pollIntervalMs)
    if (mentionsProtobuf(headers)) loaded.protobuf ??= yield* loadProtobuf(ctx, gates)
  }
  function* wait({ origin, incoming }: Exchange): Flow<void> {
    if (origin.by === 'http') yield* awaitRolesAndCodec(origin.request)
    if (reflector.ready || isRepair(incoming, origin)) return
    if (needsCache(incoming)) yield* awaitCache()
    else if (origin.by === 'http' && !loaded.isBootstrapped) yield* awaitStore(incoming)
  }
  const canServeHttp = ({ headers }: IncomingRequest): boolean =>
    loaded.hasRoles && (loaded.protobuf !== undefined || !mentionsProtobuf(headers))
  return {
    before(exchange) {
      if (!reflector.ready || (exchange.origin.by === 'http' && !canServeHttp(exchange.incoming))) return wait(exchange)
    }
  }
}
