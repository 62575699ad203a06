// Attempts: what people, programs and machines try that they may not, and what they are told, as the text attempts.txt has it. Played in their order.
//
//     ned: GET /path                       who asks: a user of users.csv below; without a name the administrator
//     ivy as alice,devs: GET /path         and whom he claims to be, with which groups
//     $token = POST /path/token {…}        keeps the token of the answer; `$token: GET /path` shows it
//     'Bearer x': GET /path                shows exactly this
//
// `KABUKI_RECORD=1` writes what kabuki says. With the address of a new kube-apiserver, as in `KABUKI_RECORD=https://127.0.0.1:6443`, it writes what that
// says, which knows the users by `--token-auth-file`: read the difference. Every request goes to the one server, and none of them leads it elsewhere.

import { readFileSync, writeFileSync } from 'node:fs'
import { type ClientHttp2Session, connect } from 'node:http2'
import { text } from 'node:stream/consumers'
import t from 'tap'
import { parseTokenFile } from '../../../lib/kubernetes/apiserver/index.js'
import { type Answer, TestCluster } from './fixture-cluster.js'
import { asked, partsOf, told } from './told.js'

const directory = 'test/kubernetes/apiserver'
const file = `${directory}/attempts.txt`
const record = process.env.KABUKI_RECORD
const upstream = record?.startsWith('http') ? record : undefined
const attemptsMin = 100

const form = /^(?:(\$\w+) = )?(?:('[^']*'|[$\w-]+)(?: as ([^:]*(?::[^: ]+)*))?: )?([A-Z]+ .*)$/

class Play {
  readonly #url: string
  readonly #tokens = new Map<string, string>()
  #session: ClientHttp2Session | undefined

  constructor(url: string) {
    this.#url = url
  }

  close(): void {
    this.#session?.destroy()
  }

  /** Upstream lets those go who show a bad token. */
  #connected(): ClientHttp2Session {
    if (this.#session !== undefined) return this.#session
    const session = connect(this.#url, { rejectUnauthorized: false })
    session.on('goaway', () => {
      this.#session = undefined
    })
    this.#session = session
    return session
  }

  async ask(line: string): Promise<Answer> {
    const [, kept, who = 'admin', claimed, words = ''] = form.exec(line) ?? []
    if (words === '') throw new Error(`no request: ${line}`)
    const answer = await this.#send(words, { ...this.#shown(who), ...claims(claimed) })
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
    if (body !== undefined) stream.end(body)
    const said = { status: await status, text: await text(stream) }
    return { status: said.status, body: said.text.startsWith('{') ? JSON.parse(said.text) : said.text }
  }
}

/** `alice,devs`; `,devs`: a group, and no user; `alice;uid=1;scopes=all`. */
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

t.test('what one may not do', { timeout: 120_000 }, async t => {
  const users = parseTokenFile(readFileSync(`${directory}/users.csv`, 'utf8'))
  const listedTokens = users.ok ? users.tokens : []
  const admissionPlugins = ['OwnerReferencesPermissionEnforcement']
  const settings = { bootstrapTokens: true }
  const cluster = upstream === undefined ? await TestCluster.start({ listen: true, listedTokens, admissionPlugins, settings }) : undefined
  const play = new Play(upstream ?? `https://127.0.0.1:${cluster?.port}`)
  t.teardown(() => {
    play.close()
    cluster?.close()
  })
  const said: string[] = []
  let refused = 0
  for (const part of partsOf(readFileSync(file, 'utf8'))) {
    const [line = '', ...expected] = part.split('\n')
    said.push(line)
    if (line === '' || line.startsWith('#')) continue
    const answer = await play.ask(line)
    const lines = told(answer).map(text => `  ${text}`)
    said.push(...lines)
    if (answer.status >= 400) refused++
    if (record === undefined) t.strictSame(lines, expected, line)
  }
  if (record !== undefined) writeFileSync(file, `${said.join('\n')}\n`)
  t.ok(refused >= attemptsMin, `${refused} are refused`)
})
