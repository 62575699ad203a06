// resources: the port that reads the files which the package ships.

export { type ResourcesProtocol, resourcesPort } from './protocol.js'
export { resourcesPortOf } from './sim.js'
