// server: the API server as pure code: one request against storage, the watch cache, discovery.

export { authorizationOf } from './access/authorization-configuration.js'
export { type ListedToken, parseTokenFile } from './access/token-file.js'
export type { Delivery } from './audit/event-queue.js'
export { type AuditPolicy, auditPolicyOf } from './audit/policy.js'
export type { NameServer } from './bootstrap.js'
export { type FindStores, StoreClient } from './cache/store-client.js'
export { awaitFamilyFault } from './first-family.js'
export { authenticationOf, type IssuerSettings } from './identity/configuration.js'
export type { ConfiguredServer } from './remote/configured.js'
export { bodyBytesMax } from './request/incoming.js'
export { type EncryptedResources, encryptedResourcesOf } from './sealing/configuration.js'
export { ApiServer, requestTimeoutMs } from './server.js'
export type {
  ApiserverSettings,
  KubeletClient,
  ServerContext,
  ServerOptions,
  ServerProtocol,
  ServerTimer,
  ServiceRanges
} from './serving.js'
