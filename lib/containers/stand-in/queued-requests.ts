// Holds each HTTP request to a stand-in back until the model of the node's cores has served it.

import type { HttpRequest } from '../../io/http/index.js'
import { ask, type Flow, type FlowHandle, type Ref } from '../../runtime/actor/index.js'
import type { CpuService } from '../cpu/index.js'

interface Server {
  readonly id: string
  readonly shim: Ref<CpuService>
  run(flow: Flow<void>): FlowHandle
  respond(request: HttpRequest): void
  drop(request: HttpRequest): void
}

/** Linux gives up a connection after this time. */
const waitMsMax = 127_000

export class QueuedRequests {
  readonly #server: Server
  readonly #waiting = new Map<number, FlowHandle>()

  constructor(server: Server) {
    this.#server = server
  }

  /** A kubelet's probe has already waited. */
  add(request: HttpRequest): void {
    if (request.headers['user-agent']?.startsWith('kube-probe/')) return this.#server.respond(request)
    this.#waiting.set(request.id, this.#server.run(this.#serve(request)))
  }

  /** The client has gone. If its request is in the queue, it still costs its CPU time. */
  cancel(id: number): void {
    this.#waiting.get(id)?.cancel()
    this.#waiting.delete(id)
  }

  *#serve(request: HttpRequest): Flow<void> {
    const { id, shim } = this.#server
    const served = yield* ask(shim, waitMsMax, 'serveCall', { id })
    this.#waiting.delete(request.id)
    if (served.ok && served.value) this.#server.respond(request)
    else this.#server.drop(request)
  }
}
