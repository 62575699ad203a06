// Defines the port that reports the resource usage of this process, across all its threads.

import type { PortKind } from '../../runtime/actor/index.js'

export const processPort: PortKind<ProcessProtocol> = { name: 'process' }

export interface ProcessProtocol {
  usage(): ProcessUsage
}

/** Values that the operating system does not report are omitted. */
export interface ProcessUsage {
  readonly cpuSeconds: number
  readonly residentBytes: number
  readonly startedSeconds: number // Seconds since the Unix epoch.
  readonly virtualBytes?: number
  readonly openFiles?: number
  readonly openFilesMax?: number
}
