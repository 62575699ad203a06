// Tests that 64-bit integers survive a JSON round trip at any position, and that all other values behave as with
// `JSON.parse` and `JSON.stringify`.

import * as fc from 'fast-check'
import t from 'tap'
import { readJson, writeJson } from '../../../../lib/kubernetes/object/index.js'

t.test('integers beyond 2^53 survive a JSON round trip', async t => {
  const rows: readonly (readonly [text: string, value: unknown, again?: string])[] = [
    ['9007199254740991', 9007199254740991],
    ['9007199254740993', 9007199254740993n],
    ['-9223372036854775808', -9223372036854775808n],
    ['9223372036854775807', 9223372036854775807n],
    ['9223372036854775808', 2 ** 63, '9223372036854776000'], // Go also falls back to float64 beyond the int64 range.
    ['1234567890.1234567890123', 1234567890.1234567, '1234567890.1234567'],
    ['{"a":"9007199254740993","b":9007199254740993}', { a: '9007199254740993', b: 9007199254740993n }],
    ['{"a":"{\\"b\\":9007199254740993,\\\\\\"}"}', { a: '{"b":9007199254740993,\\"}' }],
    [
      '{"9007199254740993":[9007199254740993,[],{},null,true,-0.5,"é\\n"]}',
      { '9007199254740993': [9007199254740993n, [], {}, null, true, -0.5, 'é\n'] }
    ],
    ['{ "a" : [ 1 ,\n9007199254740993 ] }', { a: [1, 9007199254740993n] }, '{"a":[1,9007199254740993]}'],
    [
      '["\\ud8009007199254740993",9007199254740993]',
      ['\ud8009007199254740993', 9007199254740993n],
      '["\ufffd9007199254740993",9007199254740993]'
    ]
  ]
  for (const [text, value, rewritten = text] of rows) {
    t.strictSame(readJson(text), value, text)
    t.equal(writeJson(value), rewritten)
  }
  t.throws(() => readJson('{"a":9007199254740993,}'))
})

/** Excludes long runs of digits, because JavaScript also writes large floats as integers. */
const hasNoLongNumber = (json: string): boolean => !/\d{16}/.test(json)

t.test('values other than large integers are parsed as by JSON.parse', async t => {
  await fc.assert(
    fc.property(
      fc.json({ maxDepth: 5 }).filter(hasNoLongNumber),
      fc.bigInt(2n ** 53n, 2n ** 63n - 1n),
      (json, large) => {
        t.strictSame(readJson(json), JSON.parse(json))
        const both = `{"a":${json},"b":[${large}]}`
        t.strictSame(readJson(both), { a: JSON.parse(json), b: [large] })
        t.equal(writeJson(readJson(both)), `{"a":${JSON.stringify(JSON.parse(json))},"b":[${large}]}`)
      }
    ),
    { seed: 1, numRuns: 200 }
  )
})
