// Notifies the threads of a simulated world when another thread has died.
//
// A machine that loses power sends no notifications or replies. The other threads find out when its power returns, as
// when a rebooted machine resets old connections. Only the supervisors, which are outside the cluster, are notified
// immediately.

import { ownerOf } from '../actor/index.js'
import type { SimThread } from './thread.js'
import type { World } from './world.js'

export const powerLost = 'power lost'
const lostUs = 400 // The time until a thread is notified that another has died, as measured on real worker threads.
const supervisorsThread = 'root/main'

export class Notices {
  readonly #world: World
  readonly #untold = new Map<SimThread, readonly string[]>()

  constructor(world: World) {
    this.#world = world
  }

  /** Reports that a thread has died, together with the given actors. */
  ended(thread: SimThread, addresses: readonly string[], reason: string): void {
    if (addresses.length === 0) return
    if (reason === powerLost) this.#untold.set(thread, addresses)
    this.#tell(thread, addresses, reason, ({ name }) => reason !== powerLost || name === supervisorsThread)
  }

  /** Sends the delayed notifications for the named thread or machine, whose power has returned. */
  powered(name: string): void {
    for (const [thread, addresses] of this.#untold) {
      if (thread.name !== name && thread.machine.name !== name) continue
      this.#untold.delete(thread)
      this.#tell(thread, addresses, powerLost, other => other.name !== supervisorsThread)
    }
  }

  isSilent(address: string): boolean {
    for (const addresses of this.#untold.values()) if (addresses.includes(ownerOf(address))) return true
    return false
  }

  #tell(thread: SimThread, addresses: readonly string[], reason: string, isTold: (other: SimThread) => boolean): void {
    const { machines, network, timeline } = this.#world
    for (const machine of machines.values()) {
      for (const other of machine.threads.values()) {
        if ((other.dispatcher === undefined && !other.starting) || !isTold(other)) continue
        const tell = (): void => other.job(() => other.dispatcher?.lost(addresses, reason))
        const expired = (): boolean => {
          tell()
          return true
        }
        const link = network.link(thread, other)
        network.convey(link, tell, timeline.nowUs + lostUs, expired)
        thread.toldUs = Math.max(thread.toldUs, link.lastUs)
      }
    }
  }
}
