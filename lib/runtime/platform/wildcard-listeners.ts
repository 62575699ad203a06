// Detects whether a program on this machine listens on a port of all addresses. It would receive the connections to
// every loopback address that has no listener of its own.

import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { isWindows } from './operating-system.js'
import { windowsTool } from './program-lookup.js'

type Transport = 'TCP' | 'UDP'

const anyAddress = /^(0+|0{16}FFFF0{12})$/ // The second alternative is ::ffff:0.0.0.0.
const listenState = '0A' // This is TCP_LISTEN. A bound UDP socket has the state 07 (TCP_CLOSE).
const boundState = '07'
/** Running netstat blocks the thread, so its output is used for this long. */
const netstatAgeMsMax = 10_000
const netstatTimeoutMs = 2_000
let netstat: { readonly text: string; readonly atMs: number } | undefined

/**
 * Returns false on macOS. The tables are only read when a client dials a port where the cluster has
 * no listener, which is rare.
 */
export function hasWildcardListener(transport: Transport, port: number): boolean {
  if (isWindows) return listsWildcardListener(readNetstat(), transport, port)
  const name = transport.toLowerCase()
  return [name, `${name}6`].some(table => readTable(table).some(line => isWildcard(line, transport, port)))
}

/** Windows translates the names of states, but only a listener has a wildcard as its local address. */
export const listsWildcardListener = (netstatText: string, transport: Transport, port: number): boolean =>
  new RegExp(`^ *${transport} +(0\\.0\\.0\\.0|\\[::\\]):${port} `, 'm').test(netstatText)

function readNetstat(): string {
  if (netstat === undefined || performance.now() - netstat.atMs > netstatAgeMsMax) {
    const { stdout } = spawnSync(windowsTool('netstat.exe'), ['-an'], {
      encoding: 'latin1',
      timeout: netstatTimeoutMs,
      windowsHide: true
    })
    netstat = { text: stdout || (netstat?.text ?? ''), atMs: performance.now() }
  }
  return netstat.text
}

// A line such as `0: 00000000:1F90 00000000:0000 0A …` has the local address, the remote address and the state
// (proc_net_tcp(5)).
function isWildcard(line: string, transport: Transport, port: number): boolean {
  const [, local = '', , state] = line.trim().split(/\s+/, 4)
  const [address = '', hex = ''] = local.split(':')
  return (
    state === (transport === 'TCP' ? listenState : boundState) &&
    Number.parseInt(hex, 16) === port &&
    anyAddress.test(address)
  )
}

function readTable(name: string): string[] {
  try {
    return fs.readFileSync(`/proc/net/${name}`, 'latin1').split('\n').slice(1)
  } catch {
    return []
  }
}
