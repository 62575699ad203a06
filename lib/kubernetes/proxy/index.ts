// proxy: what a kube-proxy thinks with: the rules of services, and who gets the next connection.

export { AnsweredPorts } from './answered-ports.js'
export { addressHash, Balancer, type ProxyMode } from './balancer.js'
export { answerTo, isForeign, serviceOf } from './cluster-dns.js'
export { Decisions, type Explanation, wantedBy } from './decisions.js'
export { DnsRoutes, type ReportedListener, reportedListener, reportedText } from './dns-routes.js'
export { ListenerGate } from './listener-gate.js'
export { NatWriter, natRulesOf } from './nat.js'
export {
  hasZoneHints,
  type NodeView,
  type Rule,
  ruleName,
  rulesOf,
  type ServiceListener,
  serviceNameLabel,
  withoutRules
} from './rules.js'
export { healthAnswer, healthPortOf } from './service-health.js'
export { isEligible, type ProxyStatus, pathOf, statusAnswer, statusPorts } from './status.js'
