// Sends the request lines of forbidden-requests.txt and versions.txt to one server, each as the user that the line
// names.

import { type ClientHttp2Session, connect } from 'node:http2'
import { text } from 'node:stream/consumers'
import type { TestResponse } from './fixture-cluster.js'
import { parseRequestLine } from './transcript-format.js'

const linePattern = /^(?:(\$\w+) = )?(?:('[^']*'|[$\w-]+)(?: as ([^:]*(?::[^: ]+)*))?: )?([A-Z]+ .*)$/

export class TranscriptClient {
  /** The Warning header of the last response. */
  warning: string | undefined
  readonly #url: string
  readonly #tokens = new Map<string, string>()
  #session: ClientHttp2Session | undefined

  constructor(url: string) {
    this.#url = url
  }

  close(): void {
    this.#session?.destroy()
  }

  /** Reconnects if necessary, because upstream closes the connection of a client that presents an invalid token. */
  #connect(): ClientHttp2Session {
    if (this.#session !== undefined) return this.#session
    const session = connect(this.#url, { rejectUnauthorized: false })
    session.on('goaway', () => {
      this.#session = undefined
    })
    this.#session = session
    return session
  }

  async sendLine(line: string, accept?: string): Promise<TestResponse> {
    const [, tokenVariable, credential = 'admin', impersonated, requestLine = ''] = linePattern.exec(line) ?? []
    if (requestLine === '') throw new Error(`no request: ${line}`)
    const response = await this.#send(requestLine, {
      ...this.#authorizationFor(credential),
      ...impersonationHeaders(impersonated),
      ...(accept && { accept })
    })
    if (tokenVariable !== undefined) this.#tokens.set(tokenVariable, response.body.status?.token ?? '')
    return response
  }

  #authorizationFor(credential: string): Record<string, string> {
    if (credential === 'nobody') return {}
    if (credential.startsWith("'")) return { authorization: credential.slice(1, -1) }
    return {
      authorization: `Bearer ${credential.startsWith('$') ? this.#tokens.get(credential) : `${credential}-token`}`
    }
  }

  async #send(requestLine: string, headers: Record<string, string>): Promise<TestResponse> {
    const { method, path, contentType = 'application/json', body } = parseRequestLine(requestLine)
    const head = { ':method': method, ':path': path, 'content-type': contentType, 'user-agent': 'test', ...headers }
    const stream = this.#connect().request(head, { endStream: body === undefined })
    const status = new Promise<number>((resolve, reject) =>
      stream.on('response', responseHeaders => resolve(Number(responseHeaders[':status']))).on('error', reject)
    )
    stream.on('response', ({ warning }) => {
      this.warning = warning
    })
    if (body !== undefined) stream.end(body)
    const received = { status: await status, text: await text(stream) }
    return { status: received.status, body: received.text.startsWith('{') ? JSON.parse(received.text) : received.text }
  }
}

/**
 * Parses `alice,devs` (a user and a group), `,devs` (a group only) or `alice;uid=1;scopes=all` (a uid and extra
 * values).
 */
function impersonationHeaders(impersonated: string | undefined): Record<string, string> {
  if (impersonated === undefined) return {}
  const [names = '', ...pairs] = impersonated.split(';')
  const [user = '', ...groups] = names.split(',')
  const extra = pairs.map(pair => pair.split('=') as [string, string])
  return {
    ...(user === '' ? {} : { 'impersonate-user': user }),
    ...(groups.length === 0 ? {} : { 'impersonate-group': groups.join(', ') }),
    ...Object.fromEntries(
      extra.map(([key, value]) => [key === 'uid' ? 'impersonate-uid' : `impersonate-extra-${key}`, value])
    )
  }
}
