// Exports the code that runs child processes and ensures that they end with their parent.

export type { ProcessExit } from '../../../runtime/platform/index.js'
export { ProcessGroup } from './process-group.js'
