// Implements the apiserver as handlers and flows. It receives HTTP requests and actor messages, and sends responses and
// watch events.
//
// Each request runs as one flow through the filter chain (filters/chain.ts). The flow is cancelled if the client
// disconnects.

import { type HttpRequest, httpPort } from '../../io/http/index.js'
import { doubt, type Flow, type Refusal, type Running, type Turn } from '../../runtime/actor/index.js'
import type { ApiRequest, ApiResponse } from '../client/index.js'
import { customResourceDefinitionKind, eventKind, type Kind } from '../kinds/index.js'
import { errors } from '../object/index.js'
import { Availability } from './aggregation/availability.js'
import { assemble, type Parts } from './assembly.js'
import { repairAddresses } from './bootstrap/address-repair.js'
import { bootstrap, type Surroundings } from './bootstrap/bootstrap.js'
import { keepDnsEndpoints, moveClusterDns } from './bootstrap/cluster-dns.js'
import { DefaultObjects } from './bootstrap/default-objects.js'
import { keepOwnService } from './bootstrap/kubernetes-service.js'
import { bootstrapRoles } from './bootstrap/rbac-bootstrap.js'
import { ServerLeases } from './bootstrap/server-leases.js'
import { storeVersion } from './bootstrap/stored-version.js'
import type { ApiFaults, ApiRule } from './context/api-rule.js'
import type { NameServer, ServerContext, ServerProtocol, ServerTimer } from './context/context.js'
import type { Send } from './context/loopback.js'
import { CrdReconciler } from './crd/crd-reconciler.js'
import { requestFaults } from './faults/request-faults.js'
import { watchFaults } from './faults/watch-faults.js'
import { Chain } from './filters/chain.js'
import { Exchange } from './filters/filter.js'
import { Recorder } from './filters/history.js'
import type { Loaded } from './filters/readiness.js'
import { FlowControlReconciler } from './flowcontrol/reconciler.js'
import type { ServerOptions } from './options.js'
import { RealNodes } from './real-nodes/reconciler.js'
import { statusRefusal } from './request/heads.js'
import { incomingOfHttp, incomingOfMessage } from './request/incoming.js'
import { errorReply, respond } from './request/replies.js'
import { StreamedAnswer } from './request/streamed-answer.js'
import type { Resource } from './resources/catalogue.js'
import { followSettings } from './settings-reload.js'
import { Feed } from './storage/watch-cache/feed.js'
import { Broadcast, type Outlet } from './verbs/broadcast.js'
import { ConvertedWatches } from './verbs/converted-watches.js'
import { OpenWatches } from './verbs/open-watch.js'
import { patchTypes } from './verbs/patch.js'

/** This matches the default of upstream's --request-timeout. */
const requestTimeoutMs = 60_000
/** The limit on concurrent HTTP requests, including watches. */
const requestsMax = 32_768
const bookmarkEveryMs = 60_000

type WatchTurn = Turn<ServerProtocol, ServerTimer, ReturnType<ServerProtocol['watch']>>

export class ApiServer {
  readonly parts: Parts
  readonly feed: Feed
  readonly broadcast = new Broadcast()
  readonly recorder: Recorder | undefined
  readonly #ctx: ServerContext
  readonly #running = new Map<number, Running>()
  readonly #outlet: Outlet
  readonly #late: ConvertedWatches
  readonly #defaults: DefaultObjects
  readonly #loaded: Loaded = { hasBegun: false, hasRoles: false, protobuf: undefined }
  readonly #chain: Chain
  readonly #watches = new OpenWatches()
  #rules: readonly ApiRule[] = []
  #surroundings: Surroundings | undefined
  #lease: { readonly leases: ServerLeases; readonly keeping: Running } | undefined

  constructor(ctx: ServerContext, options: ServerOptions) {
    this.#ctx = ctx
    this.parts = assemble(ctx, options)
    const { catalogue, cache, store } = this.parts.storage
    catalogue.follow(({ removed }) => this.#endWatchesOf(removed))
    this.#defaults = new DefaultObjects(this.parts.bootstrap, this.#send)
    const crds = new CrdReconciler(this.parts.registry, (method, path, body) => this.#ownRequest(method, path, body, patchTypes.merge))
    new Availability(this.parts.aggregation, (method, path, body) => this.#ownRequest(method, path, body, patchTypes.merge)).start()
    cache.follow(customResourceDefinitionKind as unknown as Kind, cacher => crds.follow(cacher))
    cache.follow(eventKind as unknown as Kind, cacher => this.parts.expiry.follow(cacher))
    const server = this
    this.#late = new ConvertedWatches(this.parts.registry, this.broadcast, () => this.#outlet)
    this.#outlet = {
      write: (ids, bytes) => ctx.tell(ctx.port(httpPort), 'write', { ids, bytes }),
      end(ids) {
        ctx.tell(ctx.port(httpPort), 'end', { ids })
        for (const id of ids) server.httpGone(id)
      },
      convert: (audience, events) => this.#late.tell(audience, events),
      count: (resource, events) => this.parts.metrics.watchEvents(resource, events),
      get nowMs() {
        return ctx.clusterMs
      }
    }
    this.feed = new Feed(cache, store, {
      get nowMs() {
        return ctx.nowMs
      },
      run: flow => ctx.run(flow),
      answer: (later, outcome) => ctx.answer(later, outcome),
      log: (event, fields) => ctx.log(event, fields),
      loading: loadedBytes => ctx.show({ ready: false, loadedBytes }),
      changed(changes) {
        for (const [cacher, events] of changes) server.broadcast.publish(cacher, events, server.#outlet)
        cache.tellFollowers(changes.keys())
      },
      loaded(again) {
        if (again) server.#endWatches()
        cache.tellFollowers(cache.cachers)
      }
    })
    this.recorder = options.history === undefined ? undefined : new Recorder(ctx, this.#loaded, options.history)
    const { feed, broadcast, recorder } = this
    this.#chain = new Chain({ ...this.parts, feed, broadcast, recorder, watches: this.#watches, loaded: this.#loaded })
  }

  start(): void {
    this.feed.start()
    this.parts.storage.transformer.start(() => this.feed.readAnew())
    followSettings(this.parts.storage, this.parts.authenticator, this.parts.settings)
    this.#ctx.timer('bookmarks', 'real', bookmarkEveryMs)
  }

  /** Loads the generated schemas from the bytes of their resource file. */
  useSchemas(bytes: Uint8Array): void {
    this.parts.schemas.use(bytes)
  }

  /** Creates the objects that every cluster has. */
  *bootstrap(surroundings: Surroundings): Flow<void> {
    this.#surroundings = surroundings
    yield* storeVersion(this.parts.storage)
    yield* keepOwnService(this.parts.bootstrap, () => bootstrap(this.parts.bootstrap, this.#send, this.#surroundings as Surroundings))
    yield* repairAddresses(this.parts.bootstrap, this.#send)
    if (surroundings.nameServer !== undefined) yield* this.#keepDns(surroundings.nameServer)
    if (this.parts.bootstrap.isShared) yield* this.#takeLease(surroundings)
    this.#loaded.hasBegun = true
  }

  *#keepDns(server: NameServer): Flow<void> {
    const { bootstrap: context } = this.parts
    yield* moveClusterDns(context, this.#send, context.serviceCidrs[0] ?? '')
    yield* keepDnsEndpoints(context, this.#send, server)
  }

  *#takeLease({ endpoint, advertised = endpoint.address }: Surroundings): Flow<void> {
    const leases = new ServerLeases(this.parts.storage, this.#send, { address: advertised, port: endpoint.port })
    yield* leases.renew()
    // Like upstream, end all watches when etcd is unreachable. A silent watch would stop its client from switching to a
    // server with newer data.
    this.#lease = { leases, keeping: this.#ctx.run(leases.keep(() => this.#dropWatches())) }
  }

  *leave(): Flow<void> {
    this.#lease?.keeping.cancel()
    if (this.#lease !== undefined) yield* this.#lease.leases.release()
  }

  /** Creates the objects that nodes need, when the first node is added. Returns false if this server has not finished bootstrapping. */
  *followNodes(nodes: Pick<Surroundings, 'nameServer' | 'hasNodes'>): Flow<boolean> {
    const before = this.#surroundings
    if (before === undefined || !this.#loaded.hasBegun) return false
    const after = { ...before, ...nodes }
    if (before.nameServer === undefined || !before.hasNodes) yield* bootstrap(this.parts.bootstrap, this.#send, after)
    if (before.nameServer === undefined && after.nameServer !== undefined) yield* this.#keepDns(after.nameServer)
    this.#surroundings = after
    return true
  }

  /** Stores the default roles. They are in effect even before they are stored. */
  *bootstrapRoles(): Flow<void> {
    yield* bootstrapRoles(this.parts.bootstrap, this.#send)
    this.#loaded.hasRoles = true
    yield* this.#defaults.write()
    new FlowControlReconciler(this.parts.storage, this.#send).start()
    const { member, advertised } = this.#surroundings ?? {}
    const merging: Send = (method, path, object) => this.#ownRequest(method, path, object, patchTypes.merge)
    if (member !== undefined && advertised !== undefined) new RealNodes(this.parts.storage, merging, advertised).start()
  }

  readonly #send: Send = (method, path, object) => this.#ownRequest(method, path, object, patchTypes.apply);

  *#ownRequest(method: ApiRequest['method'], path: string, object: object | undefined, patchType: string): Flow<number> {
    const contentType = method === 'PATCH' ? patchType : 'application/json'
    const body = object === undefined ? new Uint8Array(0) : new TextEncoder().encode(JSON.stringify(object))
    const response = yield* this.request(this.#ctx.self, { method, path, contentType, body }, requestTimeoutMs, 'loopback')
    return (response as ApiResponse).status
  }

  // HTTP --------------------------------------------------------------------------------------------

  httpRequest(request: HttpRequest): void {
    if (this.#running.size >= requestsMax) {
      respond(this.#ctx, request, { reply: errorReply(this.#ctx, errors.tooManyRequests()), warnings: [] }, undefined)
      return
    }
    const running = this.#ctx.run(this.#serveHttp(request))
    if (!running.done) this.#running.set(request.id, running)
  }

  /** Cancels the request of a client that has disconnected or stopped reading. */
  httpGone(id: number): void {
    this.#running.get(id)?.cancel()
    this.#running.delete(id)
  }

  httpStalled(id: number): void {
    this.httpGone(id)
    this.#ctx.tell(this.#ctx.port(httpPort), 'abort', { ids: [id] })
  }

  *#serveHttp(request: HttpRequest): Flow<void> {
    const stream = new StreamedAnswer(this.#ctx, request.id)
    try {
      yield* this.#chain.serve(new Exchange({ by: 'http', request, stream }, incomingOfHttp(request, requestTimeoutMs)))
    } finally {
      this.#running.delete(request.id)
    }
  }

  // Messages ----------------------------------------------------------------------------------------

  *request(from: string, request: ApiRequest, leftMs: number, by: 'message' | 'loopback' = 'message'): Flow<ApiResponse | Refusal> {
    const incoming = incomingOfMessage(from, request, Math.min(requestTimeoutMs, leftMs))
    const answer = yield* this.#chain.serve(new Exchange({ by, from }, incoming))
    return answer === undefined ? doubt('down', 'connection reset by peer') : { status: answer.reply.status, body: answer.reply.body }
  }

  *watch(turn: WatchTurn, from: string, request: ApiRequest): Flow<void | Refusal> {
    const incoming = incomingOfMessage(from, request, requestTimeoutMs)
    const refusal = yield* this.#chain.serve(new Exchange({ by: 'watch', from, open: () => turn.stream() }, incoming))
    return refusal && statusRefusal(refusal.reply)
  }

  // Faults ------------------------------------------------------------------------------------------

  /** Sets the injected faults. Each rule is applied to the already open watches once, when it is added. */
  setFaults(faults: ApiFaults | undefined): void {
    const ctx = this.#ctx
    const added = faults?.rules.filter(({ id }) => !this.#rules.some(known => known.id === id)) ?? []
    this.#rules = faults?.rules ?? []
    this.#chain.faults = faults && requestFaults({ ...this.parts, loaded: this.#loaded }, faults)
    this.#watches.filter = faults && (watch => watchFaults(ctx, faults, faults.rules, watch))
    for (const watch of added.length === 0 ? [] : [...this.#watches.all]) {
      const befalling = watch.isOver ? undefined : watchFaults(ctx, faults as ApiFaults, added, watch)
      if (befalling !== undefined) ctx.run(befalling)
    }
  }

  // Time --------------------------------------------------------------------------------------------

  sendBookmarks(): void {
    this.#ctx.timer('bookmarks', 'real', bookmarkEveryMs)
    this.#late.sendBookmarks()
  }

  #endWatches(): void {
    const { status } = errors.tooOldForCache('0', String(this.parts.storage.cache.revision))
    for (const audience of this.broadcast.audiences())
      this.broadcast.end(audience, this.#outlet, audience.presentation.eventOf('ERROR', status))
  }

  /** Ends all watches without an error, so that clients resume them here or on another server. */
  #dropWatches(): void {
    this.#ctx.log('the store does not answer: all watches end')
    for (const audience of this.broadcast.audiences()) this.broadcast.end(audience, this.#outlet)
  }

  /** Like upstream, ends the watches of a resource that was removed or redefined. Clients that still need one open it again. */
  #endWatchesOf(removed: readonly Resource[]): void {
    for (const audience of this.broadcast.audiences())
      if (removed.includes(audience.presentation.resource)) this.broadcast.end(audience, this.#outlet)
  }
}
