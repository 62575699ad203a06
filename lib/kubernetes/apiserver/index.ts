// Exports the API server, which does no I/O itself: request handling, storage access, the watch cache and discovery.

export type { ServiceRanges } from './admission/services/look-up-ranges-and-ips.js'
export type { AuditDeliveryOptions } from './audit/event-queue.js'
export { type AuditPolicy, parseAuditPolicy } from './audit/policy.js'
export { type IssuerSettings, parseAuthenticationConfig } from './authentication/configuration.js'
export type { StaticToken } from './authentication/user.js'
export { parseAuthorizationConfig } from './authorization/configuration.js'
export type { ServerProtocol, ServerTimer } from './context/actor-protocol.js'
export type { ApiFaults, ApiRule, RuleCounterProtocol } from './context/api-fault-rule.js'
export type {
  HistoryEntry,
  HistoryProtocol,
  OpenRequest,
  RecordedRequest,
  RequestAttributes
} from './context/request-history-entry.js'
export { serverMetrics } from './monitoring/metrics.js'
export type { ApiserverSettings, ServerOptions } from './options.js'
export type { ConfiguredServer } from './remote/kubeconfig-webhook-client.js'
export { ApiServer } from './server.js'
export { type ApiServerStartupOptions, runApiServerStartup } from './startup.js'
export { type EncryptedResources, parseEncryptionConfig } from './storage/encryption/configuration.js'
export { discoverStores } from './storage/find-store-members.js'
export { StoreClient, type StoreClientTiming } from './storage/store-client.js'
export type {
  KabukiApiRejection,
  KabukiApiRequest,
  KabukiApiResponse,
  KabukiObject,
  KabukiObjectChange
} from './virtual/kabuki-group/protocol.js'
