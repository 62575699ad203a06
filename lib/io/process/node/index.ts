// Exports the code that runs child processes and ensures that they end with their parent.

export { findExecutable, type ProcessExit, ProcessGroup, ProcessGuard } from './process-group.js'
