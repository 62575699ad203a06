// Server: an API server as the comparison speaks to it, real or kabuki: plain HTTPS, and nothing that a client library would smooth over.

import type { IncomingMessage } from 'node:http'
import https from 'node:https'
import { createInterface } from 'node:readline'

export interface Request {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string
  /** A text is sent as it is, anything else as JSON. */
  readonly body?: unknown
  readonly headers?: Readonly<Record<string, string>>
}

export interface Answer {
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
    const { KubeConfig } = await import('@kubernetes/client-node') // It takes a second to load.
    const config = new KubeConfig()
    config.loadFromFile(kubeconfig)
    const options: https.RequestOptions = {}
    await config.applyToHTTPSOptions(options)
    return new Server(config.getCurrentCluster()?.server ?? '', options)
  }

  async send(request: Request): Promise<Answer> {
    const response = await this.#open(request)
    let text = ''
    for await (const piece of response.setEncoding('utf8')) text += piece
    const isJson = response.headers['content-type']?.startsWith('application/json') === true && text !== ''
    const warnings = (response.headersDistinct.warning ?? []).flatMap(line => line.split(/(?:^|, )299 - /).slice(1))
    return { status: response.statusCode ?? 0, body: isJson ? JSON.parse(text) : text, warnings }
  }

  /** Resolves once the server has begun to answer. A refusal is told as one event, the end as another. */
  async watch(path: string, told: (event: WatchEvent) => void): Promise<void> {
    const response = await this.#open({ method: 'GET', path })
    createInterface({ input: response })
      .on('line', line => told(response.statusCode === 200 ? JSON.parse(line) : { type: 'REFUSED', object: line }))
      .on('close', () => told({ type: 'END', object: {} }))
      .on('error', () => undefined) // Watches are left open until their server ends.
  }

  #open({ method, path, body, headers }: Request): Promise<IncomingMessage> {
    const text = body === undefined || typeof body === 'string' ? body : JSON.stringify(body)
    const content = text === undefined ? {} : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text) }
    const all = { ...this.#options.headers, 'user-agent': 'compare', accept: 'application/json', ...content, ...headers }
    return new Promise((resolve, reject) => {
      https
        .request(this.#url + path, { ...this.#options, headers: all, agent: this.#agent, method }, resolve)
        .on('error', reject)
        .end(text)
    })
  }
}

/** The real one first. */
export type Pair<T> = readonly [T, T]

export const onBoth = <T, R>([real, own]: Pair<T>, act: (one: T) => Promise<R>): Promise<Pair<R>> => Promise.all([act(real), act(own)])
