// Wildcard: whether a program of this machine listens on all addresses with a port. Then nobody listens on one of them: Linux
// gives a port to the one or to the others.

import * as fs from 'node:fs'
import type { Transport } from '../sockets/index.js'

const anyAddress = /^(0+|0{16}FFFF0{12})$/ // The second is ::ffff:0.0.0.0.
const listenState = '0A' // TCP_LISTEN. A UDP socket that is bound has 07 (TCP_CLOSE).
const boundState = '07'

/** False where the system does not tell (no /proc/net). Read when somebody dials where nobody of the cluster listens, which is rare. */
export function isTakenEverywhere(transport: Transport, port: number): boolean {
  const name = transport.toLowerCase()
  return [name, `${name}6`].some(table => readTable(table).some(line => isWildcard(line, transport, port)))
}

// `  0: 00000000:1F90 00000000:0000 0A …`: local address, remote address, state (proc_net_tcp(5)).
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
