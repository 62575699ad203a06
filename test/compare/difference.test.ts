// Tests which values the comparison treats as equal, to prove that it can fail.

import t from 'tap'
import { differences, plain, textOf } from './difference.js'
import { Report } from './report.js'

const between = (real: unknown, own: unknown): string[] => differences(plain(real), plain(own)).map(textOf)

t.test('server-generated values compare as equal if both sides have them', async t => {
  const of = (digit: number) => ({ resourceVersion: `${digit}`, at: `2030-01-01T00:00:0${digit}Z`, ip: `10.96.0.${digit}` })
  t.strictSame(between(of(1), of(2)), [])
  t.strictSame(between({ at: of(1).at }, {}), ['at: "TIME" | absent'])
})

t.test('null, empty and absent values differ, and conditions are matched by type', async t => {
  t.strictSame(between({ a: null, b: {}, c: [] }, { c: {} }), ['a: null | absent', 'b: {} | absent', 'c: [] | {}'])
  const conditions = (status: string) => [{ type: 'A' }, { type: 'B', status }]
  t.strictSame(between({ conditions: conditions('x') }, { conditions: conditions('y').reverse() }), ['conditions[B].status: "x" | "y"'])
})

t.test('only listed differences count as known', async t => {
  const unknown = (real: object, own: object) => new Report().unknown('story: step', [real, own]).length
  t.strictSame(
    [unknown({ order: 'a, b' }, { order: 'b, a' }), unknown({ rules: null }, { rules: [] }), unknown({ answer: '201' }, { answer: '422' })],
    [0, 1, 1]
  )
})
