// Gives this process a block of ports on 127.0.0.1 that no other test process uses, not even one of another checkout.
//
// A listening socket holds the block, so the kernel frees it when the process ends. The blocks lie below the ports that
// kabuki gives to programs (from 20,000), the NodePorts (from 30,000) and the ephemeral ports (from 32,768).

import { canListen, claimPort } from '../../lib/cluster/free-port.js'

const portFirst = 11_000
const portEnd = 20_000
const clusterPortCount = 100
const reservablePortCount = 49
/** The first port of a block is its lock. */
const blockSize = 1 + clusterPortCount + reservablePortCount

async function areFree(first: number, count: number): Promise<boolean> {
  for (let port = first; port < first + count; port++) if (!(await canListen('127.0.0.1', port))) return false
  return true
}

/** Claims a block in which every port is free, and returns its first usable port. */
export async function claimPortBlock(): Promise<{ readonly first: number; release(): Promise<void> }> {
  for (let lock = portEnd - blockSize; lock >= portFirst; lock -= blockSize) {
    const release = await claimPort(lock)
    if (release === undefined) continue
    if (await areFree(lock + 1, blockSize - 1)) return { first: lock + 1, release }
    await release()
  }
  throw new Error(`no block of ${blockSize} ports from ${portFirst} to ${portEnd - 1} is free: run fewer tests at once`)
}

/** The first of 100 ports for the clusters of this process. A cluster whose port is taken moves on to the next one. */
export const portStart = (await claimPortBlock()).first

let reservedCount = 0

/** Returns the first of `count` consecutive ports, which stay closed unless the caller listens on them. */
export function reservePorts(count = 1): number {
  if (reservedCount + count > reservablePortCount) throw new Error(`a test process can reserve at most ${reservablePortCount} ports`)
  const first = portStart + clusterPortCount + reservedCount
  reservedCount += count
  return first
}
