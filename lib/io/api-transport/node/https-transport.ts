// Sends JSON requests to the API over HTTP/1.1 with a client certificate. It reuses connections, and never repeats a
// request.

import type { IncomingMessage } from 'node:http'
import * as https from 'node:https'
import { errorWithCode, escapeForYaml, noResponseCode } from '../../../runtime/std/index.js'

export interface ApiCredentials {
  readonly server: URL
  readonly ca: string
  readonly cert: string
  readonly key: string
}

export interface ApiRequest {
  readonly method: string
  readonly path: string
  readonly body?: unknown
  readonly contentType?: string | undefined
  readonly headers?: Readonly<Record<string, string>>
}

/**
 * Idle connections are dropped after this time. The server closes them after 90 s, and a request sent at that moment
 * would fail.
 */
const idleTimeoutMs = 30_000

export class HttpsTransport {
  readonly #server: URL
  readonly #agent: https.Agent

  constructor({ server, ca, cert, key }: ApiCredentials) {
    this.#server = server
    this.#agent = new https.Agent({ keepAlive: true, timeout: idleTimeoutMs, ca, cert, key })
  }

  /**
   * Resolves when the headers arrive, which must be within `timeoutMs`. The signal also ends the body, which is a
   * stream of text.
   */
  send(request: ApiRequest, timeoutMs: number, signal?: AbortSignal): Promise<IncomingMessage> {
    const { method, path } = request
    const { hostname, port } = this.#server
    const { headers, payload } = encodeRequest(request)
    const outgoing = https.request({ hostname, port, method, path, headers, agent: this.#agent, signal })
    const expire = () =>
      outgoing.destroy(errorWithCode(`${method} ${path}: no response in ${timeoutMs} ms`, noResponseCode))
    const timer = setTimeout(expire, timeoutMs)
    return new Promise<IncomingMessage>((resolve, reject) => {
      outgoing.on('response', response => resolve(response.setEncoding('utf8')))
      outgoing.on('error', reject).end(payload)
    }).finally(() => clearTimeout(timer))
  }

  close(): void {
    this.#agent.destroy()
  }
}

/**
 * Sets Content-Length, because otherwise Node sends the body of a DELETE over HTTP/1.1 as if it were the next request.
 */
export function encodeRequest({ body, contentType = 'application/json', headers = {} }: ApiRequest) {
  if (body === undefined) return { headers, payload: undefined }
  const payload = Buffer.from(escapeForYaml(JSON.stringify(body, bigintAsNumber)))
  return { headers: { ...headers, 'content-type': contentType, 'content-length': payload.length }, payload }
}

/** A long number in YAML becomes a bigint, which JSON.stringify rejects. */
const bigintAsNumber = (_name: string, value: unknown): unknown => (typeof value === 'bigint' ? Number(value) : value)
