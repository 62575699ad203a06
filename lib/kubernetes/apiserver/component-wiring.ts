// Creates all components of an apiserver and wires up their dependencies. Each is created once at startup, never per
// request.

import { ParallelFlows } from '../../runtime/actor/index.js'
import { integerBelow } from '../../runtime/std/index.js'
import { AdmissionChain } from './admission/chain.js'
import type { PluginContext } from './admission/plugin.js'
import { podsMaxDefault } from './admission/plugins/pod-limit.js'
import { plugins } from './admission/plugins.js'
import { WebhookRejections } from './admission/webhooks/track-rejections.js'
import type { AggregationContext } from './aggregation/proxy.js'
import { RemoteApiServices } from './aggregation/remote-api-services.js'
import type { Scheme } from './apply/cross-version-ownership.js'
import { AuditLog } from './audit/audit-log.js'
import { RequestAuthenticator } from './authentication/request-authenticator.js'
import { SigningKey } from './authentication/service-account/signing-key.js'
import { issuerDefault } from './authentication/service-account/tokens.js'
import type { AuthenticationContext } from './authentication/token-authenticator.js'
import type { AuthorizationContext } from './authorization/authorizer.js'
import { authorizersOf } from './authorization/authorizers.js'
import { PodRelations } from './authorization/node/pod-relations.js'
import { RoleIndex } from './authorization/rbac/role-index.js'
import type { BootstrapContext } from './bootstrap/bootstrap.js'
import type { ServerContext } from './context/actor-protocol.js'
import { createServerWork } from './cpu/server-work.js'
import { CrdRegistry } from './crd/crd-registry.js'
import type { NonResourceContext } from './discovery/non-resource-paths.js'
import { FailingRequests } from './filters/failing-requests.js'
import { FlowControl } from './flowcontrol/flow-control.js'
import { GracefulShutdown } from './graceful-shutdown.js'
import { Metrics, type MonitoringContext } from './monitoring/metrics.js'
import type { ServerOptions } from './options.js'
import { Catalogue } from './resources/catalogue.js'
import { ServedSchemas } from './resources/schemas.js'
import { NewerFeatureTracker } from './resources/track-use-of-newer-features.js'
import { EncryptionTransformer } from './storage/encryption/encryption-transformer.js'
import { EventExpiry, eventsMaxDefault } from './storage/event-expiry.js'
import { KeyedQueue } from './storage/queue-writes-to-shared-objects.js'
import { RevisionAges } from './storage/revision-ages.js'
import type { CacheReader, Storage } from './storage/storage-dependencies.js'
import { StoreClient } from './storage/store-client.js'
import { WatchCache } from './storage/watch-cache/watch-cache.js'
import type { SubresourceRegistry } from './subresources/handlers.js'
import { WatchBroadcaster } from './verbs/watch-broadcaster.js'
import { enabledVirtualResources, type VirtualContext } from './virtual/virtual-resources.js'

export type ApiServerComponents = ReturnType<typeof createComponents>

export function createComponents(ctx: ServerContext, options: ServerOptions) {
  const {
    gates,
    ranges,
    kubeletClient,
    frontProxy,
    clientCaPem,
    controlSocket,
    isShared = false,
    settings = {}
  } = options
  const { isPlain = false, schedulerLease = 'kube-scheduler', proxies } = settings

  const { schemas, reader, metrics, storage, scheme } = createStorage(ctx, options)
  const { catalogue, cache } = reader
  const { decoders } = schemas
  const auth = createAuth(reader, options)
  const { authentication, authorization } = auth
  const audit = settings.audit && new AuditLog(ctx, settings.audit)
  const work = options.cpu && createServerWork(ctx, storage.store, options.cpu)
  const broadcast = new WatchBroadcaster(ctx, work)
  const flowControl = new FlowControl(reader, broadcast)

  const keyedQueue = new KeyedQueue(ctx)
  const joins = new ParallelFlows(ctx, later => ctx.reply(later, undefined))
  const expiry = new EventExpiry(storage, joins, options.limits?.eventsMax ?? eventsMaxDefault)
  const pluginContext: PluginContext = {
    ...scheme,
    authorization,
    keyedQueue,
    joins,
    ranges,
    webhookRejections: new WebhookRejections(reader),
    metrics,
    podsMax: options.limits?.podsMax ?? podsMaxDefault,
    mountsTokens: authentication.signingKey !== undefined,
    isPlain
  }
  const { admissionPlugins: enabled = [], disabledAdmissionPlugins: disabled = [] } = options
  const admission = new AdmissionChain(plugins, pluginContext, { enabled, disabled, gates })
  const newerFeatures = new NewerFeatureTracker(gates)
  const registry: SubresourceRegistry = {
    ...storage,
    ...scheme,
    admission,
    authorization,
    joins,
    schedulerLease,
    authentication,
    newerFeatures
  }

  const virtuals = enabledVirtualResources(isPlain, controlSocket !== undefined, gates)
  const controlContext = { controlSocket, keyedQueue, schemas: schemas.schemas, kabukiApiWatches: { count: 0 } }
  const scraping = { ...reader, kubeletClient, joins }
  const virtual: VirtualContext = { ...scraping, ...controlContext, resources: virtuals, decoders, ...auth }
  const remotes = new RemoteApiServices(cache, catalogue, virtuals)
  const aggregation: AggregationContext = { ...reader, kubeletClient, frontProxy, remotes }
  const shutdown = new GracefulShutdown(ctx)
  const monitoring: MonitoringContext = {
    ...storage,
    metrics,
    flowControl,
    remotes,
    audit,
    shutdown,
    flags: flagsOf(options),
    cpu: work?.cpu,
    startedMs: ctx.clusterMs
  }
  const paths: NonResourceContext = { discovery: { ...aggregation, virtuals }, monitoring, authentication }
  const trust = { clientCaPem, frontProxy, proxies }
  const hasLease = isShared || options.replicas !== undefined
  const bootstrap: BootstrapContext = { ...storage, serviceCidrs: ranges.serviceCidrs, trust, isPlain, hasLease }

  const failingRequests = new FailingRequests(ctx)
  const filterDependencies = {
    ...auth,
    audit,
    work,
    broadcast,
    flowControl,
    metrics,
    failingRequests,
    aggregation,
    registry,
    virtual,
    paths
  }
  return {
    ...filterDependencies,
    ctx,
    gates,
    settings,
    storage,
    schemas,
    bootstrap,
    pluginContext,
    keyedQueue,
    joins,
    expiry,
    monitoring,
    shutdown
  }
}

/** Creates the components that decode, store and cache objects. */
function createStorage(ctx: ServerContext, options: ServerOptions) {
  const { gates, kubeletClient, isShared = false, settings = {} } = options
  const catalogue: Catalogue = new Catalogue(options.kinds, { get: name => schemas.schemas.get(name) })
  const schemas = new ServedSchemas(catalogue)
  const { decoders } = schemas
  const cache = new WatchCache(catalogue, {
    count: options.stores.length,
    seed: integerBelow(() => ctx.random(), 2 ** 32)
  })
  const reader: CacheReader = { ctx, catalogue, cache, gates }
  const transformer = new EncryptionTransformer(ctx, catalogue, settings.encryption?.sealings, gates)
  const store = new StoreClient(options.stores, ctx, {
    find: options.findStores,
    transformer,
    timing: options.storeTiming
  })
  const metrics = new Metrics()
  const storage: Storage = { ...reader, store, transformer, metrics, ages: isShared ? new RevisionAges() : undefined }
  const scheme: Scheme = {
    ...reader,
    kubeletClient,
    schemas: schemas.schemas,
    decoders,
    definitions: new CrdRegistry(catalogue, gates)
  }
  return { schemas, reader, metrics, storage, scheme }
}

/** Creates the components that authenticate and authorize requests. */
function createAuth(reader: CacheReader, options: ServerOptions) {
  const { ctx, cache, gates } = reader
  const { signingKeyPem, isShared = false, settings = {} } = options
  const signingKey = signingKeyPem === undefined ? undefined : new SigningKey(ctx, signingKeyPem)
  const listedTokens = new Map(options.listedTokens?.map(({ token, user }) => [token, user]))
  const authentication: AuthenticationContext = {
    ...reader,
    signingKey,
    issuers: options.issuers ?? [issuerDefault],
    listedTokens,
    isShared
  }
  const authenticator = new RequestAuthenticator(ctx, settings)
  const authorizers = authorizersOf(ctx, options)
  const authorization: AuthorizationContext = {
    authorizers,
    roles: new RoleIndex(cache, gates),
    relations: new PodRelations(cache)
  }
  return { authenticator, authentication, authorization }
}

/**
 * Returns the flags that the user passed, plus the effective token issuer and Service range. The authorization mode is
 * also added, unless the settings list the authorizers.
 */
const flagsOf = ({
  ranges,
  issuers = [issuerDefault],
  allowsAll,
  settings
}: ServerOptions): MonitoringContext['flags'] => ({
  ...(settings?.authorizers === undefined && { 'authorization-mode': allowsAll ? 'AlwaysAllow' : 'Node,RBAC' }),
  'service-account-issuer': issuers.join(),
  'service-cluster-ip-range': ranges.serviceCidrs.join(),
  ...settings?.flags
})
