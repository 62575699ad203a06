// Runs a user's system on worker threads with real journals, using the same fault schedule and checks as the simulator.

export type { LoggedRunEvent } from './event-log.js'
export { runOnThreads, type ThreadsRunResult } from './run-on-threads.js'
