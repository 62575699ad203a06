// Forwards ports of an address in the cluster's namespace to the host's 127.0.0.1, for real pods.
//
// The kernel completes a handshake before Node sees the connection. So a port is open in the namespace only while the
// host listens on it, and otherwise the kernel refuses. This reads the host's socket table, because a server would
// notice a probe.

import * as fs from 'node:fs'
import * as net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import type { SocketSource } from '../../../io/namespace/node/index.js'
import { joinSockets, loopback, resetSocket } from '../../../io/network/index.js'
import { openFile } from '../../../runtime/platform/index.js'

const connectionsMax = 4096 // This limit applies to each port.
const pollMs = 50
/**
 * Reading the host's socket table takes milliseconds. So it is read when the number of sockets changes, and otherwise
 * at this interval.
 */
const rereadMs = 1000
const chunkBytes = 512

/** Runs until the process exits. */
export async function forwardPorts(sockets: SocketSource, address: string, ports: readonly number[]): Promise<void> {
  const servers = new Map<number, net.Server>()
  const last = { counts: '', atMs: 0 }
  const syncPorts = async (): Promise<void> => {
    const counts = socketCounts()
    if (counts === last.counts && performance.now() - last.atMs < rereadMs) return
    Object.assign(last, { counts, atMs: performance.now() })
    const listening = ipv4AndIpv6Files('/proc/net/tcp').flatMap(listeningPorts)
    for (const [port, server] of servers) if (!listening.includes(port) && servers.delete(port)) server.close()
    for (const port of ports) {
      if (servers.has(port) || !listening.includes(port)) continue
      // This fails while a pod with `hostNetwork` has the port.
      const server = await sockets
        .request<net.Server>({ transport: 'TCP', address, port, listens: true })
        .catch(() => undefined)
      if (server === undefined) continue
      server.maxConnections = connectionsMax
      server.on('connection', client => forward(client, port))
      servers.set(port, server)
    }
  }
  for (;;) {
    await syncPorts().catch(() => undefined) // After an error such as EMFILE, the next poll tries again.
    await sleep(pollMs, undefined, { ref: false })
  }
}

function forward(client: net.Socket, port: number): void {
  client.allowHalfOpen = true
  client.setNoDelay(true).on('error', () => undefined)
  const server = net.connect({ host: loopback, port, noDelay: true }, () => joinSockets(client, server))
  server.on('error', () => resetSocket(client))
}

const ipv4AndIpv6Files = (file: string): string[] => [file, `${file}6`].filter(candidate => fs.existsSync(candidate))

const socketCounts = (): string =>
  ipv4AndIpv6Files('/proc/net/sockstat')
    .map(file => /^TCP6?: inuse \d+/m.exec(fs.readFileSync(file, 'latin1')))
    .join()

/** A row for a socket in the state LISTEN (0A), on all addresses or on 127.0.0.1, which may be mapped to IPv6. */
const listenerRow = /: (?:0+|(?:0+FFFF0000)?0100007F):(\w{4}) \w+:\w{4} 0A /g
const connectionRow = /:\w{4} (?!0A)\w\w /

/** The kernel lists listeners first, so reading stops at the first connection. */
function listeningPorts(file: string): number[] {
  using table = openFile(file, 'r')
  const chunk = Buffer.alloc(chunkBytes)
  let text = ''
  for (;;) {
    const more = chunk.toString('latin1', 0, fs.readSync(table.fd, chunk))
    text += more
    if (more === '' || connectionRow.test(more)) break
  }
  return [...text.matchAll(listenerRow)].map(([, port = '']) => Number.parseInt(port, 16))
}
