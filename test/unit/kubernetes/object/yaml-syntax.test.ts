// Tests that YAML is parsed like go-yaml. Every expected value and error comes from running sigs.k8s.io/yaml 1.6 on the
// same text.

import t from 'tap'
import { formatYaml, readDocuments, readYaml } from '../../../../lib/kubernetes/yaml/index.js'

const validCases: readonly [text: string, value: unknown][] = [
  ["a:\n  b: \"one\n  two\"\n  c: 'it''s\n\nso'", { a: { b: 'one two', c: "it's\nso" } }],
  ['a: "b"#comment\nc: [d]#comment', { a: 'b', c: ['d'] }],
  ['a:\n  b: [\nc,\n\td,\n]\n  e: {\nf: g\n}', { a: { b: ['c', 'd'], e: { f: 'g' } } }],
  ['a:\tb\t# comment', { a: 'b' }],
  ['a:\n- b\n-\n- - c\n  - d: e\n    f:\ng: h#i', { a: ['b', null, ['c', { d: 'e', f: null }]], g: 'h#i' }],
  ['a: one\n  two\n\n  three\nb: http://c:80', { a: 'one two\nthree', b: 'http://c:80' }],
  ['? a\n: b\n? c', { a: 'b', c: null }],
  ['[a: b, {c, "d":e}, f:g]', [{ a: 'b' }, { c: null, d: 'e' }, 'f:g']],
  ['a: "\\x41\\u00e9\\U0001F600\\t\\0\\\n  b"', { a: 'Aé😀\t\0b' }],
  [
    'a: |\n\n  b\n   c\n\nd: |-\n  e\nf: |+\n  g\n\nh: |1 # comment\n  i',
    { a: '\nb\n c\n', d: 'e', f: 'g\n\n', h: ' i' }
  ],
  ['a: >\n  b\n  c\n\n  d\n    e\n  f\n', { a: 'b c\nd\n  e\nf\n' }],
  ['a: &x {b: 1}\nc:\n  <<: *x\n  d: &x 2\ne: *x', { a: { b: 1 }, c: { b: 1, d: 2 }, e: 2 }],
  ['%YAML 1.1\n%TAG !e! tag:yaml.org,2002:\n--- [!!str 1, !e!int "2", !other 3, !!str ]', ['1', 2, '3', '']],
  ['a: 1\n---\n[', { a: 1 }]
]

const invalidCases: readonly [text: string, why: string][] = [
  ['a: b: c', 'line 1: mapping values are not allowed in this context'],
  ['a: 1\nb\nc: 2', "line 2: could not find expected ':'"],
  ['a:\n  b: "1"\n c: 2', 'line 3: did not find expected key'],
  ['a:\n\tb: 1', 'line 2: found character that cannot start any token'],
  ['a: - b', 'line 1: block sequence entries are not allowed in this context'],
  ['a: [b, c', "line 1: did not find expected ',' or ']'"],
  ['a: [b,,]', 'line 1: did not find expected node content'],
  ['a: "b\n', 'line 2: found unexpected end of stream'],
  ['a: "\\q"', 'line 1: found unknown escape character'],
  ['a: *b', "unknown anchor 'b' referenced"],
  ['a: &b [*b]', "anchor 'b' value contains itself"]
]

t.test('valid YAML is parsed to the same values as in go-yaml', async t => {
  for (const [text, value] of validCases) t.strictSame(readYaml(text).value, value, JSON.stringify(text))
})

t.test("invalid YAML is rejected with go-yaml's message", async t => {
  for (const [text, message] of invalidCases)
    t.throws(() => readYaml(text), new Error(`yaml: ${message}`), JSON.stringify(text))
  t.throws(
    () => readDocuments('  a: "1"\nb: 2'),
    /line 2: did not find expected <document start>/,
    'trailing content in a file is an error and is not ignored'
  )
})

t.test('strings with leading white space survive a YAML round trip', async t => {
  const texts = ['\ta\nb\n', ' \n', '\n\ta\n', ' a\n b']
  t.strictSame(readYaml(formatYaml({ texts })).value, { texts })
})
