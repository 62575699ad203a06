// Translates kubectl's WebSocket protocols for a kubelet that only supports them over SPDY. This covers version 5 of
// remote commands and tunneled port forwarding (apiserver's util/proxy, StreamTranslatorHandler and TunnelingHandler).
// Other protocols pass through unchanged.
//
// The client's connection is upgraded only after the kubelet's, so the client sees a rejection by the kubelet. A
// command whose final status never arrives is reported as failed.

import type { Duplex } from 'node:stream'
import { joinStreams } from '../../../network/index.js'
import type { OutgoingHeaders } from '../../../sockets/index.js'
import { commandExitStatus, type HttpRelayRequest, type RequestedStreams } from '../../index.js'
import type { CommandSession } from './command-session.js'
import { SpdySession, type SpdyStream } from './spdy.js'
import { expectedStreamTypes } from './spdy-command-session.js'
import type { UpgradeExchange } from './upgrade-exchange.js'
import { isWebSocket, portForwardProtocol, tunnelProtocol, versionHeader } from './upgrades.js'
import { acceptWebSocket } from './web-socket.js'
import { WebSocketCommandSession } from './web-socket-command-session.js'

/** The upgrade request to send to the kubelet, and the function that takes over the upgraded connection. */
export interface SpdyTranslation {
  readonly method: string
  readonly upgrade: string
  readonly headers: OutgoingHeaders
  bridge(kubelet: Duplex): void
}

const clientProtocol = 'v5.channel.k8s.io'
/** Version 5 only adds the closing of streams, which SPDY supports natively. */
const kubeletProtocol = 'v4.channel.k8s.io'
const statusBytesMax = 64 << 10

/** Returns undefined if the request needs no translation. */
export function spdyTranslationFor(
  exchange: UpgradeExchange,
  { translates, headers, id }: HttpRelayRequest
): SpdyTranslation | undefined {
  if (translates === undefined || !isWebSocket(exchange.request)) return undefined
  const clientProtocols = (exchange.request.headers['sec-websocket-protocol'] ?? '').split(',').map(name => name.trim())
  if (!clientProtocols.includes(translates === 'ports' ? tunnelProtocol : clientProtocol)) return undefined
  const forwardedHeaders = Object.fromEntries(
    Object.entries(headers).filter(([name]) => !name.startsWith('sec-websocket-'))
  )
  return {
    method: 'POST',
    upgrade: 'SPDY/3.1',
    headers: {
      ...forwardedHeaders,
      [versionHeader.toLowerCase()]: translates === 'ports' ? portForwardProtocol : kubeletProtocol
    },
    bridge(kubelet) {
      const client = exchange.hijack()
      kubelet.on('error', () => undefined)
      exchange.onClosed(() => kubelet.destroy())
      const finished =
        translates === 'ports'
          ? tunnel(exchange, client, kubelet)
          : translateCommand(exchange, client, kubelet, { ...translates, id })
      finished.catch(() => client.destroy())
    }
  }
}

async function tunnel({ request }: UpgradeExchange, client: Duplex, kubelet: Duplex): Promise<void> {
  // Import before the upgrade, or the client's first messages would arrive without a listener.
  const { createWebSocketStream } = await import('ws')
  const stream = createWebSocketStream(await acceptWebSocket(request, client, [tunnelProtocol]))
  if (kubelet.destroyed) stream.destroy()
  else joinStreams(stream, kubelet)
}

async function translateCommand(
  { request }: UpgradeExchange,
  connection: Duplex,
  kubelet: Duplex,
  requested: RequestedStreams
): Promise<void> {
  const client = new WebSocketCommandSession(await acceptWebSocket(request, connection, [clientProtocol]), requested)
  const session = new SpdySession(
    kubelet,
    stream => stream.destroy(),
    () => undefined
  )
  const streams = new Map(
    expectedStreamTypes(kubeletProtocol, requested).map(type => [type, session.open({ streamtype: type })])
  )
  void sendInput(client, streams)
  const outputs = (['stdout', 'stderr'] as const).map(async name => {
    for await (const chunk of (await streams.get(name)) ?? []) await client.writeOutput(name, chunk as Buffer)
  })
  const [status] = await Promise.all([readStatus(streams.get('error')), Promise.allSettled(outputs)])
  client.finish(status ?? commandExitStatus('the connection to the kubelet ended before the command did').status, '')
  session.close()
}

async function sendInput({ inbox }: CommandSession, streams: ReadonlyMap<string, Promise<SpdyStream>>): Promise<void> {
  const [stdin, resize] = await Promise.all([streams.get('stdin'), streams.get('resize')])
  const write = (stream: SpdyStream | undefined, data: Uint8Array | string): Promise<unknown> | undefined =>
    stream?.writable ? new Promise(resolve => stream.write(data, resolve)) : undefined
  for (let input = await inbox.take(); input.kind !== 'gone'; input = await inbox.take()) {
    if (input.kind === 'bytes') await write(stdin, input.bytes)
    else if (input.kind === 'resize')
      await write(resize, `${JSON.stringify({ Width: input.columns, Height: input.rows })}\n`)
    else if (stdin?.writable) stdin.end()
  }
}

/** Returns undefined if the kubelet sent no valid status. */
async function readStatus(errors: Promise<SpdyStream> | undefined): Promise<object | undefined> {
  const chunks: Buffer[] = []
  let bytes = 0
  try {
    for await (const chunk of (await errors) ?? []) {
      bytes += (chunk as Buffer).length
      if (bytes > statusBytesMax) return undefined
      chunks.push(chunk as Buffer)
    }
    const status: unknown = JSON.parse(Buffer.concat(chunks).toString())
    return typeof status === 'object' && status !== null ? status : undefined
  } catch {
    return undefined
  }
}
