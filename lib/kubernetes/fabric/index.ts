// The logic of the fabric (actors/fabric.ts), which listens on the cluster's virtual addresses and routes connections.

export { ApiBalancer } from './api-balancer.js'
export { type CallSpread, type SpreadProtocol, spreadCalls } from './call-spread.js'
export { exposeRange } from './expose-addresses-to-other-hosts.js'
export { ListenerReconciler } from './listener-reconciler.js'
export { FabricNodes } from './nodes-and-their-rules.js'
export { routeToDashboard } from './on-demand-servers.js'
export { FabricFacts } from './publish-listener-status.js'
export type { NodeRuleWrite } from './rule-table.js'
export { ServiceRouter } from './service-router.js'
export { portTimeoutMs } from './timeouts-and-failure-limits.js'
