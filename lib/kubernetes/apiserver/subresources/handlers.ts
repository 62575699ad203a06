// Maps each implemented subresource to its handler. A subresource without a handler is not served and does not appear
// in discovery.
//
// The parent kind declares a subresource's verbs and kind (`Kind.subresources`). A new subresource also needs a line
// here, unless it only updates a section of its object. In that case the kind just declares the section.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Kind, Subresource } from '../../kinds/index.js'
import type { AuthenticationContext } from '../authentication/token-authenticator.js'
import { isUpgrade } from '../request/content-negotiation.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import type { HttpReply, ResourceCall } from '../request/resource-request-and-response.js'
import type { Registry } from '../verbs/handler-dependencies.js'
import { serveVerb } from '../verbs/serve-verb.js'
import { bind } from './binding.js'
import { admitConnection } from './connect-options.js'
import { evict } from './eviction.js'
import type { RelayRoute } from './kubelet-connection.js'
import { type LogChannel, servePodLogs } from './logs.js'
import { proxyNode } from './node-proxy.js'
import { connectProxy, proxy } from './proxy.js'
import { resolveStreamRoute } from './resolve-exec-attach-portforward-url.js'
import { scale } from './scale.js'
import type { StubbedExec } from './stubbed-exec.js'
import { requestToken } from './token-request.js'

export interface SubresourceRegistry extends Registry {
  /** Issues the tokens of service accounts. */
  readonly authentication: AuthenticationContext
}

export type SubresourceHandler =
  | { readonly respond: (registry: SubresourceRegistry, call: ResourceCall) => Flow<HttpReply> }
  /** Streams text to the client, such as a log. */
  | { readonly stream: (registry: SubresourceRegistry, call: ResourceCall, channel: LogChannel) => Flow<void> }
  /** Forwards the method, query, headers and body to another server. */
  | {
      readonly forward: (
        registry: SubresourceRegistry,
        call: ResourceCall,
        incoming: IncomingRequest
      ) => Flow<HttpReply>
      readonly connect: RouteResolver
    }
  /** Relays the whole request, and the connection that follows it, to another server. */
  | { readonly route: RouteResolver }

export interface RoutedCall extends ResourceCall {
  /** This is undefined if the request is for the resource itself. */
  readonly handler: SubresourceHandler | undefined
}

type RouteResolver = (
  registry: SubresourceRegistry,
  call: ResourceCall,
  incoming: IncomingRequest
) => Flow<RelayRoute | StubbedExec>

/**
 * Returns the function that resolves where to relay a connection, or undefined if the request expects an ordinary
 * response.
 */
export function routeResolverOf({ handler }: RoutedCall, { headers }: IncomingRequest): RouteResolver | undefined {
  if (handler === undefined) return undefined
  const resolveRoute =
    'route' in handler ? handler.route : 'connect' in handler && isUpgrade(headers) ? handler.connect : undefined
  if (resolveRoute === undefined) return undefined
  return function* (registry, call, incoming) {
    return yield* resolveRoute(registry, ...(yield* admitConnection(registry, call, incoming)))
  }
}

/** Keys have the form `pods/binding`. A key without a resource applies to every kind that has that subresource. */
const handlers: Readonly<Record<string, SubresourceHandler>> = {
  'nodes/proxy': { route: proxyNode },
  'pods/attach': { route: resolveStreamRoute },
  'pods/binding': { respond: bind },
  'pods/eviction': { respond: evict },
  'pods/exec': { route: resolveStreamRoute },
  'pods/log': { stream: servePodLogs },
  'pods/portforward': { route: resolveStreamRoute },
  'pods/proxy': { forward: proxy, connect: connectProxy },
  scale: { respond: scale },
  'serviceaccounts/token': { respond: requestToken },
  'services/proxy': { forward: proxy, connect: connectProxy },
  status: { respond: serveVerb }
}

const partialUpdateHandler: SubresourceHandler = { respond: serveVerb }

/** Returns undefined if the subresource is not implemented. */
export const subresourceHandlerOf = ({ plural }: Kind, { name, part }: Subresource): SubresourceHandler | undefined =>
  part === undefined ? (handlers[`${plural}/${name}`] ?? handlers[name]) : partialUpdateHandler
