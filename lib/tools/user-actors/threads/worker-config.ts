// The environment data that the worker threads of a system receive.

import type { EventLogOptions } from './event-log.js'

export const workerConfigKey = 'kabuki system'

export interface SystemWorkerConfig {
  /** The compiled source of the user's file. */
  readonly compiled: string
  readonly place: EventLogOptions
  readonly calls: SharedArrayBuffer
}
