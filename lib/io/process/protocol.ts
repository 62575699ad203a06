// process: a port that tells what the process of this host uses of the machine, as all its threads together do.

import type { PortKind } from '../../runtime/actor/index.js'

export const processPort: PortKind<ProcessProtocol> = { name: 'process' }

export interface ProcessProtocol {
  usage(): ProcessUsage
}

/** What the machine does not tell is left out. */
export interface ProcessUsage {
  readonly cpuSeconds: number
  readonly residentBytes: number
  readonly startedSeconds: number // Since 1970.
  readonly virtualBytes?: number
  readonly openFiles?: number
  readonly openFilesMax?: number
}
