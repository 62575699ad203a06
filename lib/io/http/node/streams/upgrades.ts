// Turns an upgrade request into a remote command session or a port forward.

import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { RequestedStreams } from '../../index.js'
import { type CommandSession, commandProtocols } from './command-session.js'
import { forwardChannels, forwardStreams, type PortForwardTarget } from './port-forward.js'
import { SpdyCommandSession } from './spdy-command-session.js'
import type { UpgradeExchange } from './upgrade-exchange.js'
import { acceptWebSocket } from './web-socket.js'
import { WebSocketCommandSession } from './web-socket-command-session.js'

export const portForwardProtocol = 'portforward.k8s.io'
export const tunnelProtocol = `SPDY/3.1+${portForwardProtocol}` // kubectl requests this protocol since 1.31.
export const versionHeader = 'X-Stream-Protocol-Version'

export const isWebSocket = ({ headers }: IncomingMessage): boolean => headers.upgrade?.toLowerCase() === 'websocket'

/** Returns undefined if the client gave up, or if it supports none of our protocols and was sent an error. */
export async function openCommandSession(
  exchange: UpgradeExchange,
  requested: RequestedStreams
): Promise<CommandSession | undefined> {
  if (isWebSocket(exchange.request)) {
    const versions = commandProtocols.flatMap(name => [name, name.replace('channel', 'base64.channel')])
    return new WebSocketCommandSession(await acceptWebSocket(exchange.request, exchange.hijack(), versions), requested)
  }
  const protocol = negotiateProtocol(exchange, commandProtocols)
  if (protocol === undefined) return undefined
  const session = new SpdyCommandSession(upgradeToSpdy(exchange, protocol), protocol || 'channel.k8s.io', requested)
  return (await session.opened) ? session : undefined
}

export async function startPortForward(exchange: UpgradeExchange, target: PortForwardTarget): Promise<void> {
  if (!isWebSocket(exchange.request)) {
    const protocol = negotiateProtocol(exchange, [portForwardProtocol])
    if (protocol !== undefined) forwardStreams(upgradeToSpdy(exchange, protocol), target)
    return
  }
  // Import before the upgrade, or the client's first messages would arrive without a listener.
  const { createWebSocketStream } = await import('ws')
  const socket = await acceptWebSocket(exchange.request, exchange.hijack(), [
    tunnelProtocol,
    'v4.channel.k8s.io',
    'v4.base64.channel.k8s.io'
  ])
  if (socket.protocol !== tunnelProtocol) return forwardChannels(socket, target)
  forwardStreams(createWebSocketStream(socket), target)
}

/**
 * Returns the client's first protocol that we support, or '' if it lists none. If there is no match, responds with 403
 * and returns undefined, like httpstream.Handshake.
 */
function negotiateProtocol(exchange: UpgradeExchange, supported: readonly string[]): string | undefined {
  const offered = [exchange.request.headers[versionHeader.toLowerCase()] ?? []]
    .flat()
    .flatMap(text => text.split(/\s*,\s*/))
  const found = offered.length === 0 ? '' : offered.find(name => supported.includes(name))
  if (found !== undefined) return found
  const text = `unable to upgrade: unable to negotiate protocol: client supports [${offered.join(' ')}], server accepts [${supported.join(' ')}]`
  exchange.respond(
    403,
    { 'content-type': 'text/plain; charset=utf-8', 'x-accepted-stream-protocol-versions': supported.join(', ') },
    Buffer.from(text)
  )
  return undefined
}

const upgradeToSpdy = (exchange: UpgradeExchange, protocol: string): Duplex =>
  exchange.acceptUpgrade([
    'Connection',
    'Upgrade',
    'Upgrade',
    'SPDY/3.1',
    ...(protocol === '' ? [] : [versionHeader, protocol])
  ])
