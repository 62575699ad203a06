// Replays the invalid requests in refusals.txt in order, for all kinds, and compares the responses with upstream's. The
// syntax is:
//
//     POST /path {a: b}            the body is YAML; `PATCH merge /path …` selects the patch type
//       422 Invalid jobs.batch/a   the status, reason and object, then the message or causes; a success has only its status
//
// `KABUKI_RECORD=http://127.0.0.1:8001` records upstream's responses through a `kubectl proxy` to a fresh
// kube-apiserver. `KABUKI_RECORD=1` records kabuki's, so that you can review the diff.

import { readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { type Answer, TestCluster } from './fixture-cluster.js'
import { type Asked, asked, partsOf, told } from './told.js'

const file = 'test/kubernetes/apiserver/refusals.txt'
const servedMs = 3_000 // Upstream needs a moment to start serving a new CRD.
const record = process.env.KABUKI_RECORD
const upstream = record?.startsWith('http') ? record : undefined
async function ofUpstream({ method, path, body, contentType = 'application/json' }: Asked): Promise<Answer> {
  const answer = await fetch(`${upstream}${path}`, {
    method,
    ...(body === undefined ? {} : { body }),
    headers: { 'content-type': contentType, 'user-agent': 'test' }
  })
  const text = await answer.text()
  if (method === 'POST' && path.endsWith('/customresourcedefinitions') && answer.ok) await sleep(servedMs)
  return { status: answer.status, body: text.startsWith('{') ? JSON.parse(text) : text }
}

t.test('invalid requests get the responses recorded in refusals.txt', { timeout: 300_000 }, async t => {
  const cluster = upstream === undefined ? await TestCluster.start() : undefined
  t.teardown(() => cluster?.close())
  const parts = partsOf(readFileSync(file, 'utf8'))
  const said: string[] = []
  let refused = 0
  for (const part of parts) {
    const [line = '', ...expected] = part.split('\n')
    said.push(line)
    if (line === '' || line.startsWith('#')) continue
    const request = asked(line)
    const answer = await (cluster?.request(request) ?? ofUpstream(request))
    const lines = told(answer).map(text => `  ${text}`)
    said.push(...lines)
    if (answer.status >= 400) refused++
    if (record === undefined) t.strictSame(lines, expected, line)
  }
  if (record !== undefined) writeFileSync(file, `${said.join('\n')}\n`)
  t.ok(refused >= 150, `${refused} requests are rejected`)
})
