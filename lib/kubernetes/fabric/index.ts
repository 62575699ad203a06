// The logic of the fabric (actors/fabric.ts), which listens on the cluster's virtual addresses and routes connections.

export { ApiBalancer } from './api-balancer.js'
export { exposeRange } from './expose-address-range.js'
export { portTimeoutMs } from './limits.js'
export { ListenerReconciler } from './listener-reconciler.js'
export { FabricNodes } from './node-directory.js'
export { routeToDashboard } from './on-demand-servers.js'
export { ProxyReports } from './proxy-listener-reports.js'
export { FabricFacts } from './published-status.js'
export { ServiceRouter } from './service-router.js'
