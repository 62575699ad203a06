// Tests the encoding and decoding of envelopes.

import t from 'tap'
import type { Envelope, EnvelopeKind } from '../../../../lib/runtime/actor/index.js'
import { Codec } from '../../../../lib/runtime/threads/links/codec.js'

const envelope = (kind: EnvelopeKind, body: unknown, to = 'control-0/controller'): Envelope => ({
  kind,
  from: 'control-0/apiserver',
  to,
  incarnation: 7,
  id: 3,
  type: '',
  body,
  count: 1,
  stamp: 0
})

t.test('an item that several streams send in one batch is encoded once, and its receivers share it', async t => {
  const bytes = new Uint8Array(50_000).fill(7)
  const others = new Uint8Array([1, 2, 3])
  const sent = [
    envelope('items', [bytes], 'control-0/one'),
    envelope('tell', 1),
    envelope('items', [others], 'control-0/one'),
    envelope('items', [bytes], 'control-0/two'),
    envelope('items', [bytes, others], 'control-0/three'),
    envelope('items', [bytes, others], 'control-0/four'),
    envelope('items', [], 'control-0/five'),
    envelope('items', [1], 'control-0/five')
  ]
  const [sender, receiver] = [new Codec(), new Codec()]
  const packed = sender.pack(sent)
  t.ok(packed.length < 2.1 * bytes.length, `the batch holds at most two copies of the item (${packed.length} bytes)`)
  const received = receiver.unpack(packed)
  t.strictSame(
    received.map(({ body }) => body),
    sent.map(({ body }) => body)
  )
  const [first, fourth] = [received[0], received[3]].map(item => (item as Envelope).body as readonly Uint8Array[])
  t.equal(fourth?.[0], first?.[0], 'the receivers share one buffer')
  t.strictSame(receiver.unpack(sender.pack(sent.slice(3, 4)))[0], { ...sent[3] }, 'no batch refers to another')
})

t.test('unusual strings and keys survive a round trip and do not corrupt later messages', async t => {
  const [sender, receiver] = [new Codec(), new Codec()]
  const keyed = (key: string): object => JSON.parse(`{"a": 1, "${key}": "x", "constructor": "y"}`)
  const bodies = [
    ...[1, 100, 5_000].map(length => ({ text: `\ufeff${'a'.repeat(length)}` })),
    ...['__proto__', 'toJSON', 'hasOwnProperty', 'length'].map(keyed),
    { large: 'a'.repeat(5_000), inner: keyed('__proto__') }
  ]
  for (const body of [...bodies, ...bodies].flatMap((body, at) => [body, { [`plain${at % 3}`]: at }])) {
    const [received] = receiver.unpack(sender.pack([envelope('tell', body)]))
    t.equal(JSON.stringify(received), JSON.stringify(envelope('tell', body)))
  }
})
