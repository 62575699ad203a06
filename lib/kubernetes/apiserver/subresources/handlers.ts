// Handlers: all that are built, and who serves them. What does not stand here is not served, and discovery does not name it.
//
// Which verbs one has and which kind it speaks of stands with the kind that has it (`Kind.subresources`). A new one is a line here, but for
// one that only changes a part of its object: the kind says which part, and that is all.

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
  /** Text that comes bit by bit. */
  | { readonly stream: (registry: SubresourceRegistry, call: Call, channel: LogChannel) => Flow<void> }
  /** The method, the query, the headers and the body are for somebody else. */
  | { readonly forward: (registry: SubresourceRegistry, call: Call, incoming: Incoming) => Flow<Reply>; readonly connect: FindWay }
  /** The whole request, and all that follows it, is for another server. */
  | { readonly way: FindWay }

export interface RoutedCall extends Call {
  /** Undefined: the resource itself is meant. */
  readonly handler: Handler | undefined
}

type FindWay = (registry: SubresourceRegistry, call: Call, incoming: Incoming) => Flow<Way | AnsweredCommand>

/** Where the connection goes that a request asks for; undefined: it asks for an answer. */
export function wayOf({ handler }: RoutedCall, { headers }: Incoming): FindWay | undefined {
  if (handler === undefined) return undefined
  const find = 'way' in handler ? handler.way : 'connect' in handler && isUpgrade(headers) ? handler.connect : undefined
  if (find === undefined) return undefined
  return function* (registry, call, incoming) {
    return yield* find(registry, ...(yield* admitConnection(registry, call, incoming)))
  }
}

/** `pods/binding`; without a resource: of every kind that has one. */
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

/** Undefined: it is not built. */
export const handlerOf = ({ plural }: Kind, { name, part }: Subresource): Handler | undefined =>
  part === undefined ? (handlers[`${plural}/${name}`] ?? handlers[name]) : ofPart
