// The kubelet's HTTPS server. The API server uses it to reach containers, and Prometheus uses it to scrape their
// resource usage.
//
// Each request runs as a flow that authenticates, authorizes, routes and responds. The flow is cancelled if the client
// disconnects.

import type { HttpRequest } from '../../../io/http/index.js'
import type { Flow, FlowHandle } from '../../../runtime/actor/index.js'
import type { KubeletAuth } from './auth.js'
import {
  decodeUrlComponent,
  errorResponse,
  type KubeletResponse,
  type KubeletRoute,
  type KubeletRouteDeps,
  queryOf
} from './route-interface.js'
import { routes } from './routes.js'

const requestsMax = 4_096

export class KubeletServer {
  readonly #deps: KubeletRouteDeps
  readonly #auth: KubeletAuth
  readonly #flows = new Map<number, FlowHandle>()

  constructor(deps: KubeletRouteDeps, auth: KubeletAuth) {
    this.#deps = deps
    this.#auth = auth
  }

  request(request: HttpRequest): void {
    if (this.#flows.size >= requestsMax) return this.#respond(request, errorResponse(429, 'too many requests'))
    const flow = this.#deps.ctx.run(this.#serve(request))
    if (!flow.done) this.#flows.set(request.id, flow)
  }

  handleDisconnect(id: number): void {
    this.#flows.get(id)?.cancel()
    this.#flows.delete(id)
  }

  *#serve(request: HttpRequest): Flow<void> {
    try {
      const response = yield* this.#buildResponse(request)
      if (response !== undefined) this.#respond(request, response)
    } finally {
      this.#flows.delete(request.id)
    }
  }

  *#buildResponse(request: HttpRequest): Flow<KubeletResponse | undefined> {
    const [path = ''] = request.path.split('?', 1)
    const user = yield* this.#auth.authenticate(request)
    if (user === undefined) return errorResponse(401, 'Unauthorized')
    if (request.isOfStranger === true) this.#deps.ctx.tell(this.#deps.http, 'authenticated', { id: request.id })
    const rejection = yield* this.#auth.authorize(user, request.method, path)
    if (rejection !== undefined) return errorResponse(403, rejection)
    const found = routeOf(path)
    if (found === undefined) return errorResponse(404, '404 page not found\n')
    if (!found.route.methods.includes(request.method === 'HEAD' ? 'GET' : request.method))
      return errorResponse(405, '405: Method Not Allowed')
    const response = found.route.serve(this.#deps, { request, rest: found.rest, query: queryOf(request.path) })
    return 'next' in response ? yield* response : response
  }

  #respond(
    { id, method }: HttpRequest,
    { status, type = 'text/plain; charset=utf-8', headers: extraHeaders, body }: KubeletResponse
  ): void {
    const bytes = typeof body === 'string' ? new TextEncoder().encode(body) : body
    const headers = { 'content-type': type, ...extraHeaders }
    this.#deps.ctx.tell(this.#deps.http, 'respond', {
      id,
      status,
      headers,
      body: method === 'HEAD' ? new Uint8Array(0) : bytes
    })
  }
}

/** Returns the route whose name is the longest prefix of the path. */
function routeOf(path: string): { readonly route: KubeletRoute; readonly rest: readonly string[] } | undefined {
  const segments = path.split('/').slice(1).map(decodeUrlComponent)
  if (segments.at(-1) === '') segments.pop()
  for (let length = Math.min(2, segments.length); length > 0; length--) {
    const name = segments.slice(0, length).join('/')
    const route = routes.find(candidate => candidate.name === name)
    if (route !== undefined) return { route, rest: segments.slice(length) }
  }
  return undefined
}
