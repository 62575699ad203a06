// Reserves ports and loopback addresses, so that tests in parallel processes never compete for them.
//
// Use port 0 for a listener that lives as long as its test. Reserve a port if the test needs its number in advance, or
// expects it to stay closed: the system may give a port that was opened as port 0 to another process as soon as it is
// closed.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { canListen, claimPort } from '../../lib/hosts/threads/free-port.js'
import { type ClaimedAddresses, claimAddresses } from '../../lib/hosts/threads/loopback-ranges.js'
import { portRemapOffset } from '../../lib/io/sockets/host-port-mapping.js'

export interface PortPool {
  readonly start: number
  readonly end: number
  /** The number of usable ports in a block. */
  readonly blockSize: number
}

export interface PortBlock {
  readonly first: number
  release(): Promise<void>
}

/** The highest port that can be remapped is below this one. */
const remappableEnd = 65_536 - portRemapOffset

// Both pools lie below the ports that kabuki gives to programs (from 20,000), the NodePorts and the ephemeral ports.
const smallPool: PortPool = { start: 12_000, end: remappableEnd, blockSize: 15 }
export const clusterPool: PortPool = { start: remappableEnd, end: 20_000, blockSize: 149 }

/**
 * Claims a block whose ports are free on 127.0.0.1, as are the ports to which they are remapped. A listening socket on
 * the port before the block holds it, so the kernel frees it when this process ends.
 */
export async function claimPortBlock({ start, end, blockSize }: PortPool): Promise<PortBlock> {
  for (let lock = start; lock + blockSize < end; lock += blockSize + 1) {
    const release = await claimPort(lock)
    if (release === undefined) continue
    if (await areFree(lock + 1, blockSize)) return { first: lock + 1, release }
    await release()
  }
  throw new Error(`no block of ${blockSize} ports from ${start} to ${end - 1} is free: run fewer tests at once`)
}

/** Returns the first of `count` consecutive ports that no other test uses until this process exits. */
export async function reservePorts(count = 1): Promise<number> {
  if (count > smallPool.blockSize)
    throw new Error(`a test can reserve at most ${smallPool.blockSize} consecutive ports`)
  const { first } = await claimPortBlock(smallPool)
  return first
}

async function areFree(first: number, count: number): Promise<boolean> {
  for (let port = first; port < first + count; port++) {
    if (!(await canListen('127.0.0.1', port))) return false
    if (port < remappableEnd && !(await canListen('127.0.0.1', port + portRemapOffset))) return false
  }
  return true
}

/**
 * Claims a range of pod addresses and a range of Service addresses, as a cluster does. The caller must release them.
 */
export async function reserveAddresses(): Promise<ClaimedAddresses> {
  const dataDir = mkdtempSync(join(tmpdir(), 'kabuki-addresses-'))
  try {
    return await claimAddresses({ dataDir, startAt: 0.5 })
  } finally {
    rmSync(dataDir, { recursive: true })
  }
}
