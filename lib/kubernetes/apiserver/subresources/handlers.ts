// Maps each implemented subresource to its handler. A subresource without a handler is not served and does not appear
// in discovery.
//
// The parent kind declares a subresource's verbs and kind (`Kind.subresources`). A new subresource also needs a line
// here, unless it only updates a section of its object. In that case the kind just declares the section.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Kind, Subresource } from '../../kinds/index.js'
import type { Authenticating } from '../authentication/token-authenticator.js'
import type { Call, Reply } from '../request/call.js'
import type { Incoming } from '../request/incoming.js'
import { isUpgrade } from '../request/negotiation.js'
import { answer } from '../verbs/answer.js'
import type { Registry } from '../verbs/registry.js'
import type { AnsweredCommand } from './answered-commands.js'
import { bind } from './binding.js'
import { admitConnection } from './connect-options.js'
import { evict } from './eviction.js'
import type { Way } from './kubelets.js'
import { type LogChannel, logs } from './logs.js'
import { proxyNode } from './node-proxy.js'
import { connectProxy, proxy } from './proxy.js'
import { scale } from './scale.js'
import { streamed } from './streaming.js'
import { requestToken } from './token-request.js'

export interface SubresourceRegistry extends Registry {
  /** Issues the tokens of service accounts. */
  readonly authentication: Authenticating
}

export type Handler =
  | { readonly answer: (registry: SubresourceRegistry, call: Call) => Flow<Reply> }
  /** Streams text to the client, such as a log. */
  | { readonly stream: (registry: SubresourceRegistry, call: Call, channel: LogChannel) => Flow<void> }
  /** Forwards the method, query, headers and body to another server. */
  | { readonly forward: (registry: SubresourceRegistry, call: Call, incoming: Incoming) => Flow<Reply>; readonly connect: FindWay }
  /** Relays the whole request, and the connection that follows it, to another server. */
  | { readonly way: FindWay }

export interface RoutedCall extends Call {
  /** This is undefined if the request is for the resource itself. */
  readonly handler: Handler | undefined
}

type FindWay = (registry: SubresourceRegistry, call: Call, incoming: Incoming) => Flow<Way | AnsweredCommand>

/** Returns the function that resolves where to relay a connection, or undefined if the request expects an ordinary response. */
export function wayOf({ handler }: RoutedCall, { headers }: Incoming): FindWay | undefined {
  if (handler === undefined) return undefined
  const find = 'way' in handler ? handler.way : 'connect' in handler && isUpgrade(headers) ? handler.connect : undefined
  if (find === undefined) return undefined
  return function* (registry, call, incoming) {
    return yield* find(registry, ...(yield* admitConnection(registry, call, incoming)))
  }
}

/** Keys have the form `pods/binding`. A key without a resource applies to every kind that has that subresource. */
const handlers: Readonly<Record<string, Handler>> = {
  'nodes/proxy': { way: proxyNode },
  'pods/attach': { way: streamed },
  'pods/binding': { answer: bind },
  'pods/eviction': { answer: evict },
  'pods/exec': { way: streamed },
  'pods/log': { stream: logs },
  'pods/portforward': { way: streamed },
  'pods/proxy': { forward: proxy, connect: connectProxy },
  scale: { answer: scale },
  'serviceaccounts/token': { answer: requestToken },
  'services/proxy': { forward: proxy, connect: connectProxy },
  status: { answer }
}

const ofPart: Handler = { answer }

/** Returns undefined if the subresource is not implemented. */
export const handlerOf = ({ plural }: Kind, { name, part }: Subresource): Handler | undefined =>
  part === undefined ? (handlers[`${plural}/${name}`] ?? handlers[name]) : ofPart
