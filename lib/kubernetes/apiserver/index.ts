// server: the API server as pure code: one request against storage, the watch cache, discovery.

export type { Delivery } from './audit/event-queue.js'
export { type AuditPolicy, auditPolicyOf } from './audit/policy.js'
export { authenticationOf, type IssuerSettings } from './authentication/configuration.js'
export { type ListedToken, parseTokenFile } from './authentication/token-file.js'
export { authorizationOf } from './authorization/configuration.js'
export type { NameServer } from './bootstrap/bootstrap.js'
export { awaitFamilyFault } from './bootstrap/primary-ip-family.js'
export type { ConfiguredServer } from './remote/configured.js'
export { bodyBytesMax } from './request/incoming.js'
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
export { type EncryptedResources, encryptedResourcesOf } from './storage/encryption/configuration.js'
export { type FindStores, StoreClient } from './storage/store-client.js'
