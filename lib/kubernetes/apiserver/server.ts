// Server: the apiserver as handlers and flows: HTTP requests and messages come in, answers and watch events go out.
//
// Every request is one flow: authenticated, authorized, routed, answered; an error is a Status. Whoever is gone has its flow ended.

import { type HttpRequest, httpPort } from '../../io/http/index.js'
import { ask, credit, type Flow, type Refusal, type Running, type Turn } from '../../runtime/actor/index.js'
import type { ApiRequest, ApiResponse } from '../client/index.js'
import { customResourceDefinitionKind, type Kind } from '../kinds/index.js'
import { errors, StatusError } from '../object/index.js'
import { Availability } from './aggregation/availability.js'
import { askRemote, relayRemote } from './aggregation/forwarding.js'
import { assemble, type Parts } from './assembly.js'
import type { AuditedRequest } from './audit/audited-request.js'
import { needsRoles } from './authentication/user.js'
import { mayBeRelated } from './authorization/node/node-authorizer.js'
import { decided, Undecided } from './authorization/undecided.js'
import { repairAddresses } from './bootstrap/address-repair.js'
import { bootstrap, type Surroundings } from './bootstrap/bootstrap.js'
import { DefaultObjects } from './bootstrap/default-objects.js'
import { keepOwnService } from './bootstrap/kubernetes-service.js'
import { RoleBootstrap } from './bootstrap/rbac-bootstrap.js'
import type { ServerContext, ServerProtocol, ServerTimer } from './context/context.js'
import type { Send } from './context/loopback.js'
import { CrdReconciler } from './crd/crd-reconciler.js'
import { answerPath } from './discovery/paths.js'
import { callOf } from './filters/call.js'
import { measured, measuredStay } from './filters/metrics.js'
import { served } from './filters/routing.js'
import type { Seat } from './flowcontrol/flow-control.js'
import { FlowControlReconciler } from './flowcontrol/reconciler.js'
import { TooManyRequests } from './flowcontrol/too-many-requests.js'
import type { ServerOptions } from './options.js'
import type { Call, Reply } from './request/call.js'
import { type Marks, statusRefusal } from './request/heads.js'
import { type Incoming, incomingOfHttp, incomingOfMessage } from './request/incoming.js'
import { jsonType, mentionsProtobuf, protobufType } from './request/negotiation.js'
import { loadProtobuf, type ProtobufForm } from './request/protobuf/protobuf.js'
import { type Answer, deliver, errorReply, respond } from './request/replies.js'
import { parseTarget, type RequestTarget } from './request/request-info.js'
import { StreamedAnswer } from './request/streamed-answer.js'
import type { Resource } from './resources/catalogue.js'
import { followSettings } from './settings-reload.js'
import { expireEvents } from './storage/expiry.js'
import { Feed, freshTimeoutMs } from './storage/watch-cache/feed.js'
import { type FindWay, wayOf } from './subresources/handlers.js'
import { relay } from './subresources/kubelets.js'
import type { LogChannel } from './subresources/logs.js'
import { Broadcast, type Outlet } from './verbs/broadcast.js'
import { ConvertedWatches } from './verbs/converted-watches.js'
import { patchTypes } from './verbs/patch.js'
import { type Channel, watch } from './verbs/watching.js'
import { answerVirtual, type VirtualResource, virtualOf } from './virtual/virtual-resources.js'

/** As upstream's --request-timeout. */
export const requestTimeoutMs = 60_000
/** Over HTTP at once, watches among them. */
const requestsMax = 32_768
const bookmarkEveryMs = 60_000

type WatchTurn = Turn<ServerProtocol, ServerTimer, ReturnType<ServerProtocol['watch']>>

export class ApiServer {
  readonly parts: Parts
  readonly feed: Feed
  readonly broadcast = new Broadcast()
  readonly #ctx: ServerContext
  readonly #running = new Map<number, Running>()
  readonly #outlet: Outlet
  readonly #late: ConvertedWatches
  readonly #roles = new RoleBootstrap()
  readonly #defaults: DefaultObjects
  #protobuf: ProtobufForm | undefined // Read when first needed.
  #hasBegun = false // What every cluster has is there.

  constructor(ctx: ServerContext, options: ServerOptions) {
    this.#ctx = ctx
    this.parts = assemble(ctx, options)
    const { catalogue, cache, store } = this.parts.storage
    catalogue.follow(({ removed }) => this.#endWatchesOf(removed))
    this.#defaults = new DefaultObjects(this.parts.bootstrap, this.#send)
    const upkeep = new CrdReconciler(this.parts.registry, (method, path, body) => this.#ownRequest(method, path, body, patchTypes.merge))
    new Availability(this.parts.aggregation, (method, path, body) => this.#ownRequest(method, path, body, patchTypes.merge)).start()
    cache.follow(customResourceDefinitionKind as unknown as Kind, cacher => upkeep.follow(cacher))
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
      changed(changes) {
        for (const [cacher, events] of changes) server.broadcast.publish(cacher, events, server.#outlet)
        cache.tellFollowers(changes.keys())
      },
      loaded(again) {
        if (again) server.#endWatches()
        cache.tellFollowers(cache.cachers)
      }
    })
  }

  start(): void {
    this.feed.start()
    this.parts.storage.transformer.start(() => this.feed.readAnew())
    followSettings(this.parts.storage, this.parts.authenticator, this.parts.settings)
    this.#ctx.timer('bookmarks', 'real', bookmarkEveryMs)
  }

  /** The generated schemas, as they are in the resources. */
  useSchemas(bytes: Uint8Array): void {
    this.parts.schemas.use(bytes)
  }

  /** Makes what every cluster has; `address` is where this server is reached. */
  *bootstrap(surroundings: Surroundings): Flow<void> {
    yield* keepOwnService(this.parts.bootstrap, () => bootstrap(this.#send, this.parts.bootstrap.serviceCidrs, surroundings))
    yield* repairAddresses(this.parts.bootstrap, this.#send)
    this.#hasBegun = true
  }

  /** Writes the default roles, which have counted all the while. */
  *bootstrapRoles(): Flow<void> {
    yield* this.#roles.write(this.parts.bootstrap, this.#send)
    yield* this.#defaults.write()
    new FlowControlReconciler(this.parts.storage, this.#send).start()
  }

  readonly #send: Send = (method, path, object) => this.#ownRequest(method, path, object, patchTypes.apply);

  *#ownRequest(method: ApiRequest['method'], path: string, object: object | undefined, patchType: string): Flow<number> {
    const contentType = method === 'PATCH' ? patchType : 'application/json'
    const body = object === undefined ? new Uint8Array(0) : new TextEncoder().encode(JSON.stringify(object))
    const { reply } = yield* this.#answered(incomingOfMessage(this.#ctx.self, { method, path, contentType, body }, requestTimeoutMs))
    return reply.status
  }

  // HTTP --------------------------------------------------------------------------------------------

  httpRequest(request: HttpRequest): void {
    if (this.#running.size >= requestsMax) {
      respond(this.#ctx, request, { reply: this.#errorReply(errors.tooManyRequests()), warnings: [] }, undefined)
      return
    }
    const running = this.#ctx.run(this.#serveHttp(request))
    if (!running.done) this.#running.set(request.id, running)
  }

  /** The client is gone, or does not read: what was being done for it ends. */
  httpGone(id: number): void {
    this.#running.get(id)?.cancel()
    this.#running.delete(id)
  }

  httpStalled(id: number): void {
    this.httpGone(id)
    this.#ctx.tell(this.#ctx.port(httpPort), 'abort', { ids: [id] })
  }

  *#serveHttp(request: HttpRequest): Flow<void> {
    const { ctx, audit, flowControl } = this.parts
    const stream = new StreamedAnswer(ctx, request.id)
    let audited: AuditedRequest | undefined
    let pass: Seat | undefined
    let marks: Marks = {}
    try {
      if (!this.feed.ready && needsRoles(request)) yield* ask(ctx.self, freshTimeoutMs, 'reach', { revision: 0 })
      yield* this.#roles.awaited(request.path)
      if (mentionsProtobuf(request.headers)) this.#protobuf ??= yield* loadProtobuf(ctx)
      const user = yield* this.parts.authenticator.userBehind(this.parts.authentication, request)
      audited = audit?.receiveHttp(request, user)
      if (audited !== undefined) marks = { 'audit-id': audited.id }
      if (audit !== undefined && !(yield* audit.settled())) {
        audited = undefined // Nothing more is written of it.
        throw errors.internalError('failed to store audit event')
      }
      const incoming = yield* decided(() => incomingOfHttp(this.parts.authorization, request, requestTimeoutMs, user, audited))
      pass = yield* flowControl.enter(incoming)
      if (pass !== undefined) marks = audited === undefined ? pass.class.headers : { ...marks, ...pass.class.headers }
      yield* this.#answerHttp(request, incoming, stream, marks, () => flowControl.leave(pass))
    } catch (error) {
      const isCrowded = error instanceof TooManyRequests
      const reply = isCrowded ? error.reply : this.#errorReply(error)
      audited?.answers(reply)
      if (stream.hasBegun) stream.abort()
      else respond(ctx, request, { reply, warnings: [], ...(isCrowded && { form: 'forwarded' }) }, this.#protobuf, marks)
    } finally {
      flowControl.leave(pass)
      audited?.over()
      this.#running.delete(request.id)
    }
  }

  /** `joined`: a watch has begun. */
  *#answerHttp(request: HttpRequest, incoming: Incoming, stream: StreamedAnswer, marks: Marks, joined: () => void): Flow<void> {
    const { id } = request
    const { audited } = incoming
    const call = yield* this.#admitted(incoming)
    const remote = call === undefined ? this.parts.aggregation.remotes.serving(incoming.url) : undefined
    const begin = (contentType: string, status = 200): void => {
      audited?.begins(status)
      stream.begin({ status, contentType }, call?.warnings ?? [], marks)
    }
    if (call?.target.verb === 'watch') {
      const type = call.accepted.form === 'protobuf' ? `${protobufType};stream=watch` : jsonType
      const asked = {
        from: `${this.#ctx.self}:http`,
        text: `GET ${incoming.url} by ${incoming.agent.split(/[/\s]/)[0] || 'somebody'} (${id})`
      }
      const channel: Channel = { asked, listener: { id }, begin: () => begin(type), joined, tell: stream.tell, send: stream.send }
      yield* measuredStay(this.parts, incoming, call, watch(this.parts.registry, this.broadcast, call, channel))
      stream.end()
    } else if (call?.handler !== undefined && 'stream' in call.handler) {
      const channel: LogChannel = { begin: status => begin('text/plain', status), send: stream.send }
      yield* measuredStay(this.parts, incoming, call, call.handler.stream(this.parts.registry, call, channel))
      stream.end()
    } else if (call !== undefined && wayOf(call, incoming) !== undefined) {
      const way = yield* (wayOf(call, incoming) as FindWay)(this.parts.registry, call, incoming)
      audited?.begins(101)
      yield* measuredStay(this.parts, incoming, call, relay(this.parts.registry, incoming, id, way))
    } else if (remote !== undefined) {
      const { reply, isSent } = yield* relayRemote(this.parts.aggregation, remote, incoming, id, marks)
      audited?.answers(reply)
      if (!isSent) respond(this.#ctx, request, { reply, warnings: [], form: 'forwarded' }, undefined, marks)
    } else {
      const answer = yield* measured(this.parts, incoming, this.#answered(incoming, call))
      yield* deliver(this.#ctx, request, answer, this.#protobuf, marks, stream)
    }
  }

  // Messages ----------------------------------------------------------------------------------------

  *request(from: string, request: ApiRequest, leftMs: number): Flow<ApiResponse> {
    const incoming = incomingOfMessage(from, request, Math.min(requestTimeoutMs, leftMs), this.parts.audit)
    let pass: Seat | undefined
    try {
      pass = yield* this.parts.flowControl.enter(incoming)
      const { reply } = yield* measured(this.parts, incoming, this.#answered(incoming))
      return { status: reply.status, body: reply.body }
    } catch (error) {
      if (!(error instanceof StatusError)) throw error
      return { status: error.code, body: this.#errorReply(error).body }
    } finally {
      this.parts.flowControl.leave(pass)
    }
  }

  *watch(turn: WatchTurn, from: string, request: ApiRequest): Flow<void | Refusal> {
    const incoming = incomingOfMessage(from, request, requestTimeoutMs, this.parts.audit)
    const { flowControl } = this.parts
    let pass: Seat | undefined
    try {
      pass = yield* flowControl.enter(incoming)
      yield* this.#watched(turn, from, incoming, () => flowControl.leave(pass))
      return undefined
    } catch (error) {
      const reply = this.#errorReply(error)
      incoming.audited?.answers(reply)
      return statusRefusal(reply)
    } finally {
      flowControl.leave(pass)
    }
  }

  *#watched(turn: WatchTurn, from: string, incoming: Incoming, joined: () => void): Flow<void> {
    const call = yield* this.#admitted(incoming)
    if (call === undefined || (call.target.verb !== 'watch' && !isStream(call))) throw errors.badRequest('not a watch')
    const opened: { sink?: ReturnType<typeof turn.stream> } = {}
    const sink = (): ReturnType<typeof turn.stream> => {
      opened.sink ??= turn.stream()
      return opened.sink
    }
    const send = function* (bytes: Uint8Array): Flow<boolean> {
      while (!sink().push(bytes)) if (!(yield* credit(sink()))) return false
      return true
    }
    const { handler } = call
    const begin = (): void => void sink()
    if (handler !== undefined && 'stream' in handler) {
      yield* measuredStay(this.parts, incoming, call, handler.stream(this.parts.registry, call, { begin, send }))
      return
    }
    const listener = {
      get sink() {
        return sink()
      }
    }
    const asked = { from, text: `GET ${incoming.url}`, isTied: incoming.heads === 'tied' }
    const channel: Channel = { asked, listener, begin, joined, tell: bytes => sink().push(bytes), send }
    yield* measuredStay(this.parts, incoming, call, watch(this.parts.registry, this.broadcast, call, channel))
  }

  // Both --------------------------------------------------------------------------------------------

  *#answered(incoming: Incoming, admitted?: Call): Flow<Answer> {
    let call = admitted
    let asked = admitted?.target
    const warnings: string[] = [] // Of what is no call.
    try {
      call ??= yield* this.#admitted(incoming)
      asked = call?.target
      const isForwarded = call?.handler !== undefined && 'forward' in call.handler
      if (incoming.contentType?.startsWith(protobufType) && incoming.body.length > 0 && !isForwarded) {
        this.#protobuf ??= yield* loadProtobuf(this.#ctx)
        incoming = { ...incoming, body: this.#protobuf.jsonOf(incoming.body), contentType: jsonType }
        call = callOf(this.parts, incoming, this.#protobuf)
      }
      if (call === undefined) {
        const target = parseTarget(incoming.method, incoming.url)
        const virtual = virtualOf(this.parts.virtual, target)
        if (virtual !== undefined) asked = target.resource
        return { reply: yield* this.#answerOther(incoming, target, virtual, warnings), warnings, asked }
      }
      const reply = yield* served(this.parts, call, incoming)
      return isForwarded
        ? { reply, warnings: [], form: 'forwarded', asked }
        : { reply, warnings: call.warnings, form: call.accepted.form, asked }
    } catch (error) {
      if (error instanceof Undecided) {
        yield* error.ask()
        return yield* this.#answered(incoming, call)
      }
      return { reply: this.#errorReply(error), warnings: call?.warnings ?? warnings, asked }
    }
  }

  /** A kind, or a kubelet's pod, may have been made a moment ago, through another server: it is looked for once more when all of that is known. */
  *#admitted(incoming: Incoming): Flow<Call | undefined> {
    try {
      return callOf(this.parts, incoming, this.#protobuf)
    } catch (error) {
      if (error instanceof Undecided) yield* error.ask()
      else if (!(error instanceof StatusError) || (error.code !== 404 && !mayBeRelated(error))) throw error
      else yield* ask(this.#ctx.self, freshTimeoutMs, 'fresh')
      return yield* decided(() => callOf(this.parts, incoming, this.#protobuf))
    }
  }

  *#answerOther(incoming: Incoming, target: RequestTarget, virtual: VirtualResource | undefined, warnings: string[]): Flow<Reply> {
    const remote = this.parts.aggregation.remotes.serving(target.path)
    if (remote !== undefined) return yield* askRemote(this.parts.aggregation, remote, incoming)
    if (virtual === undefined) {
      const { method, accept, headers } = incoming
      const request = { method, path: target.path, query: target.query, accept, headers }
      return yield* answerPath(this.parts.paths, request, this.feed.ready && this.#hasBegun)
    }
    return yield* answerVirtual(this.parts.virtual, virtual, target, incoming, url => this.#again({ ...incoming, url }), warnings)
  }

  *#again(incoming: Incoming): Flow<Reply> {
    return (yield* this.#answered(incoming)).reply
  }

  readonly #errorReply = (error: unknown): Reply => errorReply(this.#ctx, error)

  // Time --------------------------------------------------------------------------------------------

  sendBookmarks(): void {
    this.#ctx.timer('bookmarks', 'real', bookmarkEveryMs)
    this.#late.sendBookmarks()
  }

  readonly expireEvents = (): Flow<void> => expireEvents(this.parts.storage)

  #endWatches(): void {
    const { status } = errors.tooOldForCache('0', String(this.parts.storage.cache.revision))
    for (const audience of this.broadcast.audiences())
      this.broadcast.end(audience, this.#outlet, audience.presentation.eventOf('ERROR', status))
  }

  /** As upstream: a watch of a kind that goes or changes ends; whoever still wants it asks again. */
  #endWatchesOf(removed: readonly Resource[]): void {
    for (const audience of this.broadcast.audiences())
      if (removed.includes(audience.presentation.resource)) this.broadcast.end(audience, this.#outlet)
  }
}

const isStream = ({ handler }: Call): boolean => handler !== undefined && 'stream' in handler
