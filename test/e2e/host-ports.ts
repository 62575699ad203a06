// Gives this process a block of ports on 127.0.0.1 that no other test process uses, not even one of another checkout.

import { claimPortBlock, clusterPool } from '../support/reservations.js'

const clusterPortCount = 100
const reservablePortCount = clusterPool.blockSize - clusterPortCount

/** The first of 100 ports for the clusters of this process. A cluster whose port is taken moves on to the next one. */
export const portStart = (await claimPortBlock(clusterPool)).first

let reservedCount = 0

/** Returns the first of `count` consecutive ports, which stay closed unless the caller listens on them. */
export function reservePorts(count = 1): number {
  if (reservedCount + count > reservablePortCount)
    throw new Error(`a test process can reserve at most ${reservablePortCount} ports`)
  const first = portStart + clusterPortCount + reservedCount
  reservedCount += count
  return first
}
