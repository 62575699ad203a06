// Listens on a component's metrics port, and serves each request as a flow of the component's actor.

import { type HttpListenOptions, type HttpRequest, httpPort } from '../../io/http/index.js'
import { metricsPortOf } from '../../kubernetes/topology/index.js'
import { ask, type Flow, type FlowHandle, sleep } from '../../runtime/actor/index.js'
import { formatFamilies, type MetricFamily, prometheusContentType } from '../../runtime/std/index.js'
import type { AnyContext } from './extend-actor.js'

export interface EndpointResponse {
  readonly status: number
  readonly contentType: string
  readonly body: string
}

const listenTimeoutMs = 5_000
const listenRetryMs = { first: 50, max: 5_000 } // The previous incarnation's socket may not be closed yet.
const requestsMax = 256
const bodyBytesMax = 1 << 16

export const textResponse = (status: number, body: string): EndpointResponse => ({
  status,
  contentType: 'text/plain; charset=utf-8',
  body
})
export const jsonResponse = (status: number, value: object): EndpointResponse => ({
  status,
  contentType: 'application/json',
  body: JSON.stringify(value)
})
export const metricsResponse = (families: readonly MetricFamily[]): EndpointResponse => ({
  status: 200,
  contentType: prometheusContentType,
  body: formatFamilies(families)
})
export const notFound = textResponse(404, '404 page not found\n')

/** Splits a request's target into its path, and a function that returns all values of a query parameter. */
export function parseTarget(target: string): { readonly path: string; readonly valuesOf: (name: string) => string[] } {
  const [path = '', query = ''] = target.split('?', 2)
  const pairs = query.split('&').map(pair => pair.split('=', 2))
  return { path, valuesOf: name => pairs.filter(([key]) => key === name).map(([, value = '']) => value) }
}

/** Keeps trying until the port is free. The component works without its endpoint meanwhile. */
export function* listenForScrapes(
  ctx: AnyContext,
  firstPort: number,
  options: Partial<HttpListenOptions> = {}
): Flow<void> {
  const port = metricsPortOf(firstPort, ctx.self)
  const listener = { address: '127.0.0.1', port, bodyBytesMax, facesOutside: true as const, ...options }
  for (let waitMs = listenRetryMs.first; ; waitMs = Math.min(2 * waitMs, listenRetryMs.max)) {
    const listening = yield* ask(ctx.port(httpPort), listenTimeoutMs, 'listen', listener)
    if (listening.ok) return ctx.log('serving metrics', { port })
    ctx.log('cannot serve metrics', { port, code: listening.error.code })
    yield* sleep('monotonic', waitMs)
  }
}

export class Endpoint {
  readonly #ctx: AnyContext
  readonly #buildResponse: (request: HttpRequest) => Flow<EndpointResponse>
  readonly #flows = new Map<number, FlowHandle>()

  constructor(ctx: AnyContext, buildResponse: (request: HttpRequest) => Flow<EndpointResponse>) {
    this.#ctx = ctx
    this.#buildResponse = buildResponse
  }

  handleRequest(request: HttpRequest): void {
    if (this.#flows.size >= requestsMax) return this.#respond(request, textResponse(429, 'too many requests\n'))
    const flow = this.#ctx.run(this.#serve(request))
    if (!flow.done) this.#flows.set(request.id, flow)
  }

  handleDisconnect(id: number): void {
    this.#flows.get(id)?.cancel()
    this.#flows.delete(id)
  }

  *#serve(request: HttpRequest): Flow<void> {
    const response = yield* this.#buildResponse(request)
    this.#flows.delete(request.id)
    this.#respond(request, response)
  }

  #respond({ id, method }: HttpRequest, { status, contentType, body }: EndpointResponse): void {
    const bytes = new TextEncoder().encode(method === 'HEAD' ? '' : body)
    this.#ctx.tell(this.#ctx.port(httpPort), 'respond', {
      id,
      status,
      headers: { 'content-type': contentType },
      body: bytes
    })
  }
}

interface HasEndpoint {
  readonly endpoint: Endpoint | undefined
}

/** The handlers of the http port's messages. No response is streamed, so none can stall. */
export const endpointHandlers = {
  httpRequest: (_ctx: unknown, { endpoint }: HasEndpoint, request: HttpRequest) => endpoint?.handleRequest(request),
  httpClosed: (_ctx: unknown, { endpoint }: HasEndpoint, { id }: { readonly id: number }) =>
    endpoint?.handleDisconnect(id)
}
