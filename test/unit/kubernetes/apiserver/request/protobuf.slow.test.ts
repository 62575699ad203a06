// Tests that every kind survives a round trip through protobuf, and that the bytes match those that Go writes. A
// failure reports its seed. Set `KABUKI_PROTOBUF_SEED` to start from that seed.

import { readFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import t from 'tap'
import { ProtobufCodec } from '../../../../../lib/kubernetes/apiserver/request/protobuf/codec.js'
import { names } from '../../../../../lib/kubernetes/names/index.js'
import { type Schema, StatusError } from '../../../../../lib/kubernetes/object/index.js'
import { integerBelow, seededRandom } from '../../../../../lib/runtime/std/index.js'
import { ExampleGenerator } from '../fixture-generate-objects-from-schemas.js'

const firstSeed = Number(process.env.KABUKI_PROTOBUF_SEED ?? 1)
const seedCount = 5

const readResource = (name: string) =>
  JSON.parse(readFileSync(new URL(`../../../../../resources/${name}`, import.meta.url), 'utf8'))
const models: Record<string, Schema> = readResource('schemas.json')
const codec = new ProtobufCodec(readResource('protobuf.json'))

/**
 * Removes zero values before a comparison. Go writes them for every field that is not a pointer, so they are equivalent
 * to absent fields.
 */
function withoutZeroValues(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(item => withoutZeroValues(item) ?? null)
  if (typeof value !== 'object' || value === null)
    return [null, '', 0, false].includes(value as never) ? undefined : value
  const members = Object.entries(value)
    .map(([name, item]) => [name, withoutZeroValues(item)])
    .filter(([, item]) => item !== undefined)
  return members.length === 0 ? undefined : Object.fromEntries(members)
}

t.test('every kind and its list kind survive a protobuf round trip', async t => {
  for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
    const examples = new ExampleGenerator(models, seededRandom(seed))
    for (const { group, version, kind, schemaName } of Object.values(names)) {
      const apiVersion = group === '' ? version : `${group}/${version}`
      for (const suffix of ['', 'List']) {
        if (models[schemaName + suffix] === undefined) continue
        const object = examples.object(apiVersion, kind + suffix, schemaName + suffix)
        const bytes = codec.write(object)
        const decoded = codec.read(bytes as Uint8Array)
        const isSame =
          isDeepStrictEqual(withoutZeroValues(decoded), withoutZeroValues(object)) &&
          isDeepStrictEqual(codec.write(decoded as object), bytes)
        if (isSame) continue
        t.strictSame(
          withoutZeroValues(decoded),
          withoutZeroValues(object),
          `${apiVersion} ${kind}${suffix} survives the round trip with seed ${seed}`
        )
        return
      }
    }
    t.pass(`all kinds survive the round trip with seed ${seed}`)
  }
})

t.test('decoding corrupt protobuf fails only with a 400 error, for every kind', async t => {
  const examples = new ExampleGenerator(models, seededRandom(firstSeed))
  const random = seededRandom(firstSeed)
  let rejectedCount = 0
  for (const { group, version, kind, schemaName } of Object.values(names)) {
    if (models[schemaName] === undefined) continue // This kind belongs to a later Kubernetes version.
    const bytes = codec.write(
      examples.object(group === '' ? version : `${group}/${version}`, kind, schemaName)
    ) as Uint8Array
    for (let trial = 0; trial < 20; trial++) {
      const damaged = bytes.slice(0, trial % 2 === 0 ? undefined : integerBelow(random, bytes.length))
      for (let flips = 0; flips < 3; flips++) damaged[integerBelow(random, damaged.length)] = integerBelow(random, 256)
      try {
        codec.read(damaged)
      } catch (error) {
        if (!(error instanceof StatusError) || error.code !== 400) throw error
        rejectedCount++
      }
    }
  }
  t.ok(rejectedCount > 100)
})

t.test('a deeply nested CRD schema survives a protobuf round trip', async t => {
  let schema: object = { type: 'string' }
  for (let depth = 0; depth < 100; depth++) schema = { type: 'object', properties: { a: schema } }
  const definition = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    spec: { versions: [{ schema: { openAPIV3Schema: schema } }] }
  }
  t.hasStrict(codec.read(codec.write(definition) as Uint8Array), definition)
})

t.test('the encoded bytes match the output of Go', async t => {
  const rows: readonly (readonly [object: object, body: string])[] = [
    [
      {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { name: 'a', creationTimestamp: '2025-01-31T12:00:00Z' },
        spec: { ports: [{ port: 80, targetPort: 'http' }] }
      },
      '0a190a016112001a0022002a0032003800420808c0f6f2bc06100012260a140a0012001850220a080110001a046874747028001a0022003a00420052005a00600068001a020a00'
    ],
    [
      {
        apiVersion: 'coordination.k8s.io/v1',
        kind: 'Lease',
        spec: { renewTime: '2025-01-31T12:00:00.123456Z', leaseTransitions: 0 }
      },
      '0a100a0012001a0022002a00320038004200120f220b08c0f6f2bc06108094ef3a2800'
    ],
    [
      { apiVersion: 'v1', kind: 'Secret', data: { b: 'AQI=', a: '' } },
      '0a100a0012001a0022002a0032003800420012050a0161120012070a0162120201021a00'
    ],
    [
      { apiVersion: 'v1', kind: 'Status', status: 'Failure', code: 404 },
      '0a060a0012001a0012074661696c7572651a002200309403'
    ]
  ]
  for (const [object, body] of rows) {
    const hex = Buffer.from(codec.write(object) as Uint8Array).toString('hex')
    t.match(hex, /^6b387300.*1a002200$/, 'the message is wrapped in the Kubernetes protobuf envelope')
    t.equal(hex.slice(-body.length - 8, -8), body)
  }
})
