// Forwards a client's connections to the ports of a pod (kubelet's pkg/cri/streaming/portforward). Over SPDY/3.1,
// direct or tunneled in WebSocket, each connection has a pair of streams. Over plain WebSocket, each port listed in the
// request has a pair of channels.

import type { Duplex } from 'node:stream'
import type { WebSocket } from 'ws'
import { joinStreams } from '../../../network/index.js'
import { onceDrained } from '../exchange.js'
import { SpdySession, type SpdyStream } from './spdy.js'
import { decodeBase64Message, isBase64 } from './web-socket-command-session.js'

export interface PortForwardTarget {
  readonly pod: string
  readonly ports: readonly number[]
  /** Rejects with the error message that Go's dialer would give. */
  dial(port: number): Promise<Duplex>
}

const connectionsMax = 512
const normalClosure = 1000
const policyViolation = 1008
const waitingBytesMax = 1 << 20
const messageOverheadBytes = 64 // The memory overhead per buffered message.
const channelPortsMax = 128 // Each port needs two channels, and a channel number is one byte.

const formatForwardError = (pod: string, port: number, error: unknown): string =>
  `error forwarding port ${port} to pod ${pod}, uid : failed to execute portforward in network namespace: ${(error as Error).message}`

interface StreamPair {
  data?: SpdyStream
  error?: SpdyStream
}

export function forwardStreams(wire: Duplex, { pod, dial }: PortForwardTarget): void {
  const pairs = new Map<string, StreamPair>()
  const session = new SpdySession(
    wire,
    stream => {
      const type = stream.headers.get('streamtype')
      const port = Number(stream.headers.get('port'))
      if ((type !== 'data' && type !== 'error') || !(port > 0 && port < 65_536) || pairs.size >= connectionsMax)
        return void stream.destroy(new Error('no such stream'))
      // Old clients send no request id. They open the error stream first, and its data stream immediately after.
      const id = stream.headers.get('requestid') ?? String(type === 'error' ? stream.id : stream.id - 2)
      const pair = pairs.getOrInsert(id, {})
      pair[type] = stream
      if (pair.data === undefined || pair.error === undefined) return
      pairs.delete(id)
      void connect(pair.data, pair.error, port)
    },
    () => undefined
  )
  const connect = async (data: SpdyStream, error: SpdyStream, port: number): Promise<void> => {
    error.resume()
    try {
      joinStreams<Duplex>(data, await dial(port))
      data.on('close', () => error.end())
    } catch (cause) {
      error.end(formatForwardError(pod, port, cause))
      data.resume().end()
    }
  }
  void session
}

export async function forwardChannels(socket: WebSocket, { pod, ports, dial }: PortForwardTarget): Promise<void> {
  if (ports.length > channelPortsMax)
    return socket.close(policyViolation, `at most ${channelPortsMax} ports are forwarded at once`)
  const send = (channel: number, bytes: Uint8Array): Promise<void> => {
    const binary = !isBase64(socket)
    const data = binary
      ? Buffer.concat([Buffer.from([channel]), bytes])
      : Buffer.from(String.fromCharCode(48 + channel) + Buffer.from(bytes).toString('base64'))
    return new Promise(resolve => socket.send(data, { binary }, () => resolve()))
  }
  const connections: (Duplex | undefined)[] = []
  const earlyData = ports.map((): Buffer[] => [])
  let earlyBytes = 0
  socket.on('message', (data: Buffer) => {
    const message = isBase64(socket) ? decodeBase64Message(data) : data
    const index = (message[0] as number) >> 1
    const connection = connections[index]
    const body = message.subarray(1)
    if (body.length === 0) return
    if (connection === undefined) {
      earlyBytes += body.length + messageOverheadBytes
      if (earlyBytes > waitingBytesMax) return socket.terminate()
      earlyData[index]?.push(body)
    } else if (!connection.write(body) && !socket.isPaused) {
      socket.pause()
      onceDrained(connection, () => socket.resume())
    }
  })
  socket.on('error', () => undefined)
  socket.on('close', () => {
    for (const connection of connections) connection?.destroy()
  })
  const forwardPort = async (port: number, index: number): Promise<void> => {
    const portBytes = Buffer.from([port & 255, port >> 8])
    await Promise.all([send(2 * index, portBytes), send(2 * index + 1, portBytes)])
    try {
      const connection = await dial(port)
      for (const bytes of earlyData[index] ?? []) connection.write(bytes)
      connections[index] = connection
      for await (const chunk of connection) await send(2 * index, chunk as Buffer)
    } catch (cause) {
      if (connections[index] === undefined) await send(2 * index + 1, Buffer.from(formatForwardError(pod, port, cause)))
    }
  }
  await Promise.all(ports.map(forwardPort))
  socket.close(normalClosure)
}
