// Implements the HTTP port's handlers for upgraded and relayed requests (lib/io/http/streams.ts).

import type { Socket } from 'node:net'
import { type Later, type Refusal, refuse } from '../../../../runtime/actor/index.js'
import { type Network, refusalOf } from '../../../network/index.js'
import type { SocketAddress } from '../../../sockets/index.js'
import type { HttpForward, HttpStreamsProtocol } from '../../index.js'
import type { Exchange } from '../exchange.js'
import type { Conversation } from './conversation.js'
import { NamespaceDialler } from './namespace-dialler.js'
import { relay } from './relay.js'
import { type InTurn, turnBound } from './turn-bound.js'
import { UpgradeExchange } from './upgrade-exchange.js'
import { converse, forward } from './upgrades.js'

interface Turn {
  defer(): Later<unknown>
}
type Handlers = { [K in keyof HttpStreamsProtocol]: (ctx: Turn, state: unknown, body: Parameters<HttpStreamsProtocol[K]>[0]) => unknown }

const dialTimeoutMs = 5_000
const conversationsMax = 1_024
const notThere = (id: number): Refusal => refuse('not found', `no request ${id}`)

/**
 * `post` sends a message to the port. The message `settled` completes a deferred reply, and `run` runs an action in a
 * turn of the port.
 */
export function httpStreams(
  network: Network | undefined,
  machine: string,
  exchanges: ReadonlyMap<number, Exchange>,
  post: (type: 'settled' | 'run', body: unknown) => void
): Handlers {
  const inTurn: InTurn = action => post('run', action)
  const conversations = new Map<number, Conversation>()
  const later = (ctx: Turn, work: Promise<unknown>): unknown => {
    const answer = ctx.defer()
    void work.catch((error: Error) => refuse('failed', error.message)).then(outcome => post('settled', { later: answer, outcome }))
    return answer
  }
  const upgradeOf = (id: number): UpgradeExchange | undefined => {
    const exchange = exchanges.get(id)
    return exchange instanceof UpgradeExchange && !exchange.answered ? exchange : undefined
  }
  return {
    relay(ctx, _, way) {
      const exchange = exchanges.get(way.id)
      if (exchange === undefined || exchange.closed || network === undefined) return notThere(way.id)
      const work = new Promise(resolve =>
        relay(exchange, way, network, machine, outcome => {
          const refusal = outcome instanceof Error ? refusalOf(outcome) : undefined
          resolve(refusal ? refuse(refusal.code, refusal.detail) : outcome)
        })
      )
      return later(ctx, work)
    },
    converse(ctx, _, wanted) {
      const exchange = upgradeOf(wanted.id)
      if (exchange === undefined) return notThere(wanted.id)
      if (conversations.size >= conversationsMax) return refuse('overloaded', `${conversationsMax} conversations`)
      const begin = async (): Promise<undefined | Refusal> => {
        const conversation = await converse(exchange, wanted)
        if (conversation === undefined) return refuse('invalid', 'the client opened no streams that are known here')
        if (exchange.closed) return notThere(wanted.id)
        conversations.set(wanted.id, conversation)
        exchange.onGone(() => conversations.delete(wanted.id))
        return undefined
      }
      return later(ctx, begin())
    },
    hear: (ctx, _, { id }) => {
      const conversation = conversations.get(id)
      return conversation === undefined ? { kind: 'gone' } : later(ctx, conversation.inbox.take())
    },
    say: (ctx, _, { id, stream, bytes }) => {
      const conversation = conversations.get(id)
      return conversation === undefined ? notThere(id) : later(ctx, conversation.say(stream, bytes))
    },
    conclude: (_ctx, _, { id, status, text }) => conversations.get(id)?.conclude(status, text),
    forward(ctx, _, to) {
      const exchange = upgradeOf(to.id)
      return exchange === undefined || network === undefined
        ? notThere(to.id)
        : later(ctx, forwardToPod(exchange, to, network, machine, inTurn))
    }
  }
}

function forwardToPod(exchange: UpgradeExchange, to: HttpForward, network: Network, machine: string, inTurn: InTurn): Promise<void> {
  const { address, pod, ports, networkNamespace } = to
  const dialler = networkNamespace === undefined ? undefined : new NamespaceDialler(networkNamespace)
  exchange.request.socket.once('close', () => dialler?.close())
  const dial = (port: number): Promise<Socket> =>
    (dialler?.dial(port, dialTimeoutMs) ?? dialPod(network, machine, { address, port })).catch(error => {
      throw new Error(`failed to connect to localhost:${port}: dial tcp4 127.0.0.1:${port}: ${reasonOf(error)}`)
    })
  return forward(exchange, { pod, ports, dial: async port => turnBound(await dial(port), inTurn) })
}

const dialPod = (network: Network, machine: string, at: SocketAddress): Promise<Socket> =>
  new Promise((resolve, reject) => {
    network.connect(at, at.address, machine, dialTimeoutMs, (error, socket) => (error === undefined ? resolve(socket) : reject(error)))
  })

const reasonOf = ({ code, message }: NodeJS.ErrnoException): string =>
  code === 'ECONNREFUSED' ? 'connect: connection refused' : code === 'ETIMEDOUT' ? 'i/o timeout' : message
