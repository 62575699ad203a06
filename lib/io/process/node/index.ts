// process/node: programs of the host that end with whoever started them.

export { type Exit, executable, Guard, ProcessGroup } from './process-group.js'
