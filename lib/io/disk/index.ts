// Exports the disk port, which stores journals and files that outlive their actor.

export * from './protocol.js'
export { diskPort } from './sim.js'
