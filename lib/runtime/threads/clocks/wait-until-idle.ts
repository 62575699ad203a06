// Waits until the messages, saves and replies triggered by a step of the cluster clock have finished.
//
// Without this wait, a minute of cluster time would pass before a heartbeat could be stored, and healthy nodes would
// appear unresponsive.
//
// As long as actors only exchange messages, shared memory shows exactly when they are done (`step-status.ts`). It does
// not show what sockets, other programs and retries will cause. A step that involves them ends by a heuristic: no turn
// has started for `quietMs`, and every thread has responded to a call, so none is just starved of CPU. A cluster under
// load is never idle, so both waits are bounded.

import { setImmediate as nextIteration, setTimeout as sleep } from 'node:timers/promises'
import type { ThreadHandle } from '../main/thread-handle.js'
import type { ThreadRegistry } from '../main/thread-registry.js'
import type { StepState } from './step-status.js'

const runningPollMs = 1
const runningPollsMax = 16
const quietMs = 4
const quietPollsMax = 12

/** Makes the threads fire the timers that have become due, and resolves when all have done so. */
export async function fireDueTimers(threads: readonly ThreadHandle[]): Promise<void> {
  await Promise.all(threads.map(handle => handle.unlessPaused(thread => thread.clockMoved())))
}

/** Takes a step of the clock, and resolves when its consequences have finished. */
export async function stepAndWaitUntilIdle(registry: ThreadRegistry, step: () => Promise<void>): Promise<void> {
  const [turnsBefore, portTurnsBefore] = [registry.turns, countPortTurns(registry)]
  await step()
  await nextIteration() // The main thread must serve its own events even if the step woke no thread.
  let state = stateOf(registry)
  for (let polls = 0; state === 'running' && polls < runningPollsMax; polls++) {
    await sleep(runningPollMs)
    state = stateOf(registry)
  }
  if (state !== 'idle' || countPortTurns(registry) !== portTurnsBefore) await waitUntilQuiet(registry, turnsBefore)
}

const countPortTurns = ({ threads }: ThreadRegistry): number =>
  threads.reduce((sum, { stepStatus }) => sum + stepStatus.portTurns, 0)

/**
 * Combines the states of the threads. They are not read at one instant, so a message could move to a thread that was
 * read already. It is then either still in its link, or has started a turn.
 */
function stateOf(registry: ThreadRegistry): StepState {
  const turnsBefore = registry.turns
  const threads = registry.threads.filter(({ paused }) => !paused)
  const states = threads.map(({ ending, stepStatus }) => (ending ? 'waiting' : stepStatus.state))
  if (states.includes('running') || threads.some(({ hasIncoming }) => hasIncoming) || registry.turns !== turnsBefore)
    return 'running'
  return states.includes('waiting') ? 'waiting' : 'idle'
}

async function waitUntilQuiet(registry: ThreadRegistry, turnsBefore: number): Promise<void> {
  await fireDueTimers(registry.threads)
  for (let polls = 0, last = turnsBefore; polls < quietPollsMax; polls++) {
    if (registry.turns === last && stateOf(registry) !== 'running') return
    last = registry.turns
    await sleep(quietMs)
    await fireDueTimers(registry.threads)
  }
}
