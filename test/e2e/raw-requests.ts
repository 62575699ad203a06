// Sends raw API requests that kubectl would not send. They go over TLS, with HTTP/1.1 or HTTP/2 and with any client
// certificate.

import * as http2 from 'node:http2'
import * as https from 'node:https'

export interface TlsCredentials {
  readonly ca: string
  readonly cert?: string
  readonly key?: string
}

export interface RawRequest {
  readonly method?: string
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | Buffer
}

export interface RawResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, unknown>>
  readonly text: string
  /** The parsed body, or undefined if the body is not JSON. */
  readonly json: any
}

export interface Kubeconfig extends TlsCredentials {
  readonly server: URL
}

const timeoutMs = 60_000

export function requestOverHttp1(
  { server, ca, cert, key }: Kubeconfig,
  { method = 'GET', path, headers = {}, body }: RawRequest
): Promise<RawResponse> {
  return new Promise((resolve, reject) => {
    const { hostname, port } = server
    const identity = cert === undefined || key === undefined ? {} : { cert, key }
    // Node sets Content-Length automatically only for some methods. Without the header, the server sees no body in a
    // DELETE.
    const length = body === undefined ? {} : { 'content-length': String(Buffer.byteLength(body)) }
    const allHeaders = { ...headers, ...length }
    const options = {
      hostname,
      port,
      method,
      path,
      headers: allHeaders,
      ca,
      ...identity,
      agent: false as const,
      timeout: timeoutMs
    }
    const request = https.request(options, response => {
      const chunks: Buffer[] = []
      response.on('data', chunk => chunks.push(chunk))
      response.on('end', () => resolve(buildResponse(response.statusCode ?? 0, response.headers, chunks)))
    })
    request.on('timeout', () => request.destroy(new Error(`no answer to ${method} ${path} in ${timeoutMs} ms`)))
    request.on('error', reject)
    request.end(body)
  })
}

export function connectHttp2({ server, ca, cert, key }: Kubeconfig): http2.ClientHttp2Session {
  const identity = cert === undefined || key === undefined ? {} : { cert, key }
  const session = http2.connect(server.href, { ca, ...identity })
  session.on('error', () => undefined) // Each stream reports its own error.
  return session
}

export function requestOverHttp2(
  session: http2.ClientHttp2Session,
  { method = 'GET', path, headers = {}, body }: RawRequest
): Promise<RawResponse> {
  return new Promise((resolve, reject) => {
    const stream = session.request({ ':method': method, ':path': path, ...headers }, { endStream: body === undefined })
    const chunks: Buffer[] = []
    let responseHeaders: http2.IncomingHttpHeaders & http2.IncomingHttpStatusHeader = {}
    stream.on('response', headers => {
      responseHeaders = headers
    })
    stream.on('data', chunk => chunks.push(chunk))
    stream.on('end', () => resolve(buildResponse(Number(responseHeaders[':status'] ?? 0), responseHeaders, chunks)))
    stream.on('error', reject)
    stream.setTimeout(timeoutMs, () => stream.destroy(new Error(`no answer to ${method} ${path} in ${timeoutMs} ms`)))
    if (body !== undefined) stream.end(body)
  })
}

function buildResponse(
  status: number,
  headers: Readonly<Record<string, unknown>>,
  chunks: readonly Buffer[]
): RawResponse {
  const text = Buffer.concat(chunks).toString()
  let json: unknown
  try {
    json = JSON.parse(text)
  } catch {
    json = undefined
  }
  return { status, headers, text, json }
}
