// The environment data that the worker threads of a system receive.

import type { SightingsPlace } from './sightings.js'

export const workerOrderName = 'kabuki system'

export interface WorkerOrder {
  /** The compiled source of the user's file. */
  readonly compiled: string
  readonly place: SightingsPlace
  readonly calls: SharedArrayBuffer
}
