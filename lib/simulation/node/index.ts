// simulation/node: the roster's actors in the simulator, one seed a call. A pool of threads loads these modules by their URLs.

export { seedPoolUrl, seedsUrlOf, systemSeedsUrlOf } from './modules.js'

/** It loads every actor, so only a command that plays an experiment asks for it. */
export const loadSimulatedExperiment = () => import('./experiment-host.js')
export type { SystemAnswer } from './system-seed.js'
