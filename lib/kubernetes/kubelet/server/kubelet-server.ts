// The kubelet's HTTPS server. The API server uses it to reach containers, and Prometheus uses it to scrape their
// resource usage.
//
// Each request runs as a flow that authenticates, authorizes, routes and responds. The flow is cancelled if the client
// disconnects.

import type { HttpRequest } from '../../../io/http/index.js'
import type { Flow, Running } from '../../../runtime/actor/index.js'
import type { Access } from './access.js'
import { decoded, type KubeletAnswer, type KubeletSurroundings, queryOf, type Route, refused } from './route.js'
import { routes } from './routes.js'

const requestsMax = 4_096

export class KubeletServer {
  readonly #surroundings: KubeletSurroundings
  readonly #access: Access
  readonly #running = new Map<number, Running>()

  constructor(surroundings: KubeletSurroundings, access: Access) {
    this.#surroundings = surroundings
    this.#access = access
  }

  request(request: HttpRequest): void {
    if (this.#running.size >= requestsMax) return this.#respond(request, refused(429, 'too many requests'))
    const running = this.#surroundings.ctx.run(this.#serve(request))
    if (!running.done) this.#running.set(request.id, running)
  }

  gone(id: number): void {
    this.#running.get(id)?.cancel()
    this.#running.delete(id)
  }

  *#serve(request: HttpRequest): Flow<void> {
    try {
      const answer = yield* this.#answer(request)
      if (answer !== undefined) this.#respond(request, answer)
    } finally {
      this.#running.delete(request.id)
    }
  }

  *#answer(request: HttpRequest): Flow<KubeletAnswer | undefined> {
    const [path = ''] = request.path.split('?', 1)
    const person = yield* this.#access.personOf(request)
    if (person === undefined) return refused(401, 'Unauthorized')
    if (request.isOfStranger === true) this.#surroundings.ctx.tell(this.#surroundings.http, 'authenticated', { id: request.id })
    const refusal = yield* this.#access.refusal(person, request.method, path)
    if (refusal !== undefined) return refused(403, refusal)
    const found = routeOf(path)
    if (found === undefined) return refused(404, '404 page not found\n')
    if (!found.route.methods.includes(request.method === 'HEAD' ? 'GET' : request.method)) return refused(405, '405: Method Not Allowed')
    const answer = found.route.serve(this.#surroundings, { request, rest: found.rest, query: queryOf(request.path) })
    return 'next' in answer ? yield* answer : answer
  }

  #respond({ id, method }: HttpRequest, { status, type = 'text/plain; charset=utf-8', headers: more, body }: KubeletAnswer): void {
    const bytes = typeof body === 'string' ? new TextEncoder().encode(body) : body
    const headers = { 'content-type': type, ...more }
    this.#surroundings.ctx.tell(this.#surroundings.http, 'respond', {
      id,
      status,
      headers,
      body: method === 'HEAD' ? new Uint8Array(0) : bytes
    })
  }
}

/** Returns the route whose name is the longest prefix of the path. */
function routeOf(path: string): { readonly route: Route; readonly rest: readonly string[] } | undefined {
  const parts = path.split('/').slice(1).map(decoded)
  if (parts.at(-1) === '') parts.pop()
  for (let length = Math.min(2, parts.length); length > 0; length--) {
    const name = parts.slice(0, length).join('/')
    const route = routes.find(one => one.name === name)
    if (route !== undefined) return { route, rest: parts.slice(length) }
  }
  return undefined
}
