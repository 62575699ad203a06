// Shuffle sharding picks the queues that a flow may use, so that two flows rarely share all their queues (apiserver,
// pkg/util/shufflesharding).

import { sha256 } from '../../../runtime/std/index.js'

const hashBytes = 8

/** Returns `handSize` distinct queue indexes. The result is always the same for a given flow. */
export function shuffleShard(flow: string, queues: number, handSize: number): readonly number[] {
  let entropy = 0n
  for (const byte of sha256(flow).subarray(0, hashBytes)) entropy = (entropy << 8n) | BigInt(byte)
  const remaining = Array.from({ length: queues }, (_, index) => index)
  const hand: number[] = []
  for (let count = Math.min(handSize, queues); count > 0; count--) {
    hand.push(...remaining.splice(Number(entropy % BigInt(remaining.length)), 1))
    entropy /= BigInt(remaining.length + 1)
  }
  return hand
}
