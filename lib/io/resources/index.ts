// resources: the port that reads the files which the package ships.

export * from './protocol.js'
export { resourcesPortOf } from './sim.js'
