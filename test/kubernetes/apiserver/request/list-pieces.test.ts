// Tests that a list that is encoded in chunks has the same bytes as one that is encoded at once, in every format.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { Indentation } from '../../../../lib/kubernetes/apiserver/request/indentation.js'
import { eachOf, type Pieces } from '../../../../lib/kubernetes/apiserver/request/list-pieces.js'
import { type Accepted, insideForm } from '../../../../lib/kubernetes/apiserver/request/negotiation.js'
import { indented, Presentation } from '../../../../lib/kubernetes/apiserver/request/presentation.js'
import { ProtobufForm } from '../../../../lib/kubernetes/apiserver/request/protobuf/protobuf.js'
import { Catalogue } from '../../../../lib/kubernetes/apiserver/resources/catalogue.js'
import { type Entry, EntryFormat } from '../../../../lib/kubernetes/apiserver/storage/watch-cache/entry.js'
import { configMapKind } from '../../../../lib/kubernetes/kinds/index.js'
import type { ApiObject } from '../../../../lib/kubernetes/object/index.js'
import { formatYaml } from '../../../../lib/kubernetes/yaml/index.js'

const protobuf = new ProtobufForm(JSON.parse(readFileSync(new URL('../../../../resources/protobuf.json', import.meta.url), 'utf8')))
const catalogue = new Catalogue([configMapKind])
const [resource] = catalogue.all
if (resource === undefined) throw new Error('no resource')
const format = new EntryFormat(configMapKind)

function entry(n: number, characters: number): Entry {
  const data = { text: 'Straße, "quoted" \\ and\nmore '.repeat(characters / 25), empty: '' }
  const object = { metadata: { name: `a${n}`, labels: {}, finalizers: [] }, data } as unknown as ApiObject
  return format.decode(`/registry/configmaps/default/a${n}`, format.encode(object), n + 1) as Entry
}

const plain: Accepted = { shape: 'object', form: 'json', include: 'Metadata', metaVersion: 'meta.k8s.io/v1' }
const rows: readonly Accepted[] = [
  plain,
  insideForm,
  { ...plain, shape: 'table' },
  { ...plain, shape: 'table', include: 'None' },
  { ...plain, shape: 'partial' },
  { ...plain, form: 'yaml' },
  { ...plain, form: 'yaml', shape: 'table' },
  { ...plain, form: 'protobuf' },
  { ...plain, form: 'protobuf', shape: 'partial' }
]

function written(accepted: Accepted, entries: readonly Entry[]): { readonly bytes: Buffer; readonly pieces: number } {
  const { pieces } = new Presentation(resource as NonNullable<typeof resource>, accepted, protobuf).list(
    entries,
    { resourceVersion: '7' },
    0
  )
  const found = [...eachOf(pieces)]
  return { bytes: Buffer.concat(found.flat()), pieces: found.length }
}

t.test('a list has the same bytes whether it is encoded in chunks or at once', async t => {
  for (const [count, characters, isLarge] of [
    [0, 0, false],
    [1, 50, false],
    [40, 30_000, true],
    [3, 200_000, true]
  ] as const) {
    const entries = Array.from({ length: count }, (_, n) => entry(n, characters))
    for (const accepted of rows) {
      const name = `${count} of ${characters} as ${accepted.shape} in ${accepted.form}`
      const { bytes, pieces } = written(accepted, entries)
      if (isLarge && (accepted.form !== 'json' || accepted.shape !== 'object')) t.ok(pieces > 1, name)
      const { bytes: json } = written({ ...accepted, form: 'json' }, entries)
      const value = JSON.parse(json.toString())
      t.equal(value[accepted.shape === 'table' ? 'rows' : 'items'].length, count)
      const whole = accepted.form === 'yaml' ? formatYaml(value) : accepted.form === 'json' ? JSON.stringify(value) : protobuf.write(value)
      t.ok(bytes.equals(Buffer.from(whole as string)), name)
    }
  }
})

t.test('pretty-printed JSON matches the indentation of JSON.stringify', async t => {
  const values = [{}, [], 1, 'a', { a: [] }, { a: {}, b: [1, [2, {}], { c: null }], 'd:{"': 'x, [\\" {}' }, [[[]]], { ä: '\u0001€' }]
  for (const value of values) {
    const json = Buffer.from(JSON.stringify(value))
    const expected = JSON.stringify(value, undefined, 2)
    t.equal(Buffer.from(new Indentation().of(json)).toString(), expected)
    const byByte = new Indentation()
    t.equal(
      Buffer.concat([...json].map(byte => byByte.of(Uint8Array.of(byte)).slice())).toString(),
      expected,
      'the output is the same when the input arrives one byte at a time'
    )
  }
  const large = Buffer.from(JSON.stringify(Array.from({ length: 100_000 }, (_, n) => ({ n }))))
  const reply = indented({ status: 200, contentType: 'application/json', body: large })
  const pieces = [...eachOf(reply.pieces as Pieces)]
  t.ok(pieces.length > 1)
  t.equal(Buffer.concat(pieces.flat()).toString(), `${JSON.stringify(JSON.parse(large.toString()), undefined, 2)}\n`)
})
