// Exports the disk port, which stores journals and files that outlive their actor.

export * from './protocol.js'
export { createSimulatedDiskPort } from './sim.js'
