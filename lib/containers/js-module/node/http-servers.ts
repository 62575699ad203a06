// Implements the `http` function of a user's module. It serves on the pod's address, and reports each port that had to
// be bound under another number on the host.

import * as http from 'node:http'
import type * as net from 'node:net'
import { type AddressTable, bind, type TryBind } from '../../../io/network/index.js'
import type { ModuleOwner } from '../index.js'

export type FetchHandler = (request: Request) => Response | Promise<Response>

interface Server {
  readonly http: http.Server
  readonly address: string
  readonly port: number // The port that the module requested.
}

const bodyBytesMax = 16 << 20

export class ModuleServers {
  readonly #addresses: AddressTable
  readonly #onPortMoved: (moved: Parameters<ModuleOwner['modulePortMoved']>[0]) => void
  readonly #servers = new Set<Server>()
  readonly #opening: Promise<unknown>[] = []

  constructor(addresses: AddressTable, moved: (moved: Parameters<ModuleOwner['modulePortMoved']>[0]) => void) {
    this.#addresses = addresses
    this.#onPortMoved = moved
  }

  listen(address: string, port: number, serve: FetchHandler): Promise<{ readonly port: number; close(): void }> {
    const opening = this.#listen(address, port, serve)
    this.#opening.push(opening)
    return opening
  }

  /**
   * Waits for the pending listeners. As with stand-in images, the initial ports are open before the container counts as
   * started.
   */
  async waitUntilListening(): Promise<void> {
    await Promise.allSettled(this.#opening)
  }

  close(): void {
    for (const server of this.#servers) {
      this.#close(server)
      server.http.closeAllConnections()
    }
  }

  async #listen(address: string, port: number, serve: FetchHandler): Promise<{ readonly port: number; close(): void }> {
    const open: TryBind<http.Server> = (at, port) =>
      openHttp(at, port, (request, response) => void handleRequest(request, response, serve))
    const { socket, moved, ...at } = await bind(this.#addresses, { transport: 'TCP', address, port }, open)
    const server = { http: socket, address, port: port === 0 ? at.port : port }
    this.#servers.add(server)
    if (moved) this.#onPortMoved({ from: port, to: at })
    return { port: server.port, close: () => this.#close(server) }
  }

  #close(server: Server): void {
    if (!this.#servers.delete(server)) return
    this.#addresses.note('TCP', server.address, server.port, null)
    server.http.close()
  }
}

function openHttp(
  address: string,
  port: number,
  serve: http.RequestListener
): Promise<{ socket: http.Server; port: number }> {
  return new Promise((resolve, reject) => {
    const server = http.createServer(serve)
    server.once('error', reject)
    server.listen({ host: address, port, exclusive: true }, () => {
      server.off('error', reject)
      resolve({ socket: server, port: (server.address() as net.AddressInfo).port })
    })
  })
}

async function handleRequest(
  request: http.IncomingMessage,
  response: http.ServerResponse,
  serve: FetchHandler
): Promise<void> {
  try {
    const { method = 'GET', url = '/', headers } = request
    const chunks: Buffer[] = []
    let bytes = 0
    for await (const chunk of request) {
      bytes += (chunk as Buffer).length
      if (bytes > bodyBytesMax) throw new Error(`the body is over ${bodyBytesMax} bytes`)
      chunks.push(chunk as Buffer)
    }
    const pairs = Object.entries(headers).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, String(value)] as [string, string]]
    )
    const body = method === 'GET' || method === 'HEAD' ? null : Buffer.concat(chunks)
    const result = await serve(
      new Request(`http://${headers.host ?? 'localhost'}${url}`, { method, headers: pairs, body })
    )
    response.writeHead(result.status, [...result.headers].flat()) // A flat list keeps each Set-Cookie header separate.
    response.end(Buffer.from(await result.arrayBuffer()))
  } catch (error) {
    response.writeHead(500, { 'content-type': 'text/plain' })
    response.end(errorMessage(error))
  }
}

const errorMessage = (error: unknown): string => (error instanceof Error ? error.message : String(error))
