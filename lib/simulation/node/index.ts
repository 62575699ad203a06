// Runs kabuki's actors in the simulator under Node, one seed per call. A thread pool loads these modules by URL.

export { type GuidedResult, guidedRunsPerSeed, guidedSearch, shrinkSteps } from './guided-search.js'
export { seedPoolUrl, seedsUrlOf, systemSeedsUrlOf } from './modules.js'
export { stagedRunner } from './staged-runner.js'

/** The experiment host loads every actor, so it is imported lazily, only by commands that run an experiment. */
export const loadSimulatedExperiment = () => import('./experiment-host.js')
export type { SystemAnswer } from './system-seed.js'
