// Sends the request lines of attempts.txt and versions.txt to one server, each as the user that the line names.

import { type ClientHttp2Session, connect } from 'node:http2'
import { text } from 'node:stream/consumers'
import type { Answer } from './fixture-cluster.js'
import { asked } from './told.js'

const form = /^(?:(\$\w+) = )?(?:('[^']*'|[$\w-]+)(?: as ([^:]*(?::[^: ]+)*))?: )?([A-Z]+ .*)$/

export class Play {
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
  #connected(): ClientHttp2Session {
    if (this.#session !== undefined) return this.#session
    const session = connect(this.#url, { rejectUnauthorized: false })
    session.on('goaway', () => {
      this.#session = undefined
    })
    this.#session = session
    return session
  }

  async ask(line: string, accept?: string): Promise<Answer> {
    const [, kept, who = 'admin', claimed, words = ''] = form.exec(line) ?? []
    if (words === '') throw new Error(`no request: ${line}`)
    const answer = await this.#send(words, { ...this.#shown(who), ...claims(claimed), ...(accept && { accept }) })
    if (kept !== undefined) this.#tokens.set(kept, answer.body.status?.token ?? '')
    return answer
  }

  #shown(who: string): Record<string, string> {
    if (who === 'nobody') return {}
    if (who.startsWith("'")) return { authorization: who.slice(1, -1) }
    return { authorization: `Bearer ${who.startsWith('$') ? this.#tokens.get(who) : `${who}-token`}` }
  }

  async #send(words: string, headers: Record<string, string>): Promise<Answer> {
    const { method, path, contentType = 'application/json', body } = asked(words)
    const head = { ':method': method, ':path': path, 'content-type': contentType, 'user-agent': 'test', ...headers }
    const stream = this.#connected().request(head, { endStream: body === undefined })
    const status = new Promise<number>((resolve, reject) =>
      stream.on('response', given => resolve(Number(given[':status']))).on('error', reject)
    )
    stream.on('response', ({ warning }) => {
      this.warning = warning
    })
    if (body !== undefined) stream.end(body)
    const said = { status: await status, text: await text(stream) }
    return { status: said.status, body: said.text.startsWith('{') ? JSON.parse(said.text) : said.text }
  }
}

/** Parses `alice,devs` (a user and a group), `,devs` (a group only) or `alice;uid=1;scopes=all` (a uid and extra values). */
function claims(claimed: string | undefined): Record<string, string> {
  if (claimed === undefined) return {}
  const [names = '', ...more] = claimed.split(';')
  const [user = '', ...groups] = names.split(',')
  const extra = more.map(one => one.split('=') as [string, string])
  return {
    ...(user === '' ? {} : { 'impersonate-user': user }),
    ...(groups.length === 0 ? {} : { 'impersonate-group': groups.join(', ') }),
    ...Object.fromEntries(extra.map(([key, value]) => [key === 'uid' ? 'impersonate-uid' : `impersonate-extra-${key}`, value]))
  }
}
