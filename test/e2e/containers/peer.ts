// A test program that listens and connects at its parent's request, in the network namespace in which it was started.

import * as dgram from 'node:dgram'
import { once } from 'node:events'
import * as net from 'node:net'

const held = new Map<string, net.Socket>()
const flows = new Map<string, dgram.Socket>()

/**
 * The commands of the program. A command that sends data returns the server's name if it has one, and otherwise the
 * source address that the server saw. On failure it returns the error code, or "silence" for a timeout.
 */
export const peer = {
  async listen(host: string, port: number, name?: string): Promise<string> {
    const server = net.createServer(socket =>
      socket.on('error', () => undefined).on('data', () => socket.write(name ?? `${socket.remoteAddress}`))
    )
    const datagrams = dgram.createSocket('udp4', (_bytes, from) => datagrams.send(name ?? from.address, from.port, from.address))
    await Promise.all([once(server.listen(port, host).unref(), 'listening'), once(datagrams.bind(port, host).unref(), 'listening')])
    return ''
  },
  async dial(host: string, port: number, waitMs: number, localAddress?: string): Promise<string> {
    const socket = net.connect({ host, port, ...(localAddress && { localAddress }) })
    socket.write('?')
    return answerOf(socket, 'data', waitMs).finally(() => socket.destroy())
  },
  async send(host: string, port: number, waitMs: number): Promise<string> {
    const socket = dgram.createSocket('udp4')
    socket.connect(port, host, () => socket.send('?'))
    return answerOf(socket, 'message', waitMs).finally(() => socket.close())
  },
  /** Sends a request on a TCP connection that stays open between calls. If `question` is empty, it only waits for data. */
  async ask(host: string, port: number, waitMs: number, question = '?'): Promise<string> {
    const key = `${host}:${port}`
    const socket = held.get(key) ?? net.connect(port, host).on('error', () => held.delete(key))
    held.set(key, socket)
    socket.write(question)
    return answerOf(socket, 'data', waitMs)
  },
  /** Sends a datagram of `bytes` bytes. All calls for the same host use the same source port. */
  async flow(host: string, port: number, waitMs: number, bytes = 1): Promise<string> {
    const socket = flows.get(host) ?? dgram.createSocket('udp4')
    flows.set(host, socket)
    socket.send('?'.repeat(bytes), port, host)
    return answerOf(socket, 'message', waitMs)
  }
}

const answerOf = (socket: net.Socket | dgram.Socket, event: string, waitMs: number): Promise<string> =>
  once(socket, event, { signal: AbortSignal.timeout(waitMs) }).then(
    ([bytes]) => String(bytes),
    ({ code }) => (code === 'ABORT_ERR' ? 'silence' : code)
  )

if (process.argv[2] === 'serve') {
  process.on('disconnect', () => process.exit())
  process.on('message', ([id, name, ...words]: [number, 'listen', string, number]) => {
    void peer[name](...words).then(answer => process.send?.([id, answer]))
  })
  process.send?.([])
}
