// Combines the activity of all threads, to detect whether the cluster is idle.

import { setImmediate as nextIteration } from 'node:timers/promises'
import { type Activity, busyActivity } from '../../actor/index.js'
import type { ThreadRegistry } from './thread-registry.js'

/**
 * Returns the activity of the cluster. If `isMoving` is false, no message was in flight between actors at some moment
 * during the call.
 *
 * Polling each thread once cannot prove that, because a message may move from a thread that has not been polled yet to
 * one that has. So this polls twice, and requires that no turn starts meanwhile (Mattern, "Algorithms for distributed
 * termination detection", 1987).
 */
export async function confirmActivity(registry: ThreadRegistry): Promise<Activity> {
  const turnsBefore = registry.turns
  if ((await sampleActivity(registry)).isMoving) return busyActivity
  // A worker reads its sockets while it waits for the second poll. The main thread needs a full turn of its event loop
  // for that.
  await nextIteration()
  await nextIteration()
  const activity = await sampleActivity(registry)
  return registry.turns === turnsBefore ? activity : busyActivity
}

/**
 * Resolves when every thread has read what had arrived on its sockets before the call. That takes two turns of its
 * event loop.
 */
export async function flushSocketReads(registry: ThreadRegistry): Promise<void> {
  const unpaused = registry.threads.filter(({ paused }) => !paused)
  await Promise.all(
    unpaused.map(handle => handle.unlessPaused(thread => thread.clockMoved().then(() => thread.clockMoved())))
  )
}

/**
 * Polls each thread once, which may miss a message in flight. It skips paused and exiting threads, and waits for
 * threads that are still loading.
 */
export async function sampleActivity(registry: ThreadRegistry): Promise<Activity> {
  const all: Activity[] = []
  const unpaused = registry.threads.filter(({ paused }) => !paused)
  await Promise.all(unpaused.map(handle => handle.unlessPaused(async thread => all.push(await thread.activity()))))
  if (all.some(({ isMoving }) => isMoving)) return busyActivity
  const [delay] = all.flatMap(activity => activity.delay ?? []).sort((a, b) => a.inMs - b.inMs)
  const isBackingOff = all.some(activity => activity.isBackingOff)
  const throttled = all.find(activity => activity.throttled !== undefined)?.throttled
  return { isMoving: false, waits: all.flatMap(({ waits }) => waits), delay, isBackingOff, throttled }
}
