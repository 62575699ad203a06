// Waits until the messages, saves and replies triggered by a step of the cluster clock have finished.
//
// Without this wait, a minute of cluster time would pass before a heartbeat could be stored, and healthy nodes would
// appear unresponsive.
//
// Each thread publishes how many turns it has started. If the total does not change for `idleMs`, only timers are
// assumed to be pending. On a busy computer a thread may just be starved of CPU, so every thread must also respond to a
// call. This is a heuristic. Timers on the real clock cause turns too, so the wait ends after `pollsMax` polls.

import { setTimeout as sleep } from 'node:timers/promises'

const idleMs = 4 // This must be longer than a save, because a store runs no turns while it syncs.
const pollsMax = 12

/**
 * Resolves when the total number of turns stops changing, or immediately if the clock step caused none. `turnsBefore`
 * is the total before the step. `pingThreads` resolves once every thread has responded.
 */
export async function waitUntilIdle(countTurns: () => number, turnsBefore: number, pingThreads: () => Promise<unknown>): Promise<void> {
  let last = turnsBefore
  for (let polls = 0, current = countTurns(); current !== last && polls < pollsMax; polls++, current = countTurns()) {
    last = current
    await sleep(idleMs)
    await pingThreads()
  }
}
