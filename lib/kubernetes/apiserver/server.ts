// Implements the apiserver as handlers and flows. It receives HTTP requests and actor messages, and sends responses and
// watch events.
//
// Each request runs as one flow through the filter chain (filters/chain.ts). The flow is cancelled if the client
// disconnects.

import { type HttpRequest, httpPort } from '../../io/http/index.js'
import {
  delay,
  type Flow,
  type FlowHandle,
  failIndefinitely,
  type HandlerContext,
  type Rejection,
  sleep
} from '../../runtime/actor/index.js'
import type { ApiRequest, ApiResponse } from '../client/index.js'
import { customResourceDefinitionKind, eventKind, type Kind } from '../kinds/index.js'
import { errors } from '../object/index.js'
import { AvailabilityController } from './aggregation/availability.js'
import { type BootstrapEnvironment, bootstrap } from './bootstrap/bootstrap.js'
import { maintainDnsEndpoints, moveClusterDns } from './bootstrap/cluster-dns.js'
import { DefaultObjects } from './bootstrap/create-flowcontrol-and-apiservice-defaults.js'
import { leaveEndpoints } from './bootstrap/kubernetes-endpoints.js'
import { maintainKubernetesService } from './bootstrap/kubernetes-service.js'
import { bootstrapRoles } from './bootstrap/rbac-bootstrap.js'
import { storeVersion } from './bootstrap/record-kubernetes-version.js'
import { ServerLeases } from './bootstrap/server-leases.js'
import { repairAddresses } from './bootstrap/service-ip-repair.js'
import { type ApiServerComponents, createComponents } from './component-wiring.js'
import type { NameServer, ServerContext, ServerProtocol, ServerTimer } from './context/actor-protocol.js'
import type { ApiFaults, ApiRule } from './context/api-fault-rule.js'
import type { LoopbackClient } from './context/loopback.js'
import { CrdFinalizer } from './crd/crd-finalizer.js'
import { CrdReconciler } from './crd/crd-reconciler.js'
import { requestFaults } from './faults/request-faults.js'
import { applyWatchFaults } from './faults/watch-faults.js'
import { FilterChain } from './filters/chain.js'
import { Exchange } from './filters/filter.js'
import type { StartupState } from './filters/hold-until-ready.js'
import { RequestRecorder } from './filters/request-history.js'
import { FlowControlReconciler } from './flowcontrol/reconciler.js'
import { causesOfRejection } from './history/rejection-causes.js'
import type { ServerOptions } from './options.js'
import { RealNodeReconciler } from './real-nodes/csr-and-taint-reconciler.js'
import { requestFromHttp, requestFromMessage } from './request/incoming-request.js'
import { statusRejection } from './request/response-headers.js'
import { ResponseStream } from './request/response-stream.js'
import { errorReply, sendResponseNow } from './request/send-response.js'
import type { Resource } from './resources/catalogue.js'
import { watchSettingsFiles } from './settings-reload.js'
import { CacheReflector } from './storage/watch-cache/reflector.js'
import { ConvertedWatches } from './verbs/converted-watches.js'
import { OpenWatches } from './verbs/end-or-divert-watch.js'
import { patchTypes } from './verbs/patch.js'
import type { WatchBroadcaster, WatchOutput } from './verbs/watch-broadcaster.js'

/** This matches the default of upstream's --request-timeout. */
const requestTimeoutMs = 60_000
/** The limit on concurrent HTTP requests, including watches. */
const requestsMax = 32_768
const bookmarkEveryMs = 60_000
/** By default, etcd reports its progress to an idle watch every ten minutes. */
const bookmarkRoundsPerProgress = 10
const watchFaultPollMs = 5
const emptyBody = new Uint8Array(0)

type WatchHandlerContext = HandlerContext<ServerProtocol, ServerTimer, ReturnType<ServerProtocol['watch']>>

const advertisedBy = ({ endpoint, advertised = endpoint.address }: BootstrapEnvironment) => ({
  address: advertised,
  port: endpoint.port
})

export class ApiServer {
  readonly components: ApiServerComponents
  readonly reflector: CacheReflector
  readonly broadcast: WatchBroadcaster
  readonly recorder: RequestRecorder | undefined
  readonly #ctx: ServerContext
  readonly #activeRequests = new Map<number, FlowHandle>()
  readonly #watchOutput: WatchOutput
  readonly #convertedWatches: ConvertedWatches
  readonly #defaults: DefaultObjects
  readonly #loaded: StartupState = { isBootstrapped: false, hasRoles: false, protobuf: undefined }
  readonly #chain: FilterChain
  readonly #watches = new OpenWatches()
  #watchFaultFlows: FlowHandle[] = []
  #rules: readonly ApiRule[] = []
  #bookmarkRounds = 0
  #environment: BootstrapEnvironment | undefined
  readonly #replicas: readonly string[] | undefined
  #lease: { readonly leases: ServerLeases; readonly renewal: FlowHandle } | undefined

  constructor(ctx: ServerContext, options: ServerOptions) {
    this.#ctx = ctx
    this.#replicas = options.isShared ? undefined : options.replicas
    this.components = createComponents(ctx, options)
    this.broadcast = this.components.broadcast
    const { catalogue, cache, store } = this.components.storage
    catalogue.subscribe(({ removed }) => this.#endWatchesOf(removed))
    this.#defaults = new DefaultObjects(this.components.bootstrap, this.#send)
    const { registry, aggregation } = this.components
    const crds = new CrdReconciler(registry, this.#sendMerge)
    const crdFinalizer = new CrdFinalizer(registry, (method, path, body) =>
      this.#loopbackRequest(method, path, body, patchTypes.merge)
    )
    new AvailabilityController(aggregation, this.#sendMerge).start()
    cache.subscribe(customResourceDefinitionKind as unknown as Kind, cacher => {
      registry.definitions.sync(cacher)
      crds.sync()
      crdFinalizer.sync()
    })
    cache.subscribe(eventKind as unknown as Kind, cacher => this.components.expiry.trimIfNeeded(cacher))
    const server = this
    this.#convertedWatches = new ConvertedWatches(this.components.registry, this.broadcast, () => this.#watchOutput)
    this.#watchOutput = {
      write: (ids, bytes, backlogBytesMax) =>
        ctx.tell(ctx.port(httpPort), 'write', { ids, bytes, backlogBytesMax, revision: cache.newestRevision }),
      end(ids) {
        ctx.tell(ctx.port(httpPort), 'end', { ids })
        for (const id of ids) server.cancelHttpRequest(id)
      },
      convert: (watchGroup, events) => this.#convertedWatches.enqueue(watchGroup, events),
      count: (resource, events) => this.components.metrics.recordWatchEvents(resource, events),
      get nowMs() {
        return ctx.clusterMs
      }
    }
    this.reflector = new CacheReflector(ctx, cache, store, {
      onLoadProgress: loadedBytes => ctx.show({ ready: false, loadedBytes }),
      onChanged(changes) {
        for (const [cacher, events] of changes) server.broadcast.publish(cacher, events, server.#watchOutput)
        cache.notifyListeners(changes.keys())
      },
      onLoaded(isReload) {
        if (isReload) server.#expireWatches()
        server.components.flowControl.objectCounts.refresh()
        cache.notifyListeners(cache.cachers)
      },
      onStoreLost: () => this.dropWatches()
    })
    this.recorder = options.history === undefined ? undefined : new RequestRecorder(ctx, this.#loaded, options.history)
    const { reflector, recorder } = this
    this.#chain = new FilterChain({
      ...this.components,
      reflector,
      recorder,
      watches: this.#watches,
      loaded: this.#loaded
    })
  }

  start(warmUpMs = 0): void {
    this.#ctx.run(this.#loadCache(warmUpMs))
    this.components.storage.transformer.start(() => this.reflector.requestReload())
    watchSettingsFiles(this.components.storage, this.components.authenticator, this.components.settings)
    this.#ctx.timer('bookmarks', 'monotonic', bookmarkEveryMs)
    this.components.flowControl.start()
  }

  *#loadCache(warmUpMs: number): Flow<void> {
    if (warmUpMs > 0) yield* delay(warmUpMs)
    this.reflector.start()
  }

  /** Loads the generated schemas from the bytes of their resource file. */
  useSchemas(bytes: Uint8Array): void {
    this.components.schemas.loadGenerated(bytes)
  }

  /** Creates the objects that every cluster has. */
  *bootstrap(environment: BootstrapEnvironment): Flow<void> {
    this.#environment = environment
    yield* storeVersion(this.components.storage)
    yield* maintainKubernetesService(this.components.bootstrap, () =>
      bootstrap(this.components.bootstrap, this.#send, this.#environment as BootstrapEnvironment)
    )
    yield* repairAddresses(this.components.bootstrap, this.#send)
    if (environment.nameServer !== undefined) yield* this.#maintainDns(environment.nameServer)
    if (this.components.bootstrap.hasLease) yield* this.#takeLease(environment)
    this.#loaded.isBootstrapped = true
  }

  *#maintainDns(server: NameServer): Flow<void> {
    const { bootstrap: context } = this.components
    yield* moveClusterDns(context, this.#send, context.serviceCidrs[0] ?? '')
    yield* maintainDnsEndpoints(context, this.#send, server)
  }

  *#takeLease(environment: BootstrapEnvironment): Flow<void> {
    const leases = new ServerLeases(this.components.storage, this.#send, advertisedBy(environment), this.#replicas)
    yield* leases.renew()
    this.#lease = { leases, renewal: this.#ctx.run(leases.renewPeriodically()) }
  }

  *releaseLease(): Flow<void> {
    this.#lease?.renewal.cancel()
    if (this.#lease !== undefined) yield* this.#lease.leases.release()
  }

  /** Removes this server from the Endpoints of the Service `kubernetes`, even if it is the last one. */
  *withdraw(): Flow<void> {
    yield* this.releaseLease()
    if (this.#environment !== undefined)
      yield* leaveEndpoints(this.components.storage, this.#send, advertisedBy(this.#environment))
  }

  /**
   * Creates the objects that nodes need, when the first node is added. Returns false if this server has not finished
   * bootstrapping.
   */
  *bootstrapForNodes(nodes: Pick<BootstrapEnvironment, 'nameServer' | 'hasNodes'>): Flow<boolean> {
    const before = this.#environment
    if (before === undefined || !this.#loaded.isBootstrapped) return false
    const after = { ...before, ...nodes }
    if (before.nameServer === undefined || !before.hasNodes)
      yield* bootstrap(this.components.bootstrap, this.#send, after)
    if (before.nameServer === undefined && after.nameServer !== undefined) yield* this.#maintainDns(after.nameServer)
    this.#environment = after
    return true
  }

  /** Stores the default roles. They are in effect even before they are stored. */
  *bootstrapRoles(): Flow<void> {
    yield* bootstrapRoles(this.components.bootstrap, this.#send)
    this.#loaded.hasRoles = true
    yield* this.#defaults.write()
    new FlowControlReconciler(this.components.storage, this.#send).start()
    const { member, advertised } = this.#environment ?? {}
    if (member !== undefined && advertised !== undefined)
      new RealNodeReconciler(this.components.storage, this.#sendMerge, advertised).start()
  }

  readonly #send = this.#loopbackClient(patchTypes.apply)
  readonly #sendMerge = this.#loopbackClient(patchTypes.merge)

  #loopbackClient(patchType: string): LoopbackClient {
    const server = this
    return function* (method, path, object) {
      return (yield* server.#loopbackRequest(method, path, object, patchType)).status
    }
  }

  *#loopbackRequest(
    method: ApiRequest['method'],
    path: string,
    object: object | undefined,
    patchType: string
  ): Flow<ApiResponse> {
    const contentType = method === 'PATCH' ? patchType : 'application/json'
    const body = object === undefined ? new Uint8Array(0) : new TextEncoder().encode(JSON.stringify(object))
    const response = yield* this.request(
      this.#ctx.self,
      { method, path, contentType, body },
      requestTimeoutMs,
      'loopback'
    )
    const { status } = response as ApiResponse
    this.components.metrics.recordClientRequest(method, 'localhost', status)
    return response as ApiResponse
  }

  // HTTP --------------------------------------------------------------------------------------------

  httpRequest(request: HttpRequest): void {
    if (this.#activeRequests.size >= requestsMax) {
      this.components.failingRequests.record({
        status: 429,
        example: `over the limit of ${requestsMax} open requests and watches`
      })
      sendResponseNow(
        this.#ctx,
        request,
        { reply: errorReply(this.#ctx, errors.tooManyRequests()), warnings: [] },
        undefined
      )
      return
    }
    const handle = this.#ctx.run(this.#serveHttp(request))
    if (!handle.done) this.#activeRequests.set(request.id, handle)
  }

  /** Cancels the request of a client that has disconnected or stopped reading. */
  cancelHttpRequest(id: number): void {
    this.#activeRequests.get(id)?.cancel()
    this.#activeRequests.delete(id)
  }

  /**
   * As upstream, a watch whose client has stopped reading ends normally, so the client can resume it without a list.
   */
  httpStalled(id: number): void {
    this.#watchOutput.end([id])
  }

  *#serveHttp(request: HttpRequest): Flow<void> {
    const stream = new ResponseStream(this.#ctx, request.id)
    try {
      yield* this.#chain.serve(
        new Exchange({ by: 'http', request, stream }, requestFromHttp(request, requestTimeoutMs))
      )
    } finally {
      this.#activeRequests.delete(request.id)
    }
  }

  // Messages ----------------------------------------------------------------------------------------

  *request(
    from: string,
    request: ApiRequest,
    remainingMs: number,
    by: 'message' | 'loopback' = 'message'
  ): Flow<ApiResponse | Rejection> {
    const { shutdown } = this.components
    const refusal = by === 'message' ? shutdown.rejection : undefined
    if (refusal !== undefined) return refusal
    const incoming = requestFromMessage(from, request, Math.min(requestTimeoutMs, remainingMs))
    shutdown.openMessages++
    try {
      const exchange = new Exchange({ by, from }, incoming)
      const response = yield* this.#chain.serve(exchange)
      if (response === undefined) return failIndefinitely('down', 'connection reset by peer')
      const { status, body } = response.reply
      if (incoming.discardsBody && status < 300) return { status, body: emptyBody }
      const informerWorkMs = exchange.work?.informerWorkMs ?? 0
      if (informerWorkMs > 0 && status === 200) return { status, body, informerWorkMs }
      const causes = this.#ctx.keepsHistory ? causesOfRejection(response) : undefined
      return causes === undefined ? { status, body } : { status, body, causes }
    } finally {
      shutdown.openMessages--
    }
  }

  *watch(turn: WatchHandlerContext, from: string, request: ApiRequest): Flow<void | Rejection> {
    const { shutdown } = this.components
    const refusal = shutdown.rejection
    if (refusal !== undefined) return refusal
    const incoming = requestFromMessage(from, request, requestTimeoutMs)
    shutdown.openMessages++
    try {
      const rejection = yield* this.#chain.serve(
        new Exchange({ by: 'watch', from, open: () => turn.stream() }, incoming)
      )
      return rejection && statusRejection(rejection.reply)
    } finally {
      shutdown.openMessages--
    }
  }

  // Faults ------------------------------------------------------------------------------------------

  /** Sets the injected faults. Each rule is applied to the already open watches once, when it is added. */
  setFaults(faults: ApiFaults | undefined): void {
    const ctx = this.#ctx
    const added = faults?.rules.filter(({ id }) => !this.#rules.some(existing => existing.id === id)) ?? []
    this.#rules = faults?.rules ?? []
    this.#chain.faults = faults && requestFaults({ ...this.components, loaded: this.#loaded }, faults)
    this.#watches.filter = faults && (watch => applyWatchFaults(ctx, faults, faults.rules, watch))
    for (const watch of added.length === 0 ? [] : [...this.#watches.all]) {
      const faultFlow = watch.isClosed ? undefined : applyWatchFaults(ctx, faults as ApiFaults, added, watch)
      if (faultFlow !== undefined) this.#watchFaultFlows.push(ctx.run(faultFlow))
    }
  }

  /**
   * Waits until the rules have been applied to the open watches, which deliver events until the rule counter has
   * replied.
   */
  *awaitWatchFaults(): Flow<void> {
    while (this.#watchFaultFlows.some(({ done }) => !done)) yield* sleep('monotonic', watchFaultPollMs)
    this.#watchFaultFlows = []
  }

  // Time --------------------------------------------------------------------------------------------

  sendBookmarks(): void {
    this.#ctx.timer('bookmarks', 'monotonic', bookmarkEveryMs)
    this.#bookmarkRounds++
    if (this.#bookmarkRounds % bookmarkRoundsPerProgress === 0) this.components.storage.cache.notifyProgress()
    this.#convertedWatches.sendBookmarks()
  }

  #expireWatches(): void {
    const { status } = errors.tooOldForCache('0', String(this.components.storage.cache.revision))
    for (const watchGroup of this.broadcast.watcherGroups())
      this.broadcast.end(watchGroup, this.#watchOutput, watchGroup.serializer.syntheticEvent('ERROR', status))
  }

  /** Ends all watches without an error, so that clients resume them here or on another server. */
  dropWatches(): void {
    for (const watchGroup of this.broadcast.watcherGroups()) this.broadcast.end(watchGroup, this.#watchOutput)
  }

  /**
   * Like upstream, ends the watches of a resource that was removed or redefined. Clients that still need one open it
   * again.
   */
  #endWatchesOf(removed: readonly Resource[]): void {
    for (const watchGroup of this.broadcast.watcherGroups())
      if (removed.includes(watchGroup.serializer.resource)) this.broadcast.end(watchGroup, this.#watchOutput)
  }
}
