// The logic of kube-proxy: the forwarding rules of Services, and the choice of an endpoint for each connection.

export { addressHash, Balancer, type ProxyMode } from './balancer.js'
export { resolveClusterName, serviceOf, shouldForward } from './cluster-dns.js'
export { DecisionLog, explainRules, type ProxyDecision, type ProxyExplanation } from './decision-log.js'
export { ListenerGate } from './delay-listening-until-pod-listens.js'
export { formatPortMove } from './describe-remapped-service-port.js'
export {
  isEligible,
  type ProxyStatus,
  pathOf,
  proxyMetrics,
  proxyStatusResponse,
  statusPorts
} from './health-and-metrics.js'
export { healthPortOf, serviceHealthResponse } from './health-check-node-port.js'
export { ProxyHealthServer } from './health-server.js'
export { IsolatedClients } from './isolated-client-dns.js'
export { natRulesOf, writeNatRules } from './nat.js'
export { defaultProxyTiming, type ProxyTiming, RuleSync } from './rule-sync.js'
export { type RuleWrite, RuleWriter } from './rule-writer.js'
export {
  explainUnproxied,
  type ProxyNodeView,
  type ProxyRule,
  ruleName,
  rulesOf,
  type ServiceListener,
  serviceNameLabel
} from './service-routing-rules.js'
export { ServiceTracker } from './service-tracker.js'
