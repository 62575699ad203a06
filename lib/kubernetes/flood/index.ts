// The clients of the fault `flood`, which send requests to the API at a set rate, and what all floods have in common.

export type { AttemptResult } from './attempt.js'
export { backoffMsMax, Flood } from './flood.js'
export { FloodMeter, floodMetrics } from './metrics.js'
export { NodeClients } from './node-clients.js'
export type * from './protocol.js'
export { countUntil, rateAt } from './rate.js'
export { FloodStart } from './start.js'
export { Tally } from './tally.js'
