// A test program that listens and connects at its parent's request, in the network namespace in which it was started.

import * as dgram from 'node:dgram'
import { once } from 'node:events'
import * as net from 'node:net'

const openConnections = new Map<string, net.Socket>()
const udpSockets = new Map<string, dgram.Socket>()

/**
 * The commands of the program. A command that sends data returns the server's name if it has one, and otherwise the
 * source address that the server saw. On failure it returns the error code, or "silence" for a timeout.
 */
export const peer = {
  async listen(host: string, port: number, name?: string): Promise<string> {
    const server = net.createServer(socket =>
      socket.on('error', () => undefined).on('data', () => socket.write(name ?? `${socket.remoteAddress}`))
    )
    const udpServer = dgram.createSocket('udp4', (_bytes, from) =>
      udpServer.send(name ?? from.address, from.port, from.address)
    )
    await Promise.all([
      once(server.listen(port, host).unref(), 'listening'),
      once(udpServer.bind(port, host).unref(), 'listening')
    ])
    return ''
  },
  async dial(host: string, port: number, waitMs: number, localAddress?: string): Promise<string> {
    const socket = net.connect({ host, port, ...(localAddress && { localAddress }) })
    socket.write('?')
    return awaitResponse(socket, 'data', waitMs).finally(() => socket.destroy())
  },
  async send(host: string, port: number, waitMs: number): Promise<string> {
    const socket = dgram.createSocket('udp4')
    socket.connect(port, host, () => socket.send('?'))
    return awaitResponse(socket, 'message', waitMs).finally(() => socket.close())
  },
  /**
   * Sends a request on a TCP connection that stays open between calls. If `payload` is empty, it only waits for data.
   */
  async ask(host: string, port: number, waitMs: number, payload = '?'): Promise<string> {
    const key = `${host}:${port}`
    const socket = openConnections.get(key) ?? net.connect(port, host).on('error', () => openConnections.delete(key))
    openConnections.set(key, socket)
    socket.write(payload)
    return awaitResponse(socket, 'data', waitMs)
  },
  /** Sends a datagram of `bytes` bytes. All calls for the same host use the same source port. */
  async flow(host: string, port: number, waitMs: number, bytes = 1): Promise<string> {
    const socket = udpSockets.get(host) ?? dgram.createSocket('udp4')
    udpSockets.set(host, socket)
    socket.send('?'.repeat(bytes), port, host)
    return awaitResponse(socket, 'message', waitMs)
  }
}

const awaitResponse = (socket: net.Socket | dgram.Socket, event: string, waitMs: number): Promise<string> =>
  once(socket, event, { signal: AbortSignal.timeout(waitMs) }).then(
    ([bytes]) => String(bytes),
    ({ code }) => (code === 'ABORT_ERR' ? 'silence' : code)
  )

if (process.argv[2] === 'serve') {
  process.on('disconnect', () => process.exit())
  process.on('message', ([id, name, ...args]: [number, 'listen', string, number]) => {
    void peer[name](...args).then(result => process.send?.([id, result]))
  })
  process.send?.([])
}
