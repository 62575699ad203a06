// system/threads: a user's system on real worker threads, with real journals, under the same schedule and judge as in the simulator.

export type { Sighting } from './sightings.js'
export { runOnThreads, type ThreadsRun } from './threads-run.js'
