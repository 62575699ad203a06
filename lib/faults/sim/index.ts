// faults/sim: a whole cluster in a simulated world, which takes every fault of the catalogue.

export type { SimulatedCast } from './cast.js'
export { SimulatedCluster } from './simulated-cluster.js'
