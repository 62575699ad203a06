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
import t from 'tap'
import { parseTokenFile } from '../../../lib/kubernetes/apiserver/index.js'
import { TestCluster } from './fixture-cluster.js'
import { Play } from './fixture-play.js'
import { partsOf, told } from './told.js'

const directory = 'test/kubernetes/apiserver'
const file = `${directory}/attempts.txt`
const record = process.env.KABUKI_RECORD
const upstream = record?.startsWith('http') ? record : undefined
const attemptsMin = 100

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
