// The logic of the fabric (actors/fabric.ts), which listens on the cluster's virtual addresses and routes connections.

export { ApiBalancer } from './api-balancer.js'
export { exposeRange } from './expose-addresses-to-other-hosts.js'
export { FabricNodes } from './find-node-by-address.js'
export { ListenerReconciler } from './listener-reconciler.js'
export { ProxyReports } from './listeners-reported-by-kube-proxies.js'
export { routeToDashboard } from './on-demand-servers.js'
export { FabricFacts } from './publish-listener-status.js'
export { ServiceRouter } from './service-router.js'
export { portTimeoutMs } from './timeouts-and-failure-limits.js'
