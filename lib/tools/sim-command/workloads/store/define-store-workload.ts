// Builds a store workload from its requests and the events that it should exercise. Everything else is shared.

import { crc32c, type Random } from '../../../../runtime/std/index.js'
import type { RunListener, RunOptions, StoreActors, WorkloadRun } from '../run-options-and-result.js'
import type { Workload } from '../workload.js'
import { type StoreEventName, storeEvents } from './coverage-events.js'
import { generateStoreRunConfig, type StoreLoad, storeDurationMs, storeFaults } from './run-config.js'
import { StoreRun } from './run-store-simulation.js'

export interface StoreWorkload extends Workload {
  readonly scope: 'store'
  /** Runs one seed. The same seed produces the same run, as long as the code and the options are unchanged. */
  run(seed: number, actors: StoreActors, options?: RunOptions, listener?: RunListener): WorkloadRun
}

export const defineStoreWorkload = (definition: {
  readonly name: string
  readonly description: string
  readonly generateLoad: (random: Random) => StoreLoad
  readonly requiredEvents: readonly StoreEventName[]
}): StoreWorkload => ({
  name: definition.name,
  description: definition.description,
  scope: 'store',
  forMs: storeDurationMs,
  forMsMin: 500,
  faults: storeFaults,
  variants: ['loseFiles'],
  events: storeEvents,
  requiredEvents: [...definition.requiredEvents, 'minority left behind', '1 member', '3 members', '5 members'],
  run: (seed, actors, options = {}, listener) =>
    new StoreRun(
      generateStoreRunConfig(seed, saltOf(definition.name), definition.generateLoad, options),
      actors,
      listener
    ).run()
})

const saltOf = (name: string): number => crc32c(new TextEncoder().encode(name)) | 0
