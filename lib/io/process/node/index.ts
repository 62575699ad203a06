// Exports the code that runs child processes and ensures that they end with their parent.

export { type Exit, executable, Guard, ProcessGroup } from './process-group.js'
