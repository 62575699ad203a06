// Lists the established TCP connections of real pods. Every other network namespace in this process's user namespace is
// assumed to belong to a pod.

import { readdir, readFile, readlink } from 'node:fs/promises'
import { endianness } from 'node:os'
import type { SocketAddress } from '../../../io/sockets/index.js'

interface PodConnection {
  readonly local: SocketAddress
  readonly remote: SocketAddress
}

export async function podConnections(): Promise<PodConnection[]> {
  const namespaceOf = (pid: string, kind: string): Promise<string> =>
    readlink(`/proc/${pid}/ns/${kind}`).catch(() => '')
  const user = await namespaceOf('self', 'user')
  const seen = new Set(['', await namespaceOf('self', 'net')])
  const connectionsOf = async (pid: string): Promise<PodConnection[]> => {
    const net = (await namespaceOf(pid, 'user')) === user ? await namespaceOf(pid, 'net') : ''
    if (seen.has(net)) return []
    seen.add(net)
    const tables = await Promise.all(
      ['tcp', 'tcp6'].map(name => readFile(`/proc/${pid}/net/${name}`, 'latin1').catch(() => ''))
    )
    // The state 01 is ESTABLISHED. An IPv6 socket has a peer's IPv4 address in its last eight digits.
    const rows = tables.join('').matchAll(/^ *\d+: \w*(\w{8}:\w{4}) \w*(\w{8}:\w{4}) 01 /gm)
    return [...rows].map(([, local = '', remote = '']) => ({ local: addressOf(local), remote: addressOf(remote) }))
  }
  const pids = (await readdir('/proc')).filter(name => /^\d+$/.test(name))
  return (await Promise.all(pids.map(connectionsOf))).flat()
}

function addressOf(text: string): SocketAddress {
  const bytes = Buffer.from(text.slice(0, 8), 'hex')
  return {
    address: (endianness() === 'LE' ? bytes.reverse() : bytes).join('.'),
    port: Number.parseInt(text.slice(9), 16)
  }
}
