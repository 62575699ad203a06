// Detects whether a program on this machine listens on a port of all addresses. If so, nothing listens on that port of
// a specific address, because Linux does not allow both.

import * as fs from 'node:fs'
import type { Transport } from '../sockets/index.js'

const anyAddress = /^(0+|0{16}FFFF0{12})$/ // The second alternative is ::ffff:0.0.0.0.
const listenState = '0A' // This is TCP_LISTEN. A bound UDP socket has the state 07 (TCP_CLOSE).
const boundState = '07'

/**
 * Returns false on systems without /proc/net. The tables are only read when a client dials a port where the cluster has
 * no listener, which is rare.
 */
export function hasWildcardListener(transport: Transport, port: number): boolean {
  const name = transport.toLowerCase()
  return [name, `${name}6`].some(table => readTable(table).some(line => isWildcard(line, transport, port)))
}

// A line such as `0: 00000000:1F90 00000000:0000 0A …` has the local address, the remote address and the state (proc_net_tcp(5)).
function isWildcard(line: string, transport: Transport, port: number): boolean {
  const [, local = '', , state] = line.trim().split(/\s+/, 4)
  const [address = '', hex = ''] = local.split(':')
  return state === (transport === 'TCP' ? listenState : boundState) && Number.parseInt(hex, 16) === port && anyAddress.test(address)
}

function readTable(name: string): string[] {
  try {
    return fs.readFileSync(`/proc/net/${name}`, 'latin1').split('\n').slice(1)
  } catch {
    return []
  }
}
