// Counts an actor's requests to the API servers by their result, for client-go's `rest_client_requests_total`.

import type { ApiRequest, ApiResponse } from '../../kubernetes/client/index.js'
import { type ActorMeter, type MeteredMessage, machineOf } from '../../runtime/actor/index.js'
import { CounterVector, counterFamily, type MetricFamily, type MetricSample } from '../../runtime/std/index.js'

export const apiRequestFamily = (samples: readonly MetricSample[]): MetricFamily =>
  counterFamily('rest_client_requests_total', 'Requests to the API servers, by their result.', samples)

export class ApiRequestMeter implements ActorMeter {
  /** The requests that wait for a response, by ID. The actor cancels a request that times out, so none stays here. */
  readonly #open = new Map<number, { readonly host: string; readonly method: string }>()
  readonly #counts = new CounterVector()

  sent({ kind, type, id, to, body }: MeteredMessage): void {
    const isRequest = kind === 'ask' && type === 'request'
    if (isRequest) this.#open.set(id, { host: machineOf(to), method: (body as ApiRequest).method })
    else if (kind === 'cancel') this.#end(id, '<error>')
  }

  arrived({ kind, id, from, body }: MeteredMessage): void {
    if (kind === 'answer' && this.#open.has(id)) this.#end(id, String((body as ApiResponse).status))
    else if (kind === 'failure') this.#end(id, '<error>')
    else if (kind === 'lost' && from.endsWith('/apiserver')) this.#endAllTo(machineOf(from))
  }

  samples(): MetricSample[] {
    return this.#counts.samples()
  }

  #endAllTo(lostHost: string): void {
    for (const [id, { host }] of this.#open) if (host === lostHost) this.#end(id, '<error>')
  }

  #end(id: number, code: string): void {
    const request = this.#open.get(id)
    if (request === undefined) return
    this.#open.delete(id)
    this.#counts.add({ code, ...request })
  }
}
