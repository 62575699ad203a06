// Tests that a trace line built from an object's stored text equals the line built by parsing the object.

import t from 'tap'
import { decodeStoreEvent, formatObjectLine } from '../../../../../lib/observability/history/cluster/index.js'
import { packValue } from '../../../../../lib/runtime/std/index.js'
import { formatTraceLine } from '../../../../../lib/runtime/trace/index.js'

const key = 'configmaps/default/a'
const managedFields = [
  { manager: 'kubectl', fieldsV1: { 'f:data': { 'f:]"}': {} } } },
  { manager: '"managedFields":[{' }
]
const annotations = { 'last-applied': '{"metadata":{"managedFields":[{"a":"\\\\"}],"x":"]"}}\n' }
const object = (metadata: object, fields: object = {}, kind = 'ConfigMap') => ({
  kind,
  apiVersion: 'v1',
  metadata,
  ...fields
})
const kvOf = (value: unknown) => ({
  key: `/registry/${key}`,
  value: packValue(new TextEncoder().encode(typeof value === 'string' ? value : JSON.stringify(value))),
  createRevision: 1,
  modRevision: 9,
  version: 1,
  lease: 0
})

t.test('a trace line has the stored object and its revision, without managed fields', async t => {
  const data = { 'a"b': '\\', text: '"managedFields":[1]', 'ü\u2028': '{' }
  const objects = [
    object({ name: 'a' }),
    object({ name: 'a', annotations }, { data: { password: 'eA==' } }, 'Secret'),
    object({ name: 'a', managedFields }, { data }),
    object({ managedFields, name: 'a' }, { data }),
    object({ name: 'a', annotations, managedFields, labels: { managedFields: 'x' } }),
    object({ name: 'a', annotations, ownerReferences: [{ uid: '7' }] }, { spec: { managedFields: [1, 2] } }),
    object({ name: 'a', managedFields: [] }, { data: { much: 'much '.repeat(30_000) } })
  ]
  for (const stored of objects) {
    const kv = kvOf(stored)
    const line = formatObjectLine(5, key, kv) ?? ''
    t.ok(line.endsWith('}\n') && line.indexOf('\n') === line.length - 1)
    t.strictSame(JSON.parse(line), JSON.parse(formatTraceLine(decodeStoreEvent(5, { type: 'put', kv }) as any)))
  }
})

t.test('formatObjectLine returns undefined for values in an unexpected format', async t => {
  const others = ['{"a":1}', 'not json', '', '{"kind":"A","metadata":{}', '{\n"kind":"A"}']
  for (const other of others) t.equal(formatObjectLine(5, key, kvOf(other)), undefined)
  t.equal(formatObjectLine(5, key, kvOf(JSON.stringify(object({ name: 'a' }), null, 1))), undefined)
})
