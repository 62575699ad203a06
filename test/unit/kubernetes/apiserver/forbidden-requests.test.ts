// Replays the forbidden requests in forbidden-requests.txt in order, and compares the responses with those recorded
// there. The syntax is:
//
//     ned: GET /path                       sends as a user from users.csv; the default is the administrator
//     ivy as alice,devs: GET /path         impersonates a user and groups
//     $token = POST /path/token {…}        saves the response's token, which `$token: GET /path` then presents
//     'Bearer x': GET /path                sends exactly this Authorization header
//
// `KABUKI_RECORD=1` records kabuki's responses. With the address of a fresh kube-apiserver, as in
// `KABUKI_RECORD=https://127.0.0.1:6443`, it records that server's responses for comparison. That server must load the
// users with `--token-auth-file`. All requests go to that one server, and none makes it contact another.

import { readFileSync, writeFileSync } from 'node:fs'
import t from 'tap'
import { parseTokenFile } from '../../../../bin/settings/token-file.js'
import { TestCluster } from './fixture-cluster.js'
import { TranscriptClient } from './fixture-transcript-client.js'
import { formatResponse, splitTranscript } from './transcript-format.js'

const directory = 'test/unit/kubernetes/apiserver'
const file = `${directory}/forbidden-requests.txt`
const record = process.env.KABUKI_RECORD
const upstream = record?.startsWith('http') ? record : undefined
const rejectionsMin = 100

t.test('forbidden requests get the responses recorded in forbidden-requests.txt', async t => {
  const listedTokens = parseTokenFile(readFileSync(`${directory}/users.csv`, 'utf8'))
  const admissionPlugins = ['OwnerReferencesPermissionEnforcement']
  const settings = { bootstrapTokens: true }
  const cluster =
    upstream === undefined
      ? await TestCluster.start({ listen: true, listedTokens, admissionPlugins, settings })
      : undefined
  const player = new TranscriptClient(upstream ?? `https://127.0.0.1:${cluster?.port}`)
  t.teardown(() => {
    player.close()
    cluster?.close()
  })
  const transcript: string[] = []
  let rejected = 0
  for (const entry of splitTranscript(readFileSync(file, 'utf8'))) {
    const [line = '', ...expected] = entry.split('\n')
    transcript.push(line)
    if (line === '' || line.startsWith('#')) continue
    const response = await player.sendLine(line)
    const lines = formatResponse(response).map(text => `  ${text}`)
    transcript.push(...lines)
    if (response.status >= 400) rejected++
    if (record === undefined) t.strictSame(lines, expected, line)
  }
  if (record !== undefined) writeFileSync(file, `${transcript.join('\n')}\n`)
  t.ok(rejected >= rejectionsMin, `${rejected} requests are rejected`)
})
