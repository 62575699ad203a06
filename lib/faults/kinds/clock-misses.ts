// The clock faults change the time that actors see. Programs that ask the operating system for the time are not
// affected.

import type { ResolvedFault } from '../fault-kind-definition.js'
import { type FaultMiss, runtimeMisses } from '../fault-misses.js'
import type { FaultTopology } from '../targets/topology.js'

export const clockMisses = ({ hit }: ResolvedFault, topology: FaultTopology): FaultMiss[] =>
  runtimeMisses(
    hit,
    topology,
    'programs',
    ['runc', 'module', 'program'],
    containers => `the clock and timers of ${containers} keep the true time`
  )
