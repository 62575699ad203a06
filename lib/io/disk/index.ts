// disk: the port for logs and files that outlive their actor.

export { type DiskProtocol, disk, invalid, ioError, noSpace } from './protocol.js'
export { diskPort } from './sim.js'
