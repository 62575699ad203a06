// Reserves ports and loopback addresses, so that tests in parallel processes never compete for them.
//
// Use port 0 for a listener that lives as long as its test. Reserve a port if the test needs its number in advance, or expects it to stay
// closed: the system may give a port that was opened as port 0 to another process as soon as it is closed.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { canListen, claimPort } from '../lib/cluster/free-port.js'
import { type ClaimedAddresses, claimAddresses } from '../lib/cluster/loopback-ranges.js'
import { portRemapOffset } from '../lib/io/sockets/host-port-mapping.js'

// The pool lies below the ports of test clusters, and Linux's ephemeral ports include neither its ports nor their remapped ones.
const poolStart = 12_000
const poolEnd = 65_536 - portRemapOffset

/**
 * Returns the first of `count` consecutive ports that no other test uses until this process exits. They are free on 127.0.0.1, and so are
 * the ports to which they are remapped.
 */
export async function reservePorts(count = 1): Promise<number> {
  // Only a block's first port is claimed, because a claim would also block the test's own claims and its listeners on all addresses.
  const blockSize = 16
  if (count >= blockSize) throw new Error(`a test can reserve at most ${blockSize - 1} consecutive ports`)
  for (let block = poolStart; block + blockSize <= poolEnd; block += blockSize) {
    if ((await claimPort(block)) === undefined) continue
    if (await areFree(block + 1, count)) return block + 1
  }
  throw new Error(`all ports from ${poolStart} to ${poolEnd - 1} are reserved or in use`)
}

async function areFree(first: number, count: number): Promise<boolean> {
  for (let port = first; port < first + count; port++) {
    if (!(await canListen('127.0.0.1', port))) return false
    if (!(await canListen('127.0.0.1', port + portRemapOffset))) return false
  }
  return true
}

/** Claims a range of pod addresses and a range of Service addresses, as a cluster does. The caller must release them. */
export async function reserveAddresses(): Promise<ClaimedAddresses> {
  const dataDir = mkdtempSync(join(tmpdir(), 'kabuki-addresses-'))
  try {
    return await claimAddresses({ dataDir, startAt: 0.5 })
  } finally {
    rmSync(dataDir, { recursive: true })
  }
}
