// Builds a store workload from its requests and the events that it should exercise. Everything else is shared.

import { crc32c, type Random } from '../../runtime/std/index.js'
import type { Run, RunListener, RunOptions, StoreCast } from '../run.js'
import type { Workload } from '../workload.js'
import { type StoreEventName, storeEvents } from './events.js'
import { type StoreDemand, storeFaults, storeForMs, storePlan } from './plan.js'
import { StoreRun } from './run.js'

export interface StoreWorkload extends Workload {
  readonly cast: 'store'
  /** Runs one seed. The same seed produces the same run, as long as the code and the options are unchanged. */
  run(seed: number, cast: StoreCast, options?: RunOptions, listener?: RunListener): Run
}

export const storeWorkload = (own: {
  readonly name: string
  readonly what: string
  readonly demand: (random: Random) => StoreDemand
  readonly wanted: readonly StoreEventName[]
}): StoreWorkload => ({
  name: own.name,
  what: own.what,
  cast: 'store',
  forMs: storeForMs,
  forMsMin: 500,
  faults: storeFaults,
  events: storeEvents,
  wanted: [...own.wanted, 'minority left behind', '1 member', '3 members', '5 members'],
  run: (seed, cast, options = {}, listener) => new StoreRun(storePlan(seed, saltOf(own.name), own.demand, options), cast, listener).run()
})

const saltOf = (name: string): number => crc32c(new TextEncoder().encode(name)) | 0
