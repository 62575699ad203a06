// Notifies the threads of a simulated world when another thread has died.
//
// A machine that loses power sends no notifications or replies. The other threads find out when its power returns, as
// when a rebooted machine resets old connections. Only the supervisors, which are outside the cluster, are notified
// immediately.

import { ownerOf } from '../actor/index.js'
import type { SimThread } from './thread.js'
import type { World } from './world.js'

export const powerLostReason = 'power lost'
// The time until a thread is notified that another has died, as measured on real worker threads.
const notificationDelayUs = 400
const supervisorsThread = 'root/main'

export class ThreadExitNotifier {
  readonly #world: World
  readonly #unreported = new Map<SimThread, readonly string[]>()

  constructor(world: World) {
    this.#world = world
  }

  /** Reports that a thread has died, together with the given actors. */
  reportExit(thread: SimThread, addresses: readonly string[], reason: string): void {
    if (addresses.length === 0) return
    if (reason === powerLostReason) this.#unreported.set(thread, addresses)
    this.#notify(thread, addresses, reason, ({ name }) => reason !== powerLostReason || name === supervisorsThread)
  }

  /** Sends the delayed notifications for the named thread or machine, whose power has returned. */
  handlePowerRestored(name: string): void {
    for (const [thread, addresses] of this.#unreported) {
      if (thread.name !== name && thread.machine.name !== name) continue
      this.#unreported.delete(thread)
      this.#notify(thread, addresses, powerLostReason, other => other.name !== supervisorsThread)
    }
  }

  isPoweredOff(address: string): boolean {
    for (const addresses of this.#unreported.values()) if (addresses.includes(ownerOf(address))) return true
    return false
  }

  #notify(
    thread: SimThread,
    addresses: readonly string[],
    reason: string,
    shouldNotify: (other: SimThread) => boolean
  ): void {
    const { machines, network, timeline } = this.#world
    network.handleActorsLost(addresses)
    for (const machine of machines.values()) {
      for (const other of machine.threads.values()) {
        if ((other.dispatcher === undefined && !other.starting) || !shouldNotify(other)) continue
        // Only a thread that has exchanged a message with the dead one can be waiting for it.
        if (!thread.links.has(other) && !other.links.has(thread)) continue
        const notify = (): void => other.enqueueJob(() => other.dispatcher?.handleActorsLost(addresses, reason))
        const link = network.link(thread, other)
        network.sendReliably(link, 'down', notify, timeline.nowUs + notificationDelayUs)
        thread.exitNotifiedUs = Math.max(thread.exitNotifiedUs, link.lastArrivalUs)
      }
    }
  }
}
