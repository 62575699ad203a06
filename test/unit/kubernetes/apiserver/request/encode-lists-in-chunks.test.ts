// Tests that a list that is encoded in chunks has the same bytes as one that is encoded at once, in every format.

import { readFileSync } from 'node:fs'
import t from 'tap'
import {
  internalClientFormat,
  type NegotiatedFormat
} from '../../../../../lib/kubernetes/apiserver/request/content-negotiation.js'
import { JsonIndenter } from '../../../../../lib/kubernetes/apiserver/request/json-indenter.js'
import { type BodyChunks, iterateChunks } from '../../../../../lib/kubernetes/apiserver/request/list-chunks.js'
import { ProtobufCodec } from '../../../../../lib/kubernetes/apiserver/request/protobuf/codec.js'
import { prettyPrintReply, ResponseSerializer } from '../../../../../lib/kubernetes/apiserver/request/serializer.js'
import { Catalogue } from '../../../../../lib/kubernetes/apiserver/resources/catalogue.js'
import { type CacheEntry, EntryFormat } from '../../../../../lib/kubernetes/apiserver/storage/watch-cache/entry.js'
import { configMapKind } from '../../../../../lib/kubernetes/kinds/index.js'
import type { ApiObject } from '../../../../../lib/kubernetes/object/index.js'
import { formatYaml } from '../../../../../lib/kubernetes/yaml/index.js'

const protobuf = new ProtobufCodec(
  JSON.parse(readFileSync(new URL('../../../../../resources/protobuf.json', import.meta.url), 'utf8'))
)
const catalogue = new Catalogue([configMapKind])
const [resource] = catalogue.all
if (resource === undefined) throw new Error('no resource')
const format = new EntryFormat(configMapKind)

function makeEntry(n: number, characters: number): CacheEntry {
  const data = { text: 'Straße, "quoted" \\ and\nmore '.repeat(characters / 25), empty: '' }
  const object = { metadata: { name: `a${n}`, labels: {}, finalizers: [] }, data } as unknown as ApiObject
  return format.decode(`/registry/configmaps/default/a${n}`, format.encode(object), n + 1) as CacheEntry
}

const plainJson: NegotiatedFormat = {
  shape: 'object',
  form: 'json',
  include: 'Metadata',
  metaVersion: 'meta.k8s.io/v1'
}
const formats: readonly NegotiatedFormat[] = [
  plainJson,
  internalClientFormat,
  { ...plainJson, shape: 'table' },
  { ...plainJson, shape: 'table', include: 'None' },
  { ...plainJson, shape: 'partial' },
  { ...plainJson, form: 'yaml' },
  { ...plainJson, form: 'yaml', shape: 'table' },
  { ...plainJson, form: 'protobuf' },
  { ...plainJson, form: 'protobuf', shape: 'partial' }
]

function encodeList(
  accepted: NegotiatedFormat,
  entries: readonly CacheEntry[]
): { readonly bytes: Buffer; readonly pieces: number } {
  const { chunks: pieces } = new ResponseSerializer(resource as NonNullable<typeof resource>, accepted, protobuf).list(
    entries,
    { resourceVersion: '7' },
    0
  )
  const chunks = [...iterateChunks(pieces)]
  return { bytes: Buffer.concat(chunks.flat()), pieces: chunks.length }
}

t.test('a list has the same bytes whether it is encoded in chunks or at once', async t => {
  for (const [count, characters, isLarge] of [
    [0, 0, false],
    [1, 50, false],
    [40, 30_000, true],
    [3, 200_000, true]
  ] as const) {
    const entries = Array.from({ length: count }, (_, n) => makeEntry(n, characters))
    for (const accepted of formats) {
      const name = `${count} of ${characters} as ${accepted.shape} in ${accepted.form}`
      const { bytes, pieces } = encodeList(accepted, entries)
      if (isLarge && (accepted.form !== 'json' || accepted.shape !== 'object')) t.ok(pieces > 1, name)
      const { bytes: json } = encodeList({ ...accepted, form: 'json' }, entries)
      const value = JSON.parse(json.toString())
      t.equal(value[accepted.shape === 'table' ? 'rows' : 'items'].length, count)
      const unchunked =
        accepted.form === 'yaml'
          ? formatYaml(value)
          : accepted.form === 'json'
            ? JSON.stringify(value)
            : protobuf.write(value)
      t.ok(bytes.equals(Buffer.from(unchunked as string)), name)
    }
  }
})

t.test('pretty-printed JSON matches the indentation of JSON.stringify', async t => {
  const values = [
    {},
    [],
    1,
    'a',
    { a: [] },
    { a: {}, b: [1, [2, {}], { c: null }], 'd:{"': 'x, [\\" {}' },
    [[[]]],
    { ä: '\u0001€' }
  ]
  for (const value of values) {
    const json = Buffer.from(JSON.stringify(value))
    const expected = JSON.stringify(value, undefined, 2)
    t.equal(Buffer.from(new JsonIndenter().indent(json)).toString(), expected)
    const byByte = new JsonIndenter()
    t.equal(
      Buffer.concat([...json].map(byte => byByte.indent(Uint8Array.of(byte)).slice())).toString(),
      expected,
      'the output is the same when the input arrives one byte at a time'
    )
  }
  const large = Buffer.from(JSON.stringify(Array.from({ length: 100_000 }, (_, n) => ({ n }))))
  const reply = prettyPrintReply({ status: 200, contentType: 'application/json', body: large })
  const pieces = [...iterateChunks(reply.chunks as BodyChunks)]
  t.ok(pieces.length > 1)
  t.equal(Buffer.concat(pieces.flat()).toString(), `${JSON.stringify(JSON.parse(large.toString()), undefined, 2)}\n`)
})
