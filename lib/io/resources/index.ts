// Exports the port that reads the data files shipped with the package.

export * from './protocol.js'
export { createSimulatedResourcesPort } from './sim.js'
