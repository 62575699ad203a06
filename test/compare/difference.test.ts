// The comparison must be able to fail: what it takes for the same, and what not.

import t from 'tap'
import { differences, plain, textOf } from './difference.js'
import { Report } from './report.js'

const between = (real: unknown, own: unknown): string[] => differences(plain(real), plain(own)).map(textOf)

t.test('what each server draws for itself is the same, if both have it', async t => {
  const of = (digit: number) => ({ resourceVersion: `${digit}`, at: `2030-01-01T00:00:0${digit}Z`, ip: `10.96.0.${digit}` })
  t.strictSame(between(of(1), of(2)), [])
  t.strictSame(between({ at: of(1).at }, {}), ['at: "TIME" | absent'])
})

t.test('null, empty and absent differ; conditions are told apart by their types', async t => {
  t.strictSame(between({ a: null, b: {}, c: [] }, { c: {} }), ['a: null | absent', 'b: {} | absent', 'c: [] | {}'])
  const conditions = (status: string) => [{ type: 'A' }, { type: 'B', status }]
  t.strictSame(between({ conditions: conditions('x') }, { conditions: conditions('y').reverse() }), ['conditions[B].status: "x" | "y"'])
})

t.test('only what stands in the list is known', async t => {
  const unknown = (real: object, own: object) => new Report().unknown('story: step', [real, own]).length
  t.strictSame(
    [unknown({ order: 'a, b' }, { order: 'b, a' }), unknown({ rules: null }, { rules: [] }), unknown({ answer: '201' }, { answer: '422' })],
    [0, 1, 1]
  )
})
