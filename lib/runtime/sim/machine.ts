// A simulated machine is a failure domain. It has threads that start and stop together, its own clock, and a disk.

import { integerBelow, type Random } from '../std/index.js'
import { SimClock } from './clock.js'
import { type DiskOptions, MachineDisk } from './disk.js'
import { SimThread } from './thread.js'
import type { World } from './world.js'

// A monotonic clock has an arbitrary origin, so actors must not compare readings from different machines.
const originMsMax = 1_000_000
const driftMax = 50e-6 // The typical drift of a quartz clock.

export class SimMachine {
  readonly name: string
  readonly real: SimClock
  readonly disk: MachineDisk
  readonly threads = new Map<string, SimThread>()
  /** A pseudo-thread that rejects messages to actors that are not running on this machine. */
  readonly kernel: SimThread
  up = true
  readonly #world: World

  constructor(world: World, name: string, random: Random, disk: DiskOptions, exempt: boolean) {
    this.#world = world
    this.name = name
    const drift = exempt ? 0 : (2 * random() - 1) * driftMax
    this.real = new SimClock(integerBelow(random, originMsMax), 1 + drift)
    this.disk = new MachineDisk(disk, random)
    this.kernel = new SimThread(world, this, `${name}/`)
  }

  /** Returns the thread with this name, creating it if necessary. It may not be running. */
  thread(name: string): SimThread {
    return this.threads.getOrInsertComputed(name, () => new SimThread(this.#world, this, name))
  }
}
