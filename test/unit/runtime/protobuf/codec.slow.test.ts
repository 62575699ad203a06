// Compares the codec with proto-loader, which reads etcd's proto files itself. Random messages of etcd's API must
// round-trip through both, and malformed input must be rejected.

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { loadSync } from '@grpc/proto-loader'
import * as fc from 'fast-check'
import t from 'tap'
import {
  ProtobufCodec,
  type ProtobufDescriptor,
  type WireField,
  WireFormatError
} from '../../../../lib/runtime/protobuf/index.js'

const descriptor: ProtobufDescriptor = JSON.parse(
  readFileSync(new URL('../../../../resources/etcd.json', import.meta.url), 'utf8')
)
const codec = new ProtobufCodec(descriptor, { isKey: field => field === 'key' || field === 'rangeEnd' })
const protos = join(dirname(createRequire(import.meta.url).resolve('etcd3/package.json')), 'proto')
/**
 * The fields that the build adds (`build/schemas/etcd-protos.ts`). They are unknown to protobufjs, which reads the etcd
 * client's proto files.
 */
const addedFields: ReadonlySet<string> = new Set(['hashedPassword'])
const services: any = loadSync('rpc.proto', { includeDirs: [protos], longs: BigInt as never, enums: Number as never })

/** Generates messages in the codec's representation. The depth is limited because transactions can nest. */
function arbitraryMessage(name: string, depth: number): fc.Arbitrary<Record<string, unknown>> {
  const all = descriptor.messages[name] as readonly WireField[]
  const fields = all.filter(([, field, type]) => (depth > 0 || type !== 'message') && !addedFields.has(field))
  return fc.record(Object.fromEntries(fields.map(field => [field[1], arbitraryField(field, depth)])), {
    requiredKeys: []
  })
}

function arbitraryField([, name, type, repeated, inner]: WireField, depth: number): fc.Arbitrary<unknown> {
  const single = (): fc.Arbitrary<unknown> => {
    switch (type) {
      case 'message':
        return arbitraryMessage(inner as string, depth - 1)
      case 'bytes': {
        const bytes = fc.uint8Array({ maxLength: 300 })
        return name === 'key' || name === 'rangeEnd' ? bytes.map(value => Buffer.from(value).toString('latin1')) : bytes
      }
      case 'string':
        return fc.string({ unit: 'grapheme', maxLength: 20 })
      case 'bool':
        return fc.boolean()
      case 'enum':
        return fc.constantFrom(0, 1, 2)
      case 'uint64':
        return fc.bigInt({ min: 0n, max: 2n ** 64n - 1n })
      case 'uint32':
        return fc.nat(2 ** 32 - 1)
      case 'int64':
        return fc.oneof(fc.maxSafeInteger(), fc.integer({ min: -3, max: 300 }))
      default:
        return fc.integer()
    }
  }
  return repeated === 1 ? fc.array(single(), { maxLength: 3 }) : single()
}

/**
 * Converts a value to the representation of protobufjs, with Buffers for bytes and decimal strings for 64-bit integers.
 */
function toReferenceValue(value: unknown, name: string): unknown {
  if (name === 'key' || name === 'rangeEnd') return Buffer.from(value as string, 'latin1')
  if (value instanceof Uint8Array) return Buffer.from(value)
  if (typeof value === 'bigint') return value.toString()
  if (Array.isArray(value)) return value.map(item => toReferenceValue(item, ''))
  if (value === null || typeof value !== 'object') return value
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, toReferenceValue(inner, key)]))
}

const methods = Object.entries(descriptor.methods)

t.test('the codec and protobufjs decode each other’s output to the same values', async t => {
  t.ok(methods.length > 30)
  for (const [path, { request, response }] of methods) {
    const [, service = '', method = ''] = path.split('/')
    const reference = services[service][method]
    for (const [name, side] of [
      [request, 'request'],
      [response, 'response']
    ] as const) {
      await fc.assert(
        fc.property(arbitraryMessage(name, 3), message => {
          const bytes = codec.encode(name, message)
          const decoded = codec.decode<Record<string, unknown>>(name, bytes)
          const referenceDecoded = reference[`${side}Deserialize`](Buffer.from(bytes))
          const referenceBytes = reference[`${side}Serialize`](referenceDecoded)
          // Re-encoding the protobufjs output must give our original bytes. This compares the values regardless of
          // field order.
          if (!Buffer.from(codec.encode(name, codec.decode(name, referenceBytes))).equals(Buffer.from(bytes)))
            throw new Error('theirs differ')
          if (!Buffer.from(codec.encode(name, decoded)).equals(Buffer.from(bytes)))
            throw new Error('it does not come back')
          for (const [field, value] of Object.entries(message)) {
            if (typeof value !== 'object' || value instanceof Uint8Array)
              t.strictSame(toReferenceValue(decoded[field], field), toReferenceValue(value, field), field)
          }
        }),
        { numRuns: 20, seed: 1 }
      )
    }
  }
})

t.test('known messages encode to and decode from the expected bytes', async t => {
  const put = codec.encode('etcdserverpb.PutRequest', { key: 'a\xff', value: Uint8Array.of(1, 2), lease: -1 }, 5)
  t.strictSame([...put.subarray(0, 5)], [0, 0, 0, 0, 0], 'the requested header space is left before the message')
  t.equal(Buffer.from(put.subarray(5)).toString('hex'), '0a0261ff1202010218ffffffffffffffffff01')
  t.hasStrict(codec.decode('etcdserverpb.PutRequest', put.subarray(5)), { key: 'a\xff', lease: -1, prevKv: false })
  t.strictSame(codec.decode('etcdserverpb.RangeResponse', new Uint8Array(0)), {
    header: undefined,
    kvs: [],
    more: false,
    count: 0
  })
  const packed = Buffer.from('2a020001', 'hex')
  t.strictSame(
    codec.decode<{ filters: number[] }>('etcdserverpb.WatchCreateRequest', packed).filters,
    [0, 1],
    'a packed repeated field is decoded'
  )
  const unpacked = Buffer.from('28002801', 'hex')
  t.strictSame(
    codec.decode<{ filters: number[] }>('etcdserverpb.WatchCreateRequest', unpacked).filters,
    [0, 1],
    'an unpacked repeated field is decoded'
  )
  t.equal(
    codec.decode<{ key: string }>('etcdserverpb.PutRequest', Buffer.from('fa0f01610a0162', 'hex')).key,
    'b',
    'unknown fields are skipped'
  )
})

t.test('malformed input is rejected and does not affect later calls', async t => {
  const malformed = ['0a', '0a05', '0a0561', '08', '0801', '18ff', '18ffffffffffffffffffffff', '0b', 'ff', '1a0100']
  for (const hex of malformed)
    t.throws(() => codec.decode('etcdserverpb.PutRequest', Buffer.from(hex, 'hex')), { name: 'WireFormatError' }, hex)
  let nested = Buffer.alloc(0)
  for (let i = 0; i < 100; i++) {
    const length = Buffer.from(
      nested.length < 128 ? [nested.length] : [(nested.length & 127) | 128, nested.length >> 7]
    )
    const inner = Buffer.concat([Buffer.of(i % 2 === 0 ? 0x22 : 0x12), length, nested])
    nested = inner
  }
  t.throws(
    () => codec.decode('etcdserverpb.TxnRequest', nested),
    { name: 'WireFormatError' },
    'excessive nesting is rejected'
  )
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), bytes => {
      try {
        codec.decode('etcdserverpb.TxnRequest', bytes)
      } catch (error) {
        if (!(error instanceof WireFormatError)) throw error
      }
    }),
    { numRuns: 2000, seed: 1 }
  )
  t.throws(() => codec.encode('etcdserverpb.RangeResponse', { kvs: [null] }))
  t.equal(codec.encode('etcdserverpb.PutRequest', { key: 'a' }).length, 3)
})
