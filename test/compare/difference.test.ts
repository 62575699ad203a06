// Tests which values the comparison treats as equal, to prove that it can fail.

import t from 'tap'
import { differences, formatDifference, normalize } from './difference.js'
import { Report } from './report.js'

const diff = (real: unknown, ours: unknown): string[] =>
  differences(normalize(real), normalize(ours)).map(formatDifference)

t.test('server-generated values compare as equal if both sides have them', async t => {
  const sample = (digit: number) => ({
    resourceVersion: `${digit}`,
    at: `2030-01-01T00:00:0${digit}Z`,
    ip: `10.96.0.${digit}`
  })
  t.strictSame(diff(sample(1), sample(2)), [])
  t.strictSame(diff({ at: sample(1).at }, {}), ['at: "TIME" | absent'])
})

t.test('null, empty and absent values differ, and conditions are matched by type', async t => {
  t.strictSame(diff({ a: null, b: {}, c: [] }, { c: {} }), ['a: null | absent', 'b: {} | absent', 'c: [] | {}'])
  const conditions = (status: string) => [{ type: 'A' }, { type: 'B', status }]
  t.strictSame(diff({ conditions: conditions('x') }, { conditions: conditions('y').reverse() }), [
    'conditions[B].status: "x" | "y"'
  ])
})

t.test('a difference from real Kubernetes is reported unless it is listed as known', async t => {
  const unknown = (real: object, ours: object) => new Report().unknown('story: step', [real, ours]).length
  t.strictSame(
    [
      unknown({ order: 'a, b' }, { order: 'b, a' }),
      unknown({ rules: null }, { rules: [] }),
      unknown({ answer: '201' }, { answer: '422' })
    ],
    [0, 1, 1]
  )
})

t.test('a difference fails a gate, but a report fails only if a scenario cannot continue', async t => {
  const log = t.capture(console, 'log', () => {})
  const report = new Report()
  report.compare('story: first', [{ answer: '201' }, { answer: '201' }])
  report.compare('story: second', [{ answer: '201' }, { answer: '422' }])
  t.notOk(report.finish(false))
  t.ok(report.finishWithShare('steps'))
  t.strictSame(log.args().at(-1), ['1 of 2 steps (50%) match upstream'])
  report.fail('story', 'no pod was created')
  t.notOk(report.finishWithShare('steps'))
})
