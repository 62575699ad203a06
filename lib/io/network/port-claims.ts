// PortClaims: ports of this machine that are kept for a program of the user's, until it listens there and while it restarts.

import { createSocket } from 'node:dgram'
import * as net from 'node:net'

export interface ClaimedPort {
  readonly port: number
  release: () => Promise<void>
}

/** Below node ports, and below those that the system gives to outgoing connections, which could take one while the program is down. */
const portFirst = 20_000
const portEnd = 30_000
const triesMax = 100

/** A free TCP port, kept from other programs of kabuki by holding the UDP port of that number. So the program may listen on all addresses. */
export async function claimProgramPort(): Promise<ClaimedPort> {
  for (let tries = 0; tries < triesMax; tries++) {
    const port = portFirst + Math.floor(Math.random() * (portEnd - portFirst))
    const release = await holdDatagrams(port).catch(() => undefined)
    if (release !== undefined && (await isPortFree('127.0.0.1', port))) return { port, release }
    await release?.()
  }
  throw new Error(`no port from ${portFirst} to ${portEnd - 1} is free for a program`)
}

/** A claim that needs no second loopback address, which macOS lacks. Nothing here uses UDP on the ports that are claimed. */
export function holdDatagrams(port: number): Promise<ClaimedPort['release']> {
  return new Promise((resolve, reject) => {
    const socket = createSocket('udp4')
    socket.once('error', error => socket.close(() => reject(error)))
    socket.bind({ address: '127.0.0.1', port, exclusive: true }, () => {
      socket.unref()
      resolve(() => new Promise(done => socket.close(() => done())))
    })
  })
}

export const isPortFree = (host: string, port: number): Promise<boolean> =>
  new Promise(resolve => {
    const server = net.createServer()
    server.once('error', () => resolve(false))
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)))
  })
