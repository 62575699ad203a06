// A lock between processes, implemented as a listening socket on an unused loopback address. The kernel releases it
// when the process exits for any reason.

import { createHash } from 'node:crypto'
import * as net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { hasOwnNetwork, holdUdpPort, listenOnHost } from '../../io/network/index.js'

export type Release = () => Promise<void>
/**
 * Listens exclusively on an address and port. Rejects with the system's error, which is EADDRINUSE if the port is
 * taken.
 */
export type Listen = (address: string, port: number) => Promise<Release>

/** Listens in the host's network, even if the cluster runs in its own network namespace. */
export const listenExclusively = async (address: string, port: number, isAdvertised = false): Promise<Release> =>
  hasOwnNetwork()
    ? (await listenOnHost({ transport: 'TCP', places: [{ address, port }], isAdvertised })).close
    : listenLocally(address, port)

const listenLocally: Listen = (host, port) =>
  new Promise((resolve, reject) => {
    const server = net.createServer(socket => socket.destroy())
    server.once('error', reject)
    server.listen({ host, port, exclusive: true }, () => {
      server.unref()
      resolve(() => new Promise(done => server.close(() => done())))
    })
  })

const retryMs = 5
const lockTimeoutMs = 5_000
const portFirst = 1024

/**
 * Runs `work` while holding the named lock. A process that dies releases the lock. After waiting for 5 s we proceed
 * without it, because then either an unrelated program uses the socket, or the holder is waiting for a hung cluster.
 */
export async function withProcessLock<V>(name: string, work: () => Promise<V>): Promise<V> {
  const digest = createHash('sha256').update(name).digest()
  let port = portFirst + (digest.readUInt16BE(0) % (65_536 - portFirst))
  const address = `127.252.${digest[2]}.${(digest[3] as number) % 255}`
  let lock = (): Promise<Release> => listenExclusively(address, port)
  let release: Release | undefined
  for (const untilMs = performance.now() + lockTimeoutMs; release === undefined && performance.now() < untilMs;) {
    try {
      release = await lock()
    } catch (error) {
      // macOS has only 127.0.0.1, where a TCP listener could take another program's clients.
      if ((error as NodeJS.ErrnoException).code === 'EADDRNOTAVAIL') lock = () => holdUdpPort(port)
      // Windows reserves ranges of ports, for example for Hyper-V.
      else if ((error as NodeJS.ErrnoException).code === 'EACCES')
        port = portFirst + ((port + 1) % (65_536 - portFirst))
      else await sleep(retryMs)
    }
  }
  try {
    return await work()
  } finally {
    await release?.()
  }
}
