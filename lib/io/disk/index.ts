// disk: the port for logs and files that outlive their actor.

export * from './protocol.js'
export { diskPort } from './sim.js'
