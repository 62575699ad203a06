// Assembly: the parts of an apiserver, made of its options.

import { Joins } from '../../runtime/actor/index.js'
import { authorizersOf } from './access/authorizers.js'
import { PodRelations } from './access/pod-relations.js'
import { RoleIndex } from './access/role-index.js'
import { SigningKey } from './access/signing-key.js'
import { issuerDefault } from './access/tokens.js'
import { AdmissionChain } from './admission/admission.js'
import { plugins } from './admission/plugins.js'
import { Remotes } from './aggregation/remotes.js'
import { AuditLog } from './audit/audit-log.js'
import { StoreClient } from './cache/store-client.js'
import type { WatchCache } from './cache/watch-cache.js'
import type { Catalogue } from './catalogue.js'
import { Definitions } from './custom/definitions.js'
import { Metrics } from './documents/metrics.js'
import { Gate } from './fairness/gate.js'
import { Identity } from './identity/identity.js'
import type { ServedSchemas } from './schemas.js'
import type { Sealer } from './sealing/sealer.js'
import type { ServerContext, ServerOptions, Serving } from './serving.js'
import { Turns } from './turns.js'
import { virtualsOf } from './virtual.js'

interface Known {
  readonly catalogue: Catalogue
  readonly cache: WatchCache
  readonly schemas: ServedSchemas
  readonly sealer: Sealer
}

export const servingOf = (ctx: ServerContext, options: ServerOptions, { catalogue, cache, schemas, sealer }: Known): Serving => ({
  ctx,
  cache,
  definitions: new Definitions(catalogue),
  store: new StoreClient(options.stores, ctx, options.findStores, sealer),
  sealer,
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
  gate: new Gate(ctx, cache, catalogue),
  turns: new Turns(ctx),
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
  identity: new Identity(ctx, options.settings ?? {}),
  catalogue
})
