// The clients of the fault `flood`, which send requests to the API at a fixed rate.

export { Flood } from './flood.js'
export { floodMetrics } from './metrics.js'
export { NodeClients } from './node-clients.js'
export type { FlooderProtocol, FloodPlan, FloodResults, FloodSpec, FloodVerb } from './protocol.js'
