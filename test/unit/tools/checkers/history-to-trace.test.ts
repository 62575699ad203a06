// Tests that recorded histories convert to traces that the playground can open, with each violation inside the trace's
// time span.

import { readdirSync, readFileSync } from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { formatTraceLine, TraceReader, type TraceRecord, traceVersion } from '../../../../lib/runtime/trace/index.js'
import { checkHistory, HistoryDecoder, historyRecords } from '../../../../lib/tools/checkers/index.js'

const histories = fileURLToPath(new URL('../../../../../test/unit/tools/checkers/histories/', import.meta.url))

function recordsOf(file: string): TraceRecord[] {
  const decoder = new HistoryDecoder()
  for (const line of readFileSync(path.join(histories, file), 'utf8').split('\n'))
    t.equal(decoder.decodeLine(line), undefined)
  const decoded = decoder.finish()
  if (typeof decoded === 'string') throw new Error(decoded)
  return historyRecords(decoded.history, checkHistory(decoded).violations)
}

t.test('store, register, API and lease histories convert to traces with messages and a verdict', t => {
  const kinds = [
    'store-stale-read-paused',
    'watch-back-in-time',
    'register-new-old-inversion',
    'api-stale-read',
    'lease-expires-early'
  ]
  t.equal(kinds.filter(kind => readdirSync(histories).includes(`${kind}.jsonl`)).length, kinds.length)
  for (const kind of kinds) {
    const records = recordsOf(`${kind}.jsonl`)
    const reader = new TraceReader()
    const head = { what: 'trace', version: traceVersion, source: 'cluster', title: kind, beganMs: 0 } as const
    t.strictSame(
      reader.parseChunk([head, ...records].map(formatTraceLine).join('')),
      records,
      `the trace of ${kind} can be read back`
    )
    const verdicts = records.filter(({ what }) => what === 'verdict')
    const messages = records.filter(record => record.what === 'message')
    t.ok(verdicts.length > 0 && messages.length > 2, kind)
    t.ok(verdicts.every(({ atUs }) => atUs > 0 && atUs <= Math.max(...messages.map(message => message.atUs))))
    t.ok(messages.every(({ from, to, atUs, sentUs }) => from.includes('/') && to.includes('/') && atUs >= sentUs))
  }
  t.end()
})

t.test('a message in the trace shows the client and the result of its operation', t => {
  const [first] = recordsOf('store-stale-read-paused.jsonl').filter(({ what }) => what === 'message')
  t.match(first, { kind: 'ask', from: /^clients\/|^root\//, text: / = / })
  t.end()
})
