// Turns an upgrade request into a remote command session or a port forward.

import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { WantedStreams } from '../../index.js'
import { type Conversation, commandProtocols } from './conversation.js'
import { type Forwarding, forwardChannels, forwardStreams } from './forwarding.js'
import { SpdyConversation } from './spdy-conversation.js'
import type { UpgradeExchange } from './upgrade-exchange.js'
import { webSocket } from './web-socket.js'
import { WebSocketConversation } from './web-socket-conversation.js'

export const portProtocol = 'portforward.k8s.io'
export const tunnelProtocol = `SPDY/3.1+${portProtocol}` // kubectl requests this protocol since 1.31.
export const versionHeader = 'X-Stream-Protocol-Version'

export const isWebSocket = ({ headers }: IncomingMessage): boolean => headers.upgrade?.toLowerCase() === 'websocket'

/** Returns undefined if the client gave up, or if it supports none of our protocols and was sent an error. */
export async function converse(exchange: UpgradeExchange, wanted: WantedStreams): Promise<Conversation | undefined> {
  if (isWebSocket(exchange.request)) {
    const versions = commandProtocols.flatMap(name => [name, name.replace('channel', 'base64.channel')])
    return new WebSocketConversation(await webSocket(exchange.request, exchange.bare(), versions), wanted)
  }
  const protocol = agreed(exchange, commandProtocols)
  if (protocol === undefined) return undefined
  const conversation = new SpdyConversation(spdy(exchange, protocol), protocol || 'channel.k8s.io', wanted)
  return (await conversation.opened) ? conversation : undefined
}

export async function forward(exchange: UpgradeExchange, forwarding: Forwarding): Promise<void> {
  if (!isWebSocket(exchange.request)) {
    const protocol = agreed(exchange, [portProtocol])
    if (protocol !== undefined) forwardStreams(spdy(exchange, protocol), forwarding)
    return
  }
  // Import before the upgrade, or the client's first messages would arrive without a listener.
  const { createWebSocketStream } = await import('ws')
  const socket = await webSocket(exchange.request, exchange.bare(), [tunnelProtocol, 'v4.channel.k8s.io', 'v4.base64.channel.k8s.io'])
  if (socket.protocol !== tunnelProtocol) return forwardChannels(socket, forwarding)
  forwardStreams(createWebSocketStream(socket), forwarding)
}

/**
 * Returns the client's first protocol that we support, or '' if it lists none. If there is no match, responds with 403
 * and returns undefined, like httpstream.Handshake.
 */
function agreed(exchange: UpgradeExchange, known: readonly string[]): string | undefined {
  const asked = [exchange.request.headers[versionHeader.toLowerCase()] ?? []].flat().flatMap(text => text.split(/\s*,\s*/))
  const found = asked.length === 0 ? '' : asked.find(name => known.includes(name))
  if (found !== undefined) return found
  const text = `unable to upgrade: unable to negotiate protocol: client supports [${asked.join(' ')}], server accepts [${known.join(' ')}]`
  exchange.respond(
    403,
    { 'content-type': 'text/plain; charset=utf-8', 'x-accepted-stream-protocol-versions': known.join(', ') },
    Buffer.from(text)
  )
  return undefined
}

const spdy = (exchange: UpgradeExchange, protocol: string): Duplex =>
  exchange.take(['Connection', 'Upgrade', 'Upgrade', 'SPDY/3.1', ...(protocol === '' ? [] : [versionHeader, protocol])])
