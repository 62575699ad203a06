// Notices: how the threads of a world learn that another has ended.
//
// What loses its power tells nobody, and answers nothing: the others learn of it when the power is back, as of a connection that a machine
// resets after its boot. Only the supervisors know at once, who stand outside of the cluster.

import { ownerOf } from '../actor/index.js'
import type { SimThread } from './thread.js'
import type { World } from './world.js'

export const powerLost = 'power lost'
const lostUs = 400 // Until a thread hears that another one died, as measured on worker threads.
const supervisorsThread = 'root/main'

export class Notices {
  readonly #world: World
  readonly #untold = new Map<SimThread, readonly string[]>()

  constructor(world: World) {
    this.#world = world
  }

  /** Those actors ended with that thread. */
  ended(thread: SimThread, addresses: readonly string[], reason: string): void {
    if (addresses.length === 0) return
    if (reason === powerLost) this.#untold.set(thread, addresses)
    this.#tell(thread, addresses, reason, ({ name }) => reason !== powerLost || name === supervisorsThread)
  }

  /** The power of that thread, or of that machine, is back. */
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
