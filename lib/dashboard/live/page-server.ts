// The dashboard's HTTP server. It serves the static files, streams events and performs the user's actions.
//
// A browser that stops reading slows down nobody else. A slow browser gets fewer messages, but every state change.

import { type ControlCall, controlPort } from '../../io/control/index.js'
import { type HttpOwner, type HttpRequest, httpPort } from '../../io/http/index.js'
import { resourcesPort } from '../../io/resources/index.js'
import type { ApiClient } from '../../kubernetes/client/index.js'
import { ask, type Context, type Flow, type Outcome, type Running } from '../../runtime/actor/index.js'
import { type Action, isFault, isRaftAction, type ObjectAction, readAction, sentenceOf } from '../actions/index.js'
import { changeObjects } from '../manifests/index.js'
import { accessOf, headsOf, queryValue, type Reply, sentence } from './access.js'
import { type ApiPlace, PodStreams } from './pod-streams.js'
import { type Extent, Telling } from './telling.js'
import type { Witness, WitnessContext } from './witness.js'

export type PageContext = WitnessContext & Pick<Context<HttpOwner, 'look'>, 'life' | 'random' | 'show'>

export interface PageOptions {
  readonly token: string
  /** A short title for the cluster. */
  readonly title: string
  /** The path of the cluster's control socket. */
  readonly controlSocket: string
  /** The API server's endpoint. Without it, the dashboard offers no logs or terminal. */
  readonly api?: ApiPlace
}

/** Large enough for the text of `apply` with every character escaped. */
export const bodyBytesMax = 2 << 20
const passedBytesMax = 768 << 10 // The control socket accepts requests of up to 1 MiB.
const tellingsMax = 16
const ticketsMax = 16
const ticketMs = 60_000
const savedMsMax = 10 * 60_000
const resourceTimeoutMs = 10_000
const controlTimeoutMs = 30_000
const decoder = new TextDecoder()
const encoder = new TextEncoder()

const types: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  json: 'application/json'
}

/** The routes that are forwarded to the control socket, apart from fault injection. The request body holds the method's parameters. */
const controlRoutes: ReadonlyMap<string, { readonly verb: string; readonly method: string }> = new Map([
  ['faults', { verb: 'GET', method: 'faults' }],
  ['experiment', { verb: 'GET', method: 'experiment' }],
  ['experiment/start', { verb: 'POST', method: 'startExperiment' }],
  ['experiment/stop', { verb: 'POST', method: 'stopExperiment' }]
])

export class PageServer {
  readonly #ctx: PageContext
  readonly #options: PageOptions
  readonly #witness: Witness
  readonly #api: ApiClient
  readonly #podStreams: PodStreams
  readonly #tellings = new Map<number, Running>()
  readonly #tickets = new Map<string, number>() // The expiry time of each ticket.
  /** Uniquely identifies this incarnation of the server. */
  readonly #name: string

  constructor(ctx: PageContext, options: PageOptions, witness: Witness, api: ApiClient) {
    this.#ctx = ctx
    this.#options = options
    this.#witness = witness
    this.#api = api
    this.#podStreams = new PodStreams(ctx, options.api)
    this.#name = `${ctx.life}-${Math.floor(ctx.random() * 2 ** 32).toString(36)}`
  }

  /**
   * Registers a short-lived, single-use ticket that redirects to the dashboard. The browser is launched with a ticket
   * instead of the token, because every user of the machine can read its command line.
   */
  expect(ticket: string): void {
    const { nowMs } = this.#ctx
    for (const [other, untilMs] of this.#tickets) if (untilMs <= nowMs) this.#tickets.delete(other)
    if (this.#tickets.size < ticketsMax) this.#tickets.set(ticket, nowMs + ticketMs)
  }

  request(request: HttpRequest): void {
    const { token } = this.#options
    const [, first = ''] = request.path.split('/')
    const isTicket = (this.#tickets.get(first) ?? 0) > this.#ctx.nowMs
    const admission = accessOf(request, isTicket ? first : token)
    if (admission.reply !== undefined) return this.#reply(request.id, admission.reply)
    if (isTicket) {
      this.#tickets.delete(first)
      return this.#reply(request.id, sentence(303, 'redirecting to the dashboard', { location: `/${token}/` }))
    }
    const { path, query } = admission
    const control = controlRoutes.get(path)
    const method = path === 'deed' ? 'POST' : (control?.verb ?? 'GET')
    if (request.method !== method) {
      return this.#reply(request.id, sentence(405, `${request.method} is not allowed here: use ${method}`, { allow: method }))
    }
    if (path !== 'terminal' && request.headers.upgrade?.toLowerCase() === 'websocket') {
      return this.#reply(request.id, sentence(400, 'only the terminal accepts a WebSocket'))
    }
    if (path === 'deed') this.#ctx.run(this.#answer(request.id, this.#perform(request)))
    else if (path === 'logs' || path === 'terminal') this.#ctx.run(this.#answer(request.id, this.#podStreams.relay(path, query, request)))
    else if (control !== undefined) this.#ctx.run(this.#answer(request.id, this.#passOn(control.method, request)))
    else if (path === 'stream') this.#stream(request.id, query)
    else if (path === 'trace') this.#save(request.id, queryValue(query, 'for'))
    else this.#ctx.run(this.#answer(request.id, this.#file(path === '' ? 'index.html' : path)))
  }

  gone(id: number): void {
    this.#podStreams.gone(id)
    const telling = this.#tellings.get(id)
    if (telling === undefined) return
    telling.cancel()
    this.#ended(id)
  }

  #reply(id: number, reply: Reply): void {
    this.#ctx.tell(this.#ctx.port(httpPort), 'respond', { id, ...reply })
  }

  *#answer(id: number, made: Flow<Reply | undefined>): Flow<void> {
    const reply = yield* made
    if (reply !== undefined) this.#reply(id, reply)
  }

  *#file(name: string): Flow<Reply> {
    const type = types[/^[\w-]+\.(\w+)$/.exec(name)?.[1] ?? '']
    const none = sentence(404, 'not found')
    if (type === undefined) return none
    const file = yield* ask(this.#ctx.port(resourcesPort), resourceTimeoutMs, 'read', { name: `page/${name}` })
    if (!file.ok) return none
    const isDocument = name === 'index.html'
    const body = isDocument ? encoder.encode(decoder.decode(file.value).replace(/data-source="[\w-]*"/, 'data-source="live"')) : file.value
    return { status: 200, headers: headsOf(type), body }
  }

  // Trace streams

  #stream(id: number, query: string): void {
    const [before, since] = [queryValue(query, 'before'), queryValue(query, 'since')]
    if (before !== '') return this.#tell(id, { before })
    if (!/^(now|\d*)$/.test(since)) return this.#reply(id, sentence(400, 'since must be "now" or a time of the trace in microseconds'))
    const sinceUs = since === 'now' ? Number.POSITIVE_INFINITY : Number(since)
    this.#tell(id, { after: queryValue(query, 'after'), sinceUs: since === '' ? undefined : sinceUs })
  }

  #save(id: number, forText: string): void {
    const forMs = forText === '' ? 0 : Number(forText)
    if (!(forMs >= 0 && forMs <= savedMsMax)) return this.#reply(id, sentence(400, `"for" must be a duration of up to ${savedMsMax} ms`))
    this.#tell(id, { forMs })
  }

  #tell(id: number, wish: Extent): void {
    if (this.#tellings.size >= tellingsMax) {
      return this.#reply(id, sentence(503, `${tellingsMax} dashboards are already open for this cluster: close one`))
    }
    const telling = new Telling(this.#ctx, this.#witness, { id, name: this.#name, title: this.#options.title, ...wish })
    this.#tellings.set(id, this.#ctx.run(this.#whole(id, telling)))
    this.#witness.watch(true)
    this.#ctx.show({ ready: true, pages: this.#tellings.size })
  }

  *#whole(id: number, telling: Telling): Flow<void> {
    yield* telling.run()
    this.#ended(id)
  }

  #ended(id: number): void {
    this.#tellings.delete(id)
    this.#witness.watch(this.#tellings.size > 0)
    this.#ctx.show({ ready: true, pages: this.#tellings.size })
  }

  // Actions ----------------------------------------------------------------------------------------------

  *#perform({ body, fault }: HttpRequest): Flow<Reply> {
    if (fault === 'too large') return sentence(413, `the request is too large: the limit is ${bodyBytesMax >> 20} MiB`)
    const action = actionIn(body)
    if (typeof action === 'string') return sentence(400, action)
    if (isRaftAction(action)) return sentence(400, `${action.action} needs a simulated cluster: run \`kabuki playground\``)
    if (isFault(action)) return yield* this.#inject(action)
    const { ok, text } = yield* this.#change(action)
    return sentence(ok ? 200 : 422, text)
  }

  *#inject(params: unknown): Flow<Reply> {
    const answer = yield* this.#control('chaos', params)
    return answer.ok ? sentence(200, (answer.value as { readonly done: string }).done) : sentence(409, answer.error.detail)
  }

  *#passOn(method: string, { body, fault }: HttpRequest): Flow<Reply> {
    if (fault === 'too large' || body.length > passedBytesMax)
      return sentence(413, `the request is too large: the limit is ${passedBytesMax >> 10} KiB`)
    const params = body.length === 0 ? {} : jsonIn(body)
    if (params === undefined) return sentence(400, 'the body must be JSON')
    const answer = yield* this.#control(method, params)
    if (!answer.ok) return sentence(409, answer.error.detail)
    return { status: 200, headers: headsOf('application/json'), body: encoder.encode(JSON.stringify(answer.value)) }
  }

  #control(method: string, params: unknown): Flow<Outcome<unknown>> {
    const call: ControlCall = { socket: this.#options.controlSocket, method, params, timeoutMs: controlTimeoutMs }
    return ask(this.#ctx.port(controlPort), controlTimeoutMs, 'request', call)
  }

  *#change(action: ObjectAction): Flow<{ readonly ok: boolean; readonly text: string }> {
    const object = 'key' in action ? yield* this.#witness.named(action.key) : undefined
    if ('key' in action && object === undefined) return { ok: false, text: `${action.key} does not exist` }
    const atUs = this.#witness.clock.nowUs()
    this.#witness.tell([{ what: 'deed', atUs, deed: action.action, text: sentenceOf(action), targets: [], isHarm: false }])
    return yield* changeObjects(this.#api, action, object, this.#ctx.clusterMs)
  }
}

function actionIn(body: Uint8Array): Action | string {
  const value = jsonIn(body)
  return value === undefined ? 'an action must be a JSON object' : readAction(value)
}

function jsonIn(body: Uint8Array): unknown {
  try {
    return JSON.parse(decoder.decode(body))
  } catch {
    return undefined
  }
}
