// Kills random threads of a test cluster's control plane and restarts them.

import { integerBelow } from '../../../../lib/runtime/std/index.js'
import type { ControllerTestCluster } from './fixture-cluster.js'

/**
 * Each round may kill one thread, runs for up to a minute of virtual time, and then restarts everything that is still
 * down.
 */
export function killRandomThreads({ world }: ControllerTestCluster, rounds: number, afterRound: () => void): void {
  for (let round = 0; round < rounds; round++) {
    const victims = [...world.addresses()].filter(address => address.startsWith('control-') && !address.includes(':'))
    if (world.random() < 0.7) world.killThread(victims[integerBelow(world.random, victims.length)] as string)
    world.run(world.nowMs + integerBelow(world.random, 60_000))
    world.restart(() => true)
    world.run(world.nowMs + 100)
    afterRound()
  }
}
