// Replays the invalid requests in invalid-requests.txt in order, for all kinds, and compares the responses with
// upstream's. The syntax is:
//
//     POST /path {a: b}            the body is YAML; `PATCH merge /path …` selects the patch type
//       422 Invalid jobs.batch/a   the status, reason and object, then the message or causes
//       200                        a success has only its status
//
// `KABUKI_RECORD=http://127.0.0.1:8001` records upstream's responses through a `kubectl proxy` to a fresh
// kube-apiserver. `KABUKI_RECORD=1` records kabuki's, so that you can review the diff.

import { readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { TestCluster, type TestResponse } from './fixture-cluster.js'
import { formatResponse, parseRequestLine, splitTranscript, type TranscriptRequest } from './transcript-format.js'

const file = 'test/unit/kubernetes/apiserver/invalid-requests.txt'
const crdReadyMs = 3_000 // Upstream needs a moment to start serving a new CRD.
const record = process.env.KABUKI_RECORD
const upstream = record?.startsWith('http') ? record : undefined
async function sendToUpstream({
  method,
  path,
  body,
  contentType = 'application/json'
}: TranscriptRequest): Promise<TestResponse> {
  const response = await fetch(`${upstream}${path}`, {
    method,
    ...(body === undefined ? {} : { body }),
    headers: { 'content-type': contentType, 'user-agent': 'test' }
  })
  const text = await response.text()
  if (method === 'POST' && path.endsWith('/customresourcedefinitions') && response.ok) await sleep(crdReadyMs)
  return { status: response.status, body: text.startsWith('{') ? JSON.parse(text) : text }
}

t.test('invalid requests get the responses recorded in invalid-requests.txt', async t => {
  const cluster = upstream === undefined ? await TestCluster.start() : undefined
  t.teardown(() => cluster?.close())
  const entries = splitTranscript(readFileSync(file, 'utf8'))
  const transcript: string[] = []
  let rejected = 0
  for (const entry of entries) {
    const [line = '', ...expected] = entry.split('\n')
    transcript.push(line)
    if (line === '' || line.startsWith('#')) continue
    const request = parseRequestLine(line)
    const response = await (cluster?.request(request) ?? sendToUpstream(request))
    const lines = formatResponse(response).map(text => `  ${text}`)
    transcript.push(...lines)
    if (response.status >= 400) rejected++
    if (record === undefined) t.strictSame(lines, expected, line)
  }
  if (record !== undefined) writeFileSync(file, `${transcript.join('\n')}\n`)
  t.ok(rejected >= 150, `${rejected} requests are rejected`)
})
