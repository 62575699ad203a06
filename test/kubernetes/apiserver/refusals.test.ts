// Refusals: bad requests over all kinds and what upstream answers them, as the text refusals.txt has them. They are played in their order.
//
//     POST /path {a: b}            the body is YAML; `PATCH merge /path …` names the kind of patch
//       422 Invalid jobs.batch/a   status, reason and what it is about, then the message or its causes; of what succeeds only the status
//
// `KABUKI_RECORD=http://127.0.0.1:8001` writes what upstream says, where `kubectl proxy` of a new kube-apiserver listens; `KABUKI_RECORD=1`
// what kabuki says: read the difference.

import { readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { type Answer, TestCluster } from './fixture-cluster.js'
import { type Asked, asked, partsOf, told } from './told.js'

const file = 'test/kubernetes/apiserver/refusals.txt'
const servedMs = 3_000 // Upstream serves the objects of a definition a moment after it was made.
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

t.test('what bad requests get', { timeout: 300_000 }, async t => {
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
  t.ok(refused >= 150, `${refused} are refused`)
})
