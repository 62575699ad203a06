// Tests JSON bodies that are sent as YAML. The expected values are the responses of kube-apiserver 1.34.3.

import * as fc from 'fast-check'
import t from 'tap'
import { responseHeadersOf } from '../../../../../lib/kubernetes/apiserver/request/response-headers.js'
import { parseYaml } from '../../../../../lib/kubernetes/apiserver/request/yaml.js'
import { readDocuments, readYaml } from '../../../../../lib/kubernetes/yaml/index.js'
import { escapeForYaml } from '../../../../../lib/runtime/std/index.js'

t.test('the YAML parser rejects the same JSON documents as go-yaml', async t => {
  const table = [
    ['{\n"k":"\x7f"}', 'control characters are not allowed'],
    ['{"k":"\x9f"}', 'control characters are not allowed'],
    ['{"k":"\ufffe"}', 'control characters are not allowed'],
    ['{"k":"\\/"}', 'found unknown escape character'],
    ['{\n\n"k":"\\/"}', 'line 3: found unknown escape character'],
    ['{"k":"\\ud83d\\ude00"}', 'found invalid Unicode character escape code'],
    ['{"k":"\\uDC00"}', 'found invalid Unicode character escape code'],
    ['{"k":"a\u2028--- b"}', 'line 2: found unexpected document indicator'],
    ['{"a\u2028b":1}', "line 1: did not find expected ',' or '}'"],
    ['{"k"\n:1}', "line 1: did not find expected ',' or '}'"],
    [`{"${'k'.repeat(1023)}":1}`, "did not find expected ',' or '}'"],
    [`{"k"${' '.repeat(1030)}:1}`, "did not find expected ',' or '}'"],
    ['\t{}', 'found character that cannot start any token'],
    ['{}\n\t', 'line 2: found character that cannot start any token']
  ]
  for (const [text, expectedError] of table)
    t.throws(() => parseYaml(text), { message: `yaml: ${expectedError}` }, expectedError)
})

t.test('values are parsed as go-yaml parses them', async t => {
  const table = [
    ['{"k":"a \x85 b"}', 'a b'],
    ['{"k":"a \u2028 b"}', 'a\u2028b'],
    ['{"k":"a\u2028\x85\u2029b"}', 'a\u2028\n\u2029b'],
    ['{"k":"\\\\/\ufeff\\u007f"}', '\\/\ufeff\x7f'],
    ['{"k":1e999}', '1e999'],
    ['{\n\t"k"\t:\t"v"}\t', 'v'],
    ['k: >\n  x\u2028  y\n\n  z\u2029', 'x\u2028y\nz\u2029']
  ]
  for (const [text, k] of table) t.strictSame(parseYaml(text).value, { k })
  for (const key of ['k'.repeat(1022), '😀'.repeat(1000)]) t.strictSame(parseYaml(`{"${key}":1}`).value, { [key]: 1 })
})

t.test('the JSON fast path agrees with the YAML parser', async t => {
  const pieces = [...'a :#\x7f\x85\u2028\ufeff😀', '\\/', '\\\\', '\\"', '\\ud83d', '\\u0041'.repeat(171)]
  const text = fc.array(fc.constantFrom(...pieces), { maxLength: 2 }).map(parts => `"${parts.join('')}"`)
  const blank = fc.constantFrom('', '', ' ', '\t', '\n', '\r\n\t')
  const value = fc.oneof(text, fc.constantFrom('1.0', '1E3', '[-1e999]', '9223372036854775807', 'null'))
  const outcomeOf = (read: () => object): string => {
    try {
      return JSON.stringify(Object.values(read()).flatMap(part => Object.entries(part ?? {}).map(String)))
    } catch {
      return 'rejected'
    }
  }
  const samples = await fc.sample(fc.tuple(blank, text, blank, blank, value, blank), { seed: 1, numRuns: 2000 })
  const bodies = samples.map(([a, key, b, c, item, d]) => `{${a}${key}${b}:${c}${item}}${d}`)
  t.strictSame(
    bodies.filter(body => outcomeOf(() => parseYaml(body)) !== outcomeOf(() => readYaml(body, 'body'))),
    []
  )
})

t.test('special characters are preserved in JSON files and in apply requests from internal clients', async t => {
  t.strictSame(readDocuments('{"k":"\\/\\ud83d\\ude00 \u2028"}'), [{ k: '/😀 \u2028' }])
  const object = { k: '\x7f \x85 \u2028 \uffff' }
  t.strictSame(parseYaml(escapeForYaml(JSON.stringify(object))).value, object)
})

t.test('each duplicate key gets a warning', async t => {
  const { duplicates } = parseYaml('{"a":1,"a":2,\n"a":3}')
  const { warning } = responseHeadersOf({ contentType: 'application/json' }, [duplicates])
  t.equal(warning, [1, 2].map(line => `299 - "line ${line}: key \\"a\\" already set in map"`).join(', '))
})
