// Tests the HPACK decoder against RFC 7541: the examples of appendix C, the decoding errors, and the Huffman codes as
// Node encodes them.

import { connect } from 'node:http2'
import { type AddressInfo, createServer } from 'node:net'
import t from 'tap'
import { HpackDecoder } from '../../../../lib/io/http/node/http2/hpack-decoder.js'
import { field, integer, serveOn, text } from './http2-frames.js'

const hex = (digits: string): Buffer => Buffer.from(digits.replaceAll(' ', ''), 'hex')

/** Returns the fields of the last block, or "error" on a compression error. */
function decodeBlocks(...blocks: readonly Buffer[]): string {
  const decoder = new HpackDecoder()
  let lines: string[] = []
  try {
    for (const block of blocks) {
      lines = []
      decoder.decode(block, (name, value) => void lines.push(`${name}: ${value}`))
    }
  } catch (error) {
    return (error as { code?: number }).code === 9 ? 'error' : String(error)
  }
  return lines.join('|')
}

const requests = [
  ':method: GET|:scheme: http|:path: /|:authority: www.example.com',
  ':method: GET|:scheme: http|:path: /|:authority: www.example.com|cache-control: no-cache',
  ':method: GET|:scheme: https|:path: /index.html|:authority: www.example.com|custom-key: custom-value'
]
const commonFields = (second: number): string =>
  `cache-control: private|date: Mon, 21 Oct 2013 20:13:${second} GMT|location: https://www.example.com`
const responses = [
  `:status: 302|${commonFields(21)}`,
  `:status: 307|${commonFields(21)}`,
  `:status: 200|${commonFields(22)}|content-encoding: gzip|set-cookie: foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1`
]
const examples: readonly (readonly [section: string, blocks: readonly string[], fields: readonly string[]])[] = [
  [
    'C.3',
    [
      '8286 8441 0f77 7777 2e65 7861 6d70 6c65 2e63 6f6d',
      '8286 84be 5808 6e6f 2d63 6163 6865',
      '8287 85bf 400a 6375 7374 6f6d 2d6b 6579 0c63 7573 746f 6d2d 7661 6c75 65'
    ],
    requests
  ],
  [
    'C.4',
    [
      '8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff',
      '8286 84be 5886 a8eb 1064 9cbf',
      '8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf'
    ],
    requests
  ],
  [
    'C.6, with a table of 256 bytes',
    [
      '3fe101 4882 6402 5885 aec3 771a 4b61 96d0 7abe 9410 54d4 44a8 2005 9504 0b81 66e0 82a6 2d1b ff6e 919d 29ad 1718 63c7 8f0b 97c8 e9ae 82ae 43d3',
      '4883 640e ffc1 c0bf',
      '88c1 6196 d07a be94 1054 d444 a820 0595 040b 8166 e084 a62d 1bff c05a 839b d9ab 77ad 94e7 821d d7f2 e6c7 b335 dfdf cd5b 3960 d5af 2708 7f36 72c1 ab27 0fb5 291f 9587 3160 65c0 03ed 4ee5 b106 3d50 07'
    ],
    responses
  ]
]

t.test('the examples of RFC 7541 appendix C decode correctly', async t => {
  for (const [section, blocks, fields] of examples)
    for (const [at, expected] of fields.entries())
      t.equal(
        decodeBlocks(...blocks.slice(0, at + 1).map(hex)),
        expected,
        `${section}: block ${at + 1} decodes correctly`
      )
})

const indexedLiteral = (name: string, value = ''): Buffer => field(name, value, 0x40)
const at = (index: number): Buffer => integer(0x80, 7, index)
const resize = (bytes: number): Buffer => integer(0x20, 5, bytes)
const concat = (...parts: readonly Buffer[]): Buffer => Buffer.concat(parts)

const rows: readonly (readonly [what: string, blocks: readonly Buffer[], fields: string])[] = [
  ['2.3.1 index 61 is the last static table entry', [at(61)], 'www-authenticate: '],
  [
    '2.3.2 the newest entry has the lowest index, and duplicates are allowed',
    [concat(indexedLiteral('a'), indexedLiteral('b'), indexedLiteral('b')), concat(at(62), at(63), at(64))],
    'b: |b: |a: '
  ],
  ['2.3.3 an index beyond both tables is an error', [indexedLiteral('a'), at(63)], 'error'],
  ['2.3.3 a name index beyond both tables is an error', [concat(integer(0x40, 6, 62), text('a'))], 'error'],
  [
    '4.1 an entry that exactly fits the table is stored',
    [concat(resize(34), indexedLiteral('a', 'b')), at(62)],
    'a: b'
  ],
  [
    '4.1 the size of an entry counts raw bytes, even if they are not UTF-8',
    [concat(resize(68), indexedLiteral('a', 'b'), indexedLiteral('c', '\xff')), at(63)],
    'a: b'
  ],
  [
    '4.2 two consecutive size updates both apply',
    [indexedLiteral('a'), concat(resize(0), resize(4096), indexedLiteral('b')), at(63)],
    'error'
  ],
  ['4.2 a size update after a field is an error', [concat(at(2), resize(0))], 'error'],
  [
    '4.3 a shrunken table keeps its newest entry',
    [concat(indexedLiteral('a'), indexedLiteral('b')), concat(resize(33), at(62))],
    'b: '
  ],
  [
    '4.3 a shrunken table evicts its oldest entry',
    [concat(indexedLiteral('a'), indexedLiteral('b')), concat(resize(33), at(63))],
    'error'
  ],
  [
    '4.4 an oversized entry empties the table',
    [indexedLiteral('a'), indexedLiteral('b', 'c'.repeat(4064)), at(62)],
    'error'
  ],
  [
    '4.4 an entry can take its name from the entry that it evicts',
    [concat(resize(34), indexedLiteral('a'), integer(0x40, 6, 62), text('b')), at(62)],
    'a: b'
  ],
  ['5.1 a truncated integer is an error', [hex('ff80')], 'error'],
  ['5.1 an oversized integer is an error', [hex('ff ffff ffff 0f')], 'error'],
  ['5.1 an integer with too many continuation bytes is an error', [hex(`ff${'80'.repeat(100)}00`)], 'error'],
  ['5.2 a truncated string is an error', [hex('00 0161 0562')], 'error'],
  ['5.2 a missing string is an error', [hex('00 0161')], 'error'],
  ['5.2 padding', [hex('00 0161 811f')], 'a: a'],
  ['5.2 padding of more than 7 bits is an error', [hex('00 0161 821fff')], 'error'],
  ['5.2 padding with zeros is an error', [hex('00 0161 8118')], 'error'],
  ['5.2 the EOS symbol in a string is an error', [hex('00 0161 84ffffffff')], 'error'],
  ['6.1 index 0', [at(0)], 'error'],
  ['6.2.2 a literal without indexing is not stored', [field('a', 'b'), at(62)], 'error'],
  ['6.2.3 a never-indexed literal is not stored', [field('a', 'b', 0x10), at(62)], 'error'],
  ['6.2.3 a never-indexed literal is decoded', [concat(integer(0x10, 4, 23), text('b'))], 'authorization: b'],
  ['6.3 a table size above the limit is an error', [resize(4097)], 'error']
]

t.test('the HPACK decoder handles the edge cases of tables, integers and strings', async t => {
  for (const [title, blocks, fields] of rows) t.equal(decodeBlocks(...blocks), fields, title)
})

t.test('the Huffman code of every byte in UTF-8 text decodes correctly', async t => {
  const server = createServer(socket =>
    serveOn(socket, exchange => exchange.respond(200, {}, Buffer.from(exchange.metadata.headers.said ?? '')))
  )
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  t.teardown(() => [session.destroy(), server.close()])
  const points = [
    9,
    ...Array.from({ length: 0x7e0 }, (_, n) => 0x20 + n),
    ...Array.from({ length: 272 }, (_, n) => 0x801 + 0x1000 * n)
  ]
  // The trailing zeros are needed because Node only uses Huffman coding if it shortens the string.
  const value = `${String.fromCodePoint(...points.filter(point => point !== 0x7f && point !== 0xd801))}${'0'.repeat(30_000)}`
  const stream = session.request({ ':path': '/', said: Buffer.from(value).toString('latin1') })
  t.ok(Buffer.concat(await stream.toArray()).toString() === value)
})
