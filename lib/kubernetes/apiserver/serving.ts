// Serving: what every verb needs of the server, and one call of it.

import type { Joins } from '../../runtime/actor/index.js'
import type { Gates } from '../gates/index.js'
import type { Schemas } from '../object/index.js'
import type { AdmissionChain } from './admission/admission.js'
import type { ServiceRanges } from './admission/services/addresses.js'
import type { Remotes } from './aggregation/remotes.js'
import type { AuditLog } from './audit/audit-log.js'
import type { RequestAuthenticator } from './authentication/request-authenticator.js'
import type { SigningKey } from './authentication/service-account/signing-key.js'
import type { User } from './authentication/user.js'
import type { Authorizer } from './authorization/authorizer.js'
import type { PodRelations } from './authorization/node/pod-relations.js'
import type { RoleIndex } from './authorization/rbac/role-index.js'
import type { ServerContext } from './context/context.js'
import type { CrdRegistry } from './crd/crd-registry.js'
import type { FlowControl } from './flowcontrol/flow-control.js'
import type { Metrics } from './monitoring/metrics.js'
import type { ApiserverSettings } from './options.js'
import type { KubeletClient } from './remote/call.js'
import type { Catalogue } from './resources/catalogue.js'
import type { Decoder } from './resources/schemas.js'
import type { EncryptionTransformer } from './storage/encryption/encryption-transformer.js'
import type { KeyedQueue } from './storage/keyed-queue.js'
import type { StoreClient } from './storage/store-client.js'
import type { WatchCache } from './storage/watch-cache/watch-cache.js'

export interface Serving {
  readonly ctx: ServerContext
  readonly catalogue: Catalogue
  readonly cache: WatchCache
  readonly metrics: Metrics
  readonly definitions: CrdRegistry
  readonly store: StoreClient
  readonly transformer: EncryptionTransformer
  readonly settings: ApiserverSettings
  readonly authorizers: readonly Authorizer[]
  readonly audit: AuditLog | undefined
  readonly roles: RoleIndex
  readonly relations: PodRelations
  readonly admission: AdmissionChain
  readonly flowControl: FlowControl
  readonly keyedQueue: KeyedQueue
  readonly joins: Joins
  readonly ranges: ServiceRanges
  readonly gates: Gates
  /** Of the tokens of accounts; undefined: there are none. */
  readonly signingKey: SigningKey | undefined
  readonly issuers: readonly string[]
  readonly kubeletClient: KubeletClient | undefined
  readonly frontProxy: KubeletClient | undefined
  readonly clientCaPem: string | undefined
  readonly remotes: Remotes
  readonly listedTokens: ReadonlyMap<string, User>
  readonly authenticator: RequestAuthenticator
  readonly schemas: Schemas
  readonly decoders: Decoder
}
