// Calm: waits until what a step of the cluster clock set off has come to its end: messages under way, saves, answers.
//
// Without it a minute of cluster time is over in less real time than a heartbeat takes to be stored, and nodes that do all
// they should count as silent. Threads publish how many turns they began; when that stands still for `quietMs`, nothing is
// under way but what waits for time. Threads of a busy machine stand still because they get no processor: so each has to answer
// before it counts. A guess, not a guarantee: what acts by the real clock takes turns too, so the wait ends after `looksMax`.

import { setTimeout as sleep } from 'node:timers/promises'

const quietMs = 4 // Above the time of a save: a store that syncs takes no turn.
const looksMax = 12

/** `turns`: all that were begun so far, `before`: as many as before the step; `answered`: every thread has. At once if it set off none. */
export async function calm(turns: () => number, before: number, answered: () => Promise<unknown>): Promise<void> {
  let last = before
  for (let looks = 0, now = turns(); now !== last && looks < looksMax; looks++, now = turns()) {
    last = now
    await sleep(quietMs)
    await answered()
  }
}
