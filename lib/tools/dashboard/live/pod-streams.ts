// Gives a browser a container's log and shell. `httpPort` relays both to the API server, with the same requests that
// kubectl makes. No data passes through the dashboard's actor, a slow browser blocks only its own stream, and the
// stream ends when the browser disconnects.
//
// The browser chooses only the container and the log options `lines` and `previous`. The path, the command and the
// credentials are set here.

import { type HttpRelayRequest, type HttpRequest, httpPort } from '../../../io/http/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { type DashboardResponse, responseHeaders, textResponse } from '../access/index.js'
import type { RecorderContext } from './cluster-recorder.js'
import { queryValue } from './query-value.js'

/** The API server's address and the TLS credentials for connecting to it. */
export type ApiEndpoint = Pick<HttpRelayRequest, 'address' | 'port' | 'trust'>

export type PodRoute = 'logs' | 'terminal'

/** The limit applies to each route separately. */
export const podStreamsMax = 16
const tailLinesMax = 10_000
const responseTimeoutMs = 30_000
const namePattern = /^[a-z0-9][a-z0-9.-]{0,252}$/
const shell = ['sh', '-c', 'command -v bash >/dev/null && exec bash; exec sh']
const handshakeFields = ['sec-websocket-key', 'sec-websocket-version', 'sec-websocket-protocol']

export class PodStreams {
  readonly #ctx: Pick<RecorderContext, 'port'>
  readonly #api: ApiEndpoint | undefined
  /** The ids of the requests that are relayed. */
  readonly #open = { logs: new Set<number>(), terminal: new Set<number>() }

  constructor(ctx: Pick<RecorderContext, 'port'>, api: ApiEndpoint | undefined) {
    this.#ctx = ctx
    this.#api = api
  }

  /** Returns an error response if the request cannot be relayed, or undefined if the API server responds to it. */
  *relay(route: PodRoute, query: string, { id, headers }: HttpRequest): Flow<DashboardResponse | undefined> {
    const path = apiPathOf(route, query)
    if (typeof path !== 'string') return path
    if (this.#api === undefined)
      return textResponse(501, 'the dashboard has no certificate for the API server: use kubectl')
    const open = this.#open[route]
    if (open.size >= podStreamsMax) {
      return textResponse(
        429,
        `${podStreamsMax} ${route === 'logs' ? 'logs' : 'terminals'} are already open for this cluster: close one`
      )
    }
    const handshake = handshakeFields.flatMap(name => (headers[name] === undefined ? [] : [[name, headers[name]]]))
    open.add(id)
    const relayed = yield* ask(this.#ctx.port(httpPort), responseTimeoutMs + 1000, 'relay', {
      ...this.#api,
      allowsHost: true,
      isOwn: true,
      id,
      scheme: 'https',
      method: 'GET',
      path,
      headers: { ...Object.fromEntries(handshake), 'user-agent': 'kabuki-page' },
      body: new Uint8Array(0),
      marks: responseHeaders('text/plain; charset=utf-8'),
      timeoutMs: responseTimeoutMs
    })
    if (relayed.ok) return undefined
    open.delete(id)
    return textResponse(
      502,
      `the API server is not responding (${relayed.error.code}): run \`kabuki status\` to see why`
    )
  }

  handleClosed(id: number): void {
    for (const open of Object.values(this.#open)) open.delete(id)
  }
}

function apiPathOf(route: PodRoute, query: string): string | DashboardResponse {
  const [namespace, pod, container] = ['namespace', 'pod', 'container'].map(name => queryValue(query, name))
  if (![namespace, pod, container].every(name => namePattern.test(name ?? '')))
    return textResponse(400, 'namespace, pod and container are required')
  const base = `/api/v1/namespaces/${namespace}/pods/${pod}`
  if (route === 'terminal') {
    const command = shell.map(arg => `command=${encodeURIComponent(arg)}`).join('&')
    return `${base}/exec?container=${container}&stdin=true&stdout=true&tty=true&${command}`
  }
  const lines = Number(queryValue(query, 'lines') || tailLinesMax)
  if (!(Number.isInteger(lines) && lines >= 0 && lines <= tailLinesMax))
    return textResponse(400, `"lines" must be a whole number up to ${tailLinesMax}`)
  const mode = queryValue(query, 'previous') === 'true' ? 'previous' : 'follow'
  return `${base}/log?container=${container}&${mode}=true&timestamps=true&tailLines=${lines}`
}
