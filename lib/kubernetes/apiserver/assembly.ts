// Assembly: the parts of an apiserver, made of its options.

import { Joins } from '../../runtime/actor/index.js'
import { AdmissionChain } from './admission/admission.js'
import { plugins } from './admission/plugins.js'
import { Remotes } from './aggregation/remotes.js'
import { AuditLog } from './audit/audit-log.js'
import { RequestAuthenticator } from './authentication/request-authenticator.js'
import { SigningKey } from './authentication/service-account/signing-key.js'
import { issuerDefault } from './authentication/service-account/tokens.js'
import { authorizersOf } from './authorization/authorizers.js'
import { PodRelations } from './authorization/node/pod-relations.js'
import { RoleIndex } from './authorization/rbac/role-index.js'
import type { ServerContext } from './context/context.js'
import { CrdRegistry } from './crd/crd-registry.js'
import { FlowControl } from './flowcontrol/flow-control.js'
import { Metrics } from './monitoring/metrics.js'
import type { ServerOptions } from './options.js'
import type { Catalogue } from './resources/catalogue.js'
import type { ServedSchemas } from './resources/schemas.js'
import type { Serving } from './serving.js'
import type { EncryptionTransformer } from './storage/encryption/encryption-transformer.js'
import { KeyedQueue } from './storage/keyed-queue.js'
import { StoreClient } from './storage/store-client.js'
import type { WatchCache } from './storage/watch-cache/watch-cache.js'
import { virtualsOf } from './virtual/virtual-resources.js'

interface Known {
  readonly catalogue: Catalogue
  readonly cache: WatchCache
  readonly schemas: ServedSchemas
  readonly transformer: EncryptionTransformer
}

export const servingOf = (ctx: ServerContext, options: ServerOptions, { catalogue, cache, schemas, transformer }: Known): Serving => ({
  ctx,
  cache,
  definitions: new CrdRegistry(catalogue),
  store: new StoreClient(options.stores, ctx, options.findStores, transformer),
  transformer,
  settings: options.settings ?? {},
  metrics: new Metrics(),
  schemas: schemas.schemas,
  decoders: schemas.decoders,
  authorizers: authorizersOf(ctx, options),
  audit: options.settings?.audit && new AuditLog(ctx, options.settings.audit),
  roles: new RoleIndex(cache),
  relations: new PodRelations(cache),
  admission: new AdmissionChain(plugins, {
    wanted: options.admissionPlugins ?? [],
    unwanted: options.disabledAdmissionPlugins ?? [],
    gates: options.gates
  }),
  flowControl: new FlowControl({ ctx, cache, catalogue }),
  keyedQueue: new KeyedQueue(ctx),
  joins: new Joins(ctx, later => ctx.answer(later, undefined)),
  ranges: options.ranges,
  gates: options.gates,
  signingKey: options.signingKeyPem === undefined ? undefined : new SigningKey(ctx, options.signingKeyPem),
  issuers: options.issuers ?? [issuerDefault],
  kubeletClient: options.kubeletClient,
  frontProxy: options.frontProxy,
  clientCaPem: options.clientCaPem,
  remotes: new Remotes(cache, catalogue, virtualsOf(options.settings ?? {})),
  listedTokens: new Map(options.listedTokens?.map(({ token, user }) => [token, user])),
  authenticator: new RequestAuthenticator(ctx, options.settings ?? {}),
  catalogue
})
