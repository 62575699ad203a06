// The dashboard's HTTP server. It serves the static files, streams events and performs the user's actions.
//
// A browser that stops reading slows down nobody else. A slow browser gets fewer messages, but every state change.

import { type ControlCall, controlPort } from '../../../io/control/index.js'
import { type HttpOwner, type HttpRequest, httpPort } from '../../../io/http/index.js'
import { resourcesPort } from '../../../io/resources/index.js'
import type { ApiClient } from '../../../kubernetes/client/index.js'
import { ask, type Context, type Flow, type FlowHandle, type Outcome } from '../../../runtime/actor/index.js'
import { AccessControl, type DashboardResponse, responseHeaders, textResponse } from '../access/index.js'
import {
  type Action,
  entryOfAction,
  entryOfFailure,
  isFault,
  isRaftAction,
  type ObjectAction,
  readAction
} from '../actions/index.js'
import {
  type ActionResult,
  locateObject,
  performObjectAction,
  readObject,
  selectWorkingServer
} from '../manifests/index.js'
import type { ClusterRecorder, RecorderContext } from './cluster-recorder.js'
import { type ApiEndpoint, PodStreams } from './pod-streams.js'
import { queryValue } from './query-value.js'
import { TraceStream, type TraceStreamRange } from './trace-stream.js'

export type DashboardContext = RecorderContext &
  Pick<Context<HttpOwner, 'look'>, 'incarnation' | 'random' | 'record' | 'show'>

export interface DashboardServerOptions {
  readonly token: string
  /** A short title for the cluster. */
  readonly title: string
  /** The path of the cluster's control socket. */
  readonly controlSocket: string
  /** The name of the resource that has the schemas of the cluster's Kubernetes version. */
  readonly schemas: string
  /** The API server's endpoint. Without it, the dashboard offers no logs or terminal. */
  readonly api?: ApiEndpoint
}

/** Large enough for the text of `apply` with every character escaped. */
export const bodyBytesMax = 2 << 20
const forwardedBytesMax = 768 << 10 // The control socket accepts requests of up to 1 MiB.
const streamsMax = 16
const recordingMsMax = 10 * 60_000
const resourceTimeoutMs = 10_000
const controlTimeoutMs = 30_000
const decoder = new TextDecoder()
const encoder = new TextEncoder()

const contentTypes: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  json: 'application/json'
}

/**
 * The routes that are forwarded to the control socket, apart from fault injection. The request body holds the method's
 * parameters.
 */
const controlRoutes: ReadonlyMap<string, { readonly verb: string; readonly method: string }> = new Map([
  ['faults', { verb: 'GET', method: 'faults' }],
  ['inspect', { verb: 'POST', method: 'inspect' }],
  ['advance', { verb: 'GET', method: 'advanceProgress' }],
  ['advance/start', { verb: 'POST', method: 'startAdvance' }],
  ['advance/stop', { verb: 'POST', method: 'stopAdvance' }],
  ['experiment', { verb: 'GET', method: 'experiment' }],
  ['experiment/start', { verb: 'POST', method: 'startExperiment' }],
  ['experiment/stop', { verb: 'POST', method: 'stopExperiment' }]
])

export class DashboardServer {
  readonly #ctx: DashboardContext
  readonly #options: DashboardServerOptions
  readonly #recorder: ClusterRecorder
  readonly #api: ApiClient
  readonly #podStreams: PodStreams
  readonly #streams = new Map<number, FlowHandle>()
  readonly #access: AccessControl
  /** Uniquely identifies this incarnation of the server. */
  readonly #instanceId: string

  constructor(ctx: DashboardContext, options: DashboardServerOptions, recorder: ClusterRecorder, api: ApiClient) {
    this.#ctx = ctx
    this.#options = options
    this.#recorder = recorder
    this.#api = api
    this.#access = new AccessControl(options.token)
    this.#podStreams = new PodStreams(ctx, options.api)
    this.#instanceId = `${ctx.incarnation}-${Math.floor(ctx.random() * 2 ** 32).toString(36)}`
  }

  addTicket(ticket: string): void {
    this.#access.addTicket(ticket, this.#ctx.nowMs)
  }

  handleRequest(request: HttpRequest): void {
    const access = this.#access.check(request, this.#ctx.nowMs)
    if (access.response !== undefined) return this.#respond(request.id, access.response)
    const { path, query } = access
    const control = controlRoutes.get(path)
    const method = path === 'deed' || path === 'object' ? 'POST' : (control?.verb ?? 'GET')
    if (request.method !== method) {
      return this.#respond(
        request.id,
        textResponse(405, `${request.method} is not allowed here: use ${method}`, { allow: method })
      )
    }
    if (path !== 'terminal' && request.headers.upgrade?.toLowerCase() === 'websocket') {
      return this.#respond(request.id, textResponse(400, 'only the terminal accepts a WebSocket'))
    }
    if (path === 'deed') this.#ctx.run(this.#respondWith(request.id, this.#perform(request)))
    else if (path === 'object') this.#ctx.run(this.#respondWith(request.id, this.#serveObject(request)))
    else if (path === 'schemas') this.#ctx.run(this.#respondWith(request.id, this.#serveSchemas()))
    else if (path === 'logs' || path === 'terminal')
      this.#ctx.run(this.#respondWith(request.id, this.#podStreams.relay(path, query, request)))
    else if (control !== undefined)
      this.#ctx.run(this.#respondWith(request.id, this.#forwardToControl(control.method, request)))
    else if (path === 'stream') this.#serveStream(request.id, query)
    else if (path === 'trace') this.#serveTraceFile(request.id, queryValue(query, 'for'))
    else this.#ctx.run(this.#respondWith(request.id, this.#serveFile(path === '' ? 'index.html' : path)))
  }

  handleClosed(id: number): void {
    this.#podStreams.handleClosed(id)
    const stream = this.#streams.get(id)
    if (stream === undefined) return
    stream.cancel()
    this.#removeStream(id)
  }

  #respond(id: number, response: DashboardResponse): void {
    this.#ctx.tell(this.#ctx.port(httpPort), 'respond', { id, ...response })
  }

  *#respondWith(id: number, handler: Flow<DashboardResponse | undefined>): Flow<void> {
    const response = yield* handler
    if (response !== undefined) this.#respond(id, response)
  }

  *#serveFile(name: string): Flow<DashboardResponse> {
    const type = contentTypes[/^[\w-]+\.(\w+)$/.exec(name)?.[1] ?? '']
    const notFound = textResponse(404, 'not found')
    if (type === undefined) return notFound
    const file = yield* ask(this.#ctx.port(resourcesPort), resourceTimeoutMs, 'read', { name: `page/${name}` })
    if (!file.ok) return notFound
    const isDocument = name === 'index.html'
    const body = isDocument
      ? encoder.encode(decoder.decode(file.value).replace(/data-source="[\w-]*"/, 'data-source="live"'))
      : file.value
    return { status: 200, headers: responseHeaders(type), body }
  }

  *#serveSchemas(): Flow<DashboardResponse> {
    const file = yield* ask(this.#ctx.port(resourcesPort), resourceTimeoutMs, 'read', { name: this.#options.schemas })
    if (!file.ok) return textResponse(500, `the schemas cannot be read: ${file.error.detail}`)
    return { status: 200, headers: responseHeaders('application/json'), body: file.value }
  }

  /** An edit starts from the API server's object, because the stream's copy may be old, and hides private fields. */
  *#serveObject({ body }: HttpRequest): Flow<DashboardResponse> {
    const key = (parseJsonBody(body) as { readonly key?: unknown } | null | undefined)?.key
    if (typeof key !== 'string') return textResponse(400, 'the body must have the key of an object')
    const object = yield* readObject(this.#api, key)
    return typeof object === 'string' ? textResponse(422, object) : jsonResponse(object)
  }

  // Trace streams

  #serveStream(id: number, query: string): void {
    const [before, since] = [queryValue(query, 'before'), queryValue(query, 'since')]
    if (before !== '') return this.#startStream(id, { before })
    if (!/^(now|\d*)$/.test(since))
      return this.#respond(id, textResponse(400, 'since must be "now" or a time of the trace in microseconds'))
    const sinceUs = since === 'now' ? Number.POSITIVE_INFINITY : Number(since)
    this.#startStream(id, { after: queryValue(query, 'after'), sinceUs: since === '' ? undefined : sinceUs })
  }

  #serveTraceFile(id: number, forText: string): void {
    const forMs = forText === '' ? 0 : Number(forText)
    if (!(forMs >= 0 && forMs <= recordingMsMax))
      return this.#respond(id, textResponse(400, `"for" must be a duration of up to ${recordingMsMax} ms`))
    this.#startStream(id, { forMs })
  }

  #startStream(id: number, range: TraceStreamRange): void {
    if (this.#streams.size >= streamsMax) {
      return this.#respond(
        id,
        textResponse(503, `${streamsMax} dashboards are already open for this cluster: close one`)
      )
    }
    const stream = new TraceStream(this.#ctx, this.#recorder, {
      id,
      name: this.#instanceId,
      title: this.#options.title,
      ...range
    })
    this.#streams.set(id, this.#ctx.run(this.#runStream(id, stream)))
    this.#recorder.setWatched(true)
    this.#ctx.show({ ready: true, pages: this.#streams.size })
  }

  *#runStream(id: number, stream: TraceStream): Flow<void> {
    yield* stream.run()
    this.#removeStream(id)
  }

  #removeStream(id: number): void {
    this.#streams.delete(id)
    this.#recorder.setWatched(this.#streams.size > 0)
    this.#ctx.show({ ready: true, pages: this.#streams.size })
  }

  // Actions ----------------------------------------------------------------------------------------------

  *#perform({ body, fault }: HttpRequest): Flow<DashboardResponse> {
    if (fault === 'too large')
      return textResponse(413, `the request is too large: the limit is ${bodyBytesMax >> 20} MiB`)
    const action = parseActionBody(body)
    if (typeof action === 'string') return textResponse(400, action)
    if (isRaftAction(action))
      return textResponse(400, `${action.action} needs a simulated cluster: run \`kabuki playground\``)
    if (isFault(action)) return yield* this.#inject(action)
    const entry = entryOfAction(action, this.#recorder.clock.nowUs())
    this.#ctx.record(entry, 'faults')
    const { ok, text } = yield* this.#change(action)
    if (!ok) this.#ctx.record(entryOfFailure(entry, text), 'faults')
    return textResponse(ok ? 200 : 422, text)
  }

  *#inject(params: unknown): Flow<DashboardResponse> {
    const result = yield* this.#callControl('chaos', params)
    return result.ok
      ? textResponse(200, (result.value as { readonly done: string }).done)
      : textResponse(409, result.error.detail)
  }

  *#forwardToControl(method: string, { body, fault }: HttpRequest): Flow<DashboardResponse> {
    if (fault === 'too large' || body.length > forwardedBytesMax)
      return textResponse(413, `the request is too large: the limit is ${forwardedBytesMax >> 10} KiB`)
    const params = body.length === 0 ? {} : parseJsonBody(body)
    if (params === undefined) return textResponse(400, 'the body must be JSON')
    const result = yield* this.#callControl(method, params)
    return result.ok ? jsonResponse(result.value) : textResponse(409, result.error.detail)
  }

  #callControl(method: string, params: unknown): Flow<Outcome<unknown>> {
    const call: ControlCall = { socket: this.#options.controlSocket, method, params, timeoutMs: controlTimeoutMs }
    return ask(this.#ctx.port(controlPort), controlTimeoutMs, 'request', call)
  }

  *#change(action: ObjectAction): Flow<ActionResult> {
    const outage = yield* selectWorkingServer(this.#api)
    if (outage !== undefined) return { ok: false, text: `${outage}. Nothing was changed.` }
    const object = 'key' in action ? yield* locateObject(this.#api, action.key) : undefined
    if (typeof object === 'string') return { ok: false, text: object }
    return yield* performObjectAction(this.#api, action, object, this.#ctx.clusterMs)
  }
}

const jsonResponse = (value: unknown): DashboardResponse => ({
  status: 200,
  headers: responseHeaders('application/json'),
  body: encoder.encode(JSON.stringify(value))
})

function parseActionBody(body: Uint8Array): Action | string {
  const value = parseJsonBody(body)
  return value === undefined ? 'an action must be a JSON object' : readAction(value)
}

function parseJsonBody(body: Uint8Array): unknown {
  try {
    return JSON.parse(decoder.decode(body))
  } catch {
    return undefined
  }
}
