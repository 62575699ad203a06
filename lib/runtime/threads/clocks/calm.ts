// Waits until the messages, saves and replies triggered by a step of the cluster clock have finished.
//
// Without this wait, a minute of cluster time would pass before a heartbeat could be stored, and healthy nodes would
// appear unresponsive.
//
// Each thread publishes how many turns it has started. If the total does not change for `quietMs`, only timers are
// assumed to be pending. On a busy computer a thread may just be starved of CPU, so every thread must also respond to a
// call. This is a heuristic. Timers on the real clock cause turns too, so the wait ends after `looksMax` polls.

import { setTimeout as sleep } from 'node:timers/promises'

const quietMs = 4 // This must be longer than a save, because a store runs no turns while it syncs.
const looksMax = 12

/**
 * Resolves when the total number of turns stops changing, or immediately if the clock step caused none. `before` is the
 * total before the step. `answered` resolves once every thread has responded.
 */
export async function calm(turns: () => number, before: number, answered: () => Promise<unknown>): Promise<void> {
  let last = before
  for (let looks = 0, now = turns(); now !== last && looks < looksMax; looks++, now = turns()) {
    last = now
    await sleep(quietMs)
    await answered()
  }
}
