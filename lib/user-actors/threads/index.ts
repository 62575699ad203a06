// Runs a user's system on worker threads with real journals, using the same fault schedule and checks as the simulator.

export type { Sighting } from './sightings.js'
export { runOnThreads, type ThreadsRun } from './threads-run.js'
