// Sends a probe's requests over HTTPS in real time. Each request has its own connection, as with kubectl.

import { once } from 'node:events'
import https from 'node:https'
import { createServer } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSecureContext, type SecureContextOptions } from 'node:tls'
import { contentTypeOf, type PlaneRequest, type PlaneResponse, type WatchListener } from './plane.js'

export class HttpsClient {
  /** The address at which the cluster reaches this process. */
  protected ownAddress = '127.0.0.1'
  #urls: readonly string[] = []
  #options: object = {}

  /** The certificates need not name the addresses of single API servers, so only their issuer is checked. */
  protected connect(urls: readonly string[], credentials: SecureContextOptions): void {
    this.#urls = urls
    this.#options = {
      secureContext: createSecureContext(credentials),
      checkServerIdentity: () => undefined,
      agent: false
    }
  }

  nowS(): number {
    return performance.now() / 1000
  }

  sleep(seconds: number): Promise<void> {
    return sleep(seconds * 1000)
  }

  async startHangingServer(): Promise<object> {
    const server = createServer(socket =>
      socket
        .resume()
        .on('error', () => undefined)
        .unref()
    )
    await once(server.listen(0, this.ownAddress).unref(), 'listening')
    return { url: `https://${this.ownAddress}:${server.address().port}/` }
  }

  send({ method, path, body, server, timeoutS }: PlaneRequest): Promise<PlaneResponse> {
    const signal = AbortSignal.timeout(timeoutS * 1000)
    const text = body === undefined ? '' : JSON.stringify(body)
    const headers = { 'content-type': contentTypeOf(method), 'content-length': Buffer.byteLength(text) }
    return new Promise(resolve => {
      const fail = (): void => resolve({ status: signal.aborted ? 'no response' : 'refused', text: '' })
      const request = https.request(
        this.#urls[server] + path,
        { ...this.#options, method, headers, signal },
        response => {
          const chunks: Buffer[] = []
          response.on('data', chunk => chunks.push(chunk))
          response.on('error', fail)
          response.on('end', () =>
            resolve({ status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString() })
          )
        }
      )
      request.on('error', fail)
      request.end(text)
    })
  }

  watch(server: number, path: string, listener: WatchListener): void {
    let isOpen = false
    const request = https.get(this.#urls[server] + path, this.#options, response => {
      isOpen = true
      if (response.statusCode !== 200) {
        response.destroy()
        listener.onEnd(response.statusCode ?? 0)
        return
      }
      listener.onOpen()
      const lines = createInterface({ input: response })
      lines.on('line', line => listener.onEvent(JSON.parse(line)))
      lines.on('error', () => undefined) // The `close` event below reports it.
      response.on('close', () => listener.onEnd(response.complete ? 'closed' : 'broken'))
    })
    request.on('error', () => {
      if (!isOpen) listener.onEnd('refused')
    })
  }
}
