// Implements the HTTP port's handlers for upgraded and relayed requests (lib/io/http/upgrade-protocol.ts).

import type { Socket } from 'node:net'
import { type DeferredReply, type Rejection, reject } from '../../../../runtime/actor/index.js'
import { errorToRejection, type Network } from '../../../network/index.js'
import type { SocketAddress } from '../../../sockets/index.js'
import type { HttpStreamsProtocol, PortForwardRequest } from '../../index.js'
import type { Exchange } from '../exchange.js'
import { bindStreamToActor, type TurnScheduler } from './actor-bound-stream.js'
import type { CommandSession } from './command-session.js'
import { NamespaceDialler } from './namespace-dialler.js'
import { relay } from './relay.js'
import { UpgradeExchange } from './upgrade-exchange.js'
import { openCommandSession, startPortForward } from './upgrades.js'

interface DeferringContext {
  defer(): DeferredReply<unknown>
}
type Handlers = {
  [K in keyof HttpStreamsProtocol]: (
    ctx: DeferringContext,
    state: unknown,
    body: Parameters<HttpStreamsProtocol[K]>[0]
  ) => unknown
}

const dialTimeoutMs = 5_000
const sessionsMax = 1_024
const requestNotFound = (id: number): Rejection => reject('not found', `no request ${id}`)

/**
 * `post` sends a message to the port. The message `settled` completes a deferred reply, and `run` runs an action in a
 * turn of the port.
 */
export function createStreamHandlers(
  network: Network | undefined,
  machine: string,
  exchanges: ReadonlyMap<number, Exchange>,
  post: (type: 'settled' | 'run', body: unknown) => void
): Handlers {
  const inTurn: TurnScheduler = action => post('run', action)
  const sessions = new Map<number, CommandSession>()
  const replyWhenSettled = (ctx: DeferringContext, work: Promise<unknown>): unknown => {
    const deferredReply = ctx.defer()
    void work
      .catch((error: Error) => reject('failed', error.message))
      .then(outcome => post('settled', { deferredReply, outcome }))
    return deferredReply
  }
  const upgradeOf = (id: number): UpgradeExchange | undefined => {
    const exchange = exchanges.get(id)
    return exchange instanceof UpgradeExchange && !exchange.responded ? exchange : undefined
  }
  return {
    relay(ctx, _, request) {
      const exchange = exchanges.get(request.id)
      if (exchange === undefined || exchange.closed || network === undefined) return requestNotFound(request.id)
      const work = new Promise(resolve =>
        relay(exchange, request, network, machine, outcome => {
          const rejection = outcome instanceof Error ? errorToRejection(outcome) : undefined
          resolve(rejection ? reject(rejection.code, rejection.detail) : outcome)
        })
      )
      return replyWhenSettled(ctx, work)
    },
    converse(ctx, _, requested) {
      const exchange = upgradeOf(requested.id)
      if (exchange === undefined) return requestNotFound(requested.id)
      if (sessions.size >= sessionsMax) return reject('overloaded', `${sessionsMax} conversations`)
      const start = async (): Promise<undefined | Rejection> => {
        const session = await openCommandSession(exchange, requested)
        if (session === undefined) return reject('invalid', 'the client opened no streams that are known here')
        if (exchange.closed) return requestNotFound(requested.id)
        sessions.set(requested.id, session)
        exchange.onClosed(() => sessions.delete(requested.id))
        return undefined
      }
      return replyWhenSettled(ctx, start())
    },
    hear: (ctx, _, { id }) => {
      const session = sessions.get(id)
      return session === undefined ? { kind: 'gone' } : replyWhenSettled(ctx, session.inbox.take())
    },
    say: (ctx, _, { id, stream, bytes }) => {
      const session = sessions.get(id)
      return session === undefined ? requestNotFound(id) : replyWhenSettled(ctx, session.writeOutput(stream, bytes))
    },
    conclude: (_ctx, _, { id, status, text }) => sessions.get(id)?.finish(status, text),
    forward(ctx, _, target) {
      const exchange = upgradeOf(target.id)
      return exchange === undefined || network === undefined
        ? requestNotFound(target.id)
        : replyWhenSettled(ctx, forwardToPod(exchange, target, network, machine, inTurn))
    }
  }
}

function forwardToPod(
  exchange: UpgradeExchange,
  target: PortForwardRequest,
  network: Network,
  machine: string,
  inTurn: TurnScheduler
): Promise<void> {
  const { address, pod, ports, networkNamespace } = target
  const dialler = networkNamespace === undefined ? undefined : new NamespaceDialler(networkNamespace)
  exchange.request.socket.once('close', () => dialler?.close())
  const dial = (port: number): Promise<Socket> =>
    (dialler?.dial(port, dialTimeoutMs) ?? dialPod(network, machine, { address, port })).catch(error => {
      throw new Error(`failed to connect to localhost:${port}: dial tcp4 127.0.0.1:${port}: ${reasonOf(error)}`)
    })
  return startPortForward(exchange, { pod, ports, dial: async port => bindStreamToActor(await dial(port), inTurn) })
}

const dialPod = (network: Network, machine: string, endpoint: SocketAddress): Promise<Socket> =>
  new Promise((resolve, reject) => {
    network.connect(endpoint, endpoint.address, machine, dialTimeoutMs, (error, socket) =>
      error === undefined ? resolve(socket) : reject(error)
    )
  })

const reasonOf = ({ code, message }: NodeJS.ErrnoException): string =>
  code === 'ECONNREFUSED' ? 'connect: connection refused' : code === 'ETIMEDOUT' ? 'i/o timeout' : message
