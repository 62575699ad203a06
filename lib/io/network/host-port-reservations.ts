// Reserves host ports for a user's program, until it starts listening and while it restarts.

import { createSocket } from 'node:dgram'
import * as net from 'node:net'
import { wouldShadowListener } from '../../runtime/platform/index.js'

export interface ClaimedPort {
  readonly port: number
  release: () => Promise<void>
}

/**
 * The range is below the NodePort range and below the ephemeral ports, which an outgoing connection could take while
 * the program is down.
 */
const portFirst = 20_000
const portEnd = 30_000
const triesMax = 100

/**
 * Finds a free TCP port, and reserves it against other kabuki processes by binding the UDP port of the same number. The
 * program can therefore still listen on all addresses.
 */
export async function claimProgramPort(): Promise<ClaimedPort> {
  for (let tries = 0; tries < triesMax; tries++) {
    const port = portFirst + Math.floor(Math.random() * (portEnd - portFirst))
    const release = await holdUdpPort(port).catch(() => undefined)
    if (release !== undefined && (await isPortFree('127.0.0.1', port))) return { port, release }
    await release?.()
  }
  throw new Error(`no port from ${portFirst} to ${portEnd - 1} is free for a program`)
}

/**
 * Binds a UDP port as a lock. This needs no second loopback address, which macOS lacks. kabuki does not otherwise use
 * UDP on claimed ports.
 */
export function holdUdpPort(port: number): Promise<ClaimedPort['release']> {
  return new Promise((resolve, reject) => {
    const socket = createSocket('udp4')
    socket.once('error', error => socket.close(() => reject(error)))
    socket.bind({ address: '127.0.0.1', port, exclusive: true }, () => {
      socket.unref()
      resolve(() => new Promise(done => socket.close(() => done())))
    })
  })
}

export const isPortFree = async (host: string, port: number): Promise<boolean> =>
  !(await wouldShadowListener(host, port)) &&
  new Promise<boolean>(resolve => {
    const server = net.createServer()
    server.once('error', () => resolve(false))
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)))
  })
