// A minimal HTTPS client for a real or a kabuki API server. A client library would hide some differences.

import type { IncomingMessage } from 'node:http'
import https from 'node:https'
import { createInterface } from 'node:readline'

export interface Request {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string
  /** A string is sent unchanged, and any other value as JSON. */
  readonly body?: unknown
  readonly headers?: Readonly<Record<string, string>>
}

export interface ServerResponse {
  readonly status: number
  readonly body: any
  readonly warnings: readonly string[]
}

export interface WatchEvent {
  readonly type: string
  readonly object: any
}

export class Server {
  readonly #url: string
  readonly #options: https.RequestOptions
  readonly #agent = new https.Agent({ keepAlive: true })

  constructor(url: string, options: https.RequestOptions) {
    this.#url = url
    this.#options = options
  }

  static async of(kubeconfig: string): Promise<Server> {
    // This is imported lazily because it takes a second to load.
    const { KubeConfig } = await import('@kubernetes/client-node')
    const config = new KubeConfig()
    config.loadFromFile(kubeconfig)
    const options: https.RequestOptions = {}
    await config.applyToHTTPSOptions(options)
    return new Server(config.getCurrentCluster()?.server ?? '', options)
  }

  async send(request: Request): Promise<ServerResponse> {
    const response = await this.#open(request)
    let text = ''
    for await (const chunk of response.setEncoding('utf8')) text += chunk
    const isJson = response.headers['content-type']?.startsWith('application/json') === true && text !== ''
    const warnings = (response.headersDistinct.warning ?? []).flatMap(line => line.split(/(?:^|, )299 - /).slice(1))
    return { status: response.statusCode ?? 0, body: isJson ? JSON.parse(text) : text, warnings }
  }

  /**
   * Starts a watch, and resolves when the response starts. A rejection is reported as a REFUSED event, and the end of
   * the stream as an END event.
   */
  async watch(path: string, onEvent: (event: WatchEvent) => void): Promise<void> {
    const response = await this.#open({ method: 'GET', path })
    createInterface({ input: response })
      .on('line', line => onEvent(response.statusCode === 200 ? JSON.parse(line) : { type: 'REFUSED', object: line }))
      .on('close', () => onEvent({ type: 'END', object: {} }))
      .on('error', () => undefined) // Watches stay open until their server is stopped, so errors are ignored.
  }

  #open({ method, path, body, headers }: Request): Promise<IncomingMessage> {
    const text = body === undefined || typeof body === 'string' ? body : JSON.stringify(body)
    const content =
      text === undefined ? {} : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text) }
    const all = {
      ...this.#options.headers,
      'user-agent': 'compare',
      accept: 'application/json',
      ...content,
      ...headers
    }
    return new Promise((resolve, reject) => {
      https
        .request(this.#url + path, { ...this.#options, headers: all, agent: this.#agent, method }, resolve)
        .on('error', reject)
        .end(text)
    })
  }
}

/** A value for the real server, followed by one for kabuki. */
export type Pair<T> = readonly [T, T]

export const onBoth = <T, R>([real, ours]: Pair<T>, action: (side: T) => Promise<R>): Promise<Pair<R>> =>
  Promise.all([action(real), action(ours)])
