// The clock faults change the time that actors see. Programs that ask the operating system for the time are not
// affected.

import type { ResolvedFault } from '../fault-kind-definition.js'
import { runtimeWarnings } from '../fault-limitation-warnings.js'
import type { FaultTopology } from '../targets/topology.js'

export const clockWarnings = ({ hit }: ResolvedFault, topology: FaultTopology): string[] =>
  runtimeWarnings(
    hit,
    topology,
    ['runc', 'module', 'program'],
    containers => `the clock and timers of ${containers} keep the true time`
  )
