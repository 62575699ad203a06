// Measures how busy the machine is, so that a recorder can discard what it saw on an overloaded one.

import { cpus } from 'node:os'

/** Time that a hypervisor takes away is not idle, and so counts as busy. */
export const readClocks = () => ({
  allMs: performance.now() * cpus().length,
  idleMs: cpus().reduce((total, { times }) => total + times.idle, 0)
})

/** Returns the share of all processors that was in use. */
export const busyPercentBetween = (from, to = readClocks()): number =>
  Math.round(100 - (100 * (to.idleMs - from.idleMs)) / (to.allMs - from.allMs))
