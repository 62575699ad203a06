// Survey: the activity of all threads at once.

import { type Activity, moving } from '../../actor/index.js'
import type { Whereabouts } from './whereabouts.js'

/**
 * Unless it says `isMoving`, there was a moment during the call at which no message was under way between actors. One round of questions
 * would not show that: a message may leave a thread that is still to be asked for one that has answered. So there are two, and no turn may
 * begin meanwhile (Mattern, "Algorithms for distributed termination detection", 1987).
 */
export async function survey(where: Whereabouts): Promise<Activity> {
  const before = where.turns
  if ((await glance(where)).isMoving) return moving
  const activity = await glance(where)
  return where.turns === before ? activity : moving
}

/** Resolves when every thread has read what had arrived on its sockets before the call. That takes two turns of its event loop. */
export async function flush(where: Whereabouts): Promise<void> {
  const awake = where.threads.filter(({ paused }) => !paused)
  await Promise.all(awake.map(handle => handle.unlessPaused(thread => thread.clockMoved().then(() => thread.clockMoved()))))
}

/** One round, which may miss a message. A thread that is paused or ends is left out. One that is still loading answers when it has. */
export async function glance(where: Whereabouts): Promise<Activity> {
  const all: Activity[] = []
  const awake = where.threads.filter(({ paused }) => !paused)
  await Promise.all(awake.map(handle => handle.unlessPaused(async thread => all.push(await thread.activity()))))
  if (all.some(({ isMoving }) => isMoving)) return moving
  const [delay] = all.flatMap(one => one.delay ?? []).sort((a, b) => a.inMs - b.inMs)
  return { isMoving: false, waits: all.flatMap(({ waits }) => waits), delay }
}
