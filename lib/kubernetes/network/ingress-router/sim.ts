// Implements the Ingress router's port on a simulated network. It performs no TLS handshake, and accepts no password.

import {
  type FetchResponse,
  isFailure,
  type Listener,
  type SimulatedConnection,
  type SimulatedNetwork,
  type SimulatedResponse
} from '../../../io/sockets/index.js'
import { type AnyActor, definePort, type Flow, reject } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import { BackendChooser } from './backend-chooser.js'
import { type RouterProtocol, type RouteTable, routerPorts } from './protocol.js'
import type { DirectResponse } from './route-options.js'

const encoder = new TextEncoder()

export function createSimulatedRouterPort(network: SimulatedNetwork, isAlive: () => boolean): AnyActor {
  const router = new SimulatedRouter(network, isAlive)
  return definePort<RouterProtocol>({
    name: 'router',
    on: {
      route(_ctx, _state, table) {
        router.setTable(table)
        return { moved: [] }
      }
    },
    stopping: () => router.close()
  })
}

class SimulatedRouter {
  readonly #network: SimulatedNetwork
  readonly #isAlive: () => boolean
  readonly #chooser = new BackendChooser({
    verifyPassword: () => false,
    affinityKeyOf: ({ address, port }) => joinHostPort(address, port)
  })
  #table: RouteTable = { address: '', hosts: [], certificates: [] }
  #listeners: Listener[] = []

  constructor(network: SimulatedNetwork, isAlive: () => boolean) {
    this.#network = network
    this.#isAlive = isAlive
  }

  setTable(table: RouteTable): void {
    this.close()
    this.#table = table
    if (table.hosts.length === 0) return
    const ports = table.certificates.length > 0 ? [routerPorts.http, routerPorts.https] : [routerPorts.http]
    this.#listeners = ports.map(port => ({ transport: 'TCP', address: table.address, port }))
    for (const listener of this.#listeners)
      this.#network.bind(listener, { isOpen: this.#isAlive, accept: connection => this.#handleRequest(connection) })
  }

  close(): void {
    for (const listener of this.#listeners.splice(0)) this.#network.unbind(listener)
  }

  *#handleRequest(connection: SimulatedConnection): Flow<SimulatedResponse> {
    const { payload, client, listener } = connection
    if (payload.kind === 'dial') return undefined
    if (payload.kind === 'bytes') return reject('ECONNRESET', 'read ECONNRESET')
    const { method, path: url, headers } = payload.request
    const isSecure = listener.port === routerPorts.https
    const choice = this.#chooser.choose(this.#table.hosts, { method, url, headers, client: client.address, isSecure })
    if (!('to' in choice)) return responseOf(choice)
    const request = { ...payload.request, path: choice.backendUrl }
    // The router is on no machine, so the faults between the client and the backend apply.
    const response = yield* this.#network.send(
      connection.forwardTo(choice.to, connection.origin, listener.address, { kind: 'fetch', request })
    )
    if (!isFailure(response) || response.code === 'ETIMEDOUT') return response
    return responseOf({ status: 502, text: `${response.detail}\n` })
  }
}

const responseOf = ({ status, headers = {}, text = '' }: DirectResponse): FetchResponse => ({
  status,
  headers,
  body: encoder.encode(text)
})
