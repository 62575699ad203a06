// Tests the server's DNS messages against RFC 1035, 2181 and 6891. The dns-packet package encodes the queries and
// parses the responses.

import { type Answer, decode, encode, type Packet } from 'dns-packet'
import t from 'tap'
import type { DnsRecord, DnsResponse } from '../../../../lib/io/dns/index.js'
import { type DnsQuery, datagramBytesOf, encodeResponse, readQuery } from '../../../../lib/io/dns/server-message.js'

const name = 'Web.default.svc.cluster.LOCAL'
const opt = (overrides: object = {}): Answer =>
  ({ type: 'OPT', name: '.', udpPayloadSize: 1232, ...overrides }) as Answer
const query = (overrides: Packet = {}): Buffer =>
  encode({ type: 'query', id: 7, flags: 1 << 8, questions: [{ name, type: 'A' }], ...overrides })
const addresses = (count: number): DnsRecord[] =>
  Array.from({ length: count }, (_, n) => ({ type: 'A', name, address: `127.9.${n >> 8}.${n & 255}` }))
const resultWith = (records: readonly DnsRecord[], overrides: Partial<DnsResponse> = {}): DnsResponse => ({
  status: 'NOERROR',
  records,
  additional: [],
  ...overrides
})

function respond(bytes: Buffer, result: DnsResponse = resultWith(addresses(1))) {
  const read = readQuery(bytes) as DnsQuery
  const response = Buffer.from(
    encodeResponse(
      read,
      typeof read.questionOrError === 'string' ? read.questionOrError : result,
      datagramBytesOf(read)
    )
  )
  return { ...decode(response), bytes: response }
}

/**
 * Returns the response code, the flags, and the counts of questions, answers, authority records and additional records.
 */
function summarize({ bytes, flag_aa, flag_tc, flag_rd }: ReturnType<typeof respond>): string {
  const flags = Object.entries({ aa: flag_aa, tc: flag_tc, rd: flag_rd }).flatMap(([flag, isSet]) =>
    isSet ? flag : []
  )
  return [bytes.readUInt8(3) & 15, ...flags, [4, 6, 8, 10].map(at => bytes.readUInt16BE(at)).join('/')].join(' ')
}

const withOpt = (overrides?: object): Buffer => query({ additionals: [opt(overrides)] })
const version = (bytes: Buffer, number: number): Buffer => bytes.fill(number, bytes.length - 5, bytes.length - 4)
const header = query().subarray(0, 12)
const label = Buffer.concat([Buffer.of(63), Buffer.alloc(63, 'a')])
const rows: readonly (readonly [what: string, query: Buffer, shape: string, answer?: DnsResponse])[] = [
  ['a plain query gets an authoritative response', query(), '0 aa rd 1/1/0/0'],
  ['the RD flag is only set if the query set it', query({ flags: 0 }), '0 aa 1/1/0/0'],
  ['29 addresses fit in 512 bytes', query(), '0 aa rd 1/29/0/0', resultWith(addresses(29))],
  ['a response with 30 addresses is truncated', query(), '0 aa tc rd 1/29/0/0', resultWith(addresses(30))],
  [
    'dropping additional records does not set the TC flag',
    query(),
    '0 aa rd 1/1/0/28',
    resultWith(addresses(1), { additional: addresses(40) })
  ],
  ['EDNS allows a larger response', withOpt(), '0 aa rd 1/73/0/1', resultWith(addresses(73))],
  ['a truncated EDNS response keeps its OPT record', withOpt(), '0 aa tc rd 1/73/0/1', resultWith(addresses(74))],
  [
    'an EDNS size below 512 counts as 512',
    withOpt({ udpPayloadSize: 1 }),
    '0 aa tc rd 1/28/0/1',
    resultWith(addresses(30))
  ],
  [
    'an unknown EDNS option is ignored',
    withOpt({ options: [{ code: 65_001, data: Buffer.of(1) }] }),
    '0 aa rd 1/1/0/1'
  ],
  ['two OPT records give FORMERR', query({ additionals: [opt(), opt()] }), '1 rd 0/0/0/0'],
  ['a query without a question gives FORMERR', query({ questions: [] }), '1 rd 0/0/0/0'],
  [
    'two',
    query({
      questions: [
        { name, type: 'A' },
        { name, type: 'AAAA' }
      ]
    }),
    '1 rd 0/0/0/0'
  ],
  ['a truncated query gives FORMERR', query().subarray(0, -1), '1 rd 0/0/0/0'],
  [
    'a name with a pointer loop gives FORMERR',
    Buffer.concat([header, Buffer.of(0xc0, 12, 0, 1, 0, 1)]),
    '1 rd 0/0/0/0'
  ],
  [
    'an overlong name gives FORMERR',
    Buffer.concat([header, label, label, label, label, Buffer.of(0, 0, 1, 0, 1)]),
    '1 rd 0/0/0/0'
  ],
  ['an update gives NOTIMP', query({ flags: 5 << 11 }), '4 1/0/0/0'],
  ['a class other than IN gives REFUSED', query({ questions: [{ name, type: 'TXT', class: 'CH' }] }), '5 rd 1/0/0/0'],
  ['a zone transfer gives REFUSED', query({ questions: [{ name, type: 'AXFR' }] }), '5 rd 1/0/0/0'],
  [
    'a record with an overlong label gives SERVFAIL',
    query(),
    '2 rd 1/0/0/0',
    resultWith([{ type: 'CNAME', name, target: `${'a'.repeat(64)}.test` }])
  ]
]

t.test('each query gets the expected response code, flags and record counts', async t => {
  for (const [title, bytes, summary, result] of rows) t.equal(summarize(respond(bytes, result)), summary, title)
  t.equal(readQuery(header.subarray(1)), undefined, 'a message without a full header is ignored')
  t.equal(readQuery(query({ type: 'response' })), undefined, 'a message that is itself a response is ignored')
})

t.test('the server validates the EDNS version and filters the EDNS flags', async t => {
  t.hasStrict(
    respond(version(withOpt(), 1)).additionals?.[0],
    { extendedRcode: 1, ednsVersion: 0 },
    'a later EDNS version gives BADVERS'
  )
  t.hasStrict(
    respond(withOpt({ flags: 0xc000 })).additionals?.[0],
    { extendedRcode: 0, flags: 0x8000 },
    'only the DO flag is echoed'
  )
})

t.test('names and records survive encoding unchanged', async t => {
  const target = 'peer-0.web.default.svc.cluster.local'
  const records: DnsRecord[] = [
    { type: 'CNAME', name, target },
    { type: 'AAAA', name: target, address: 'fd00::a' },
    { type: 'SRV', name, target, port: 80, weight: 50 }
  ]
  const authority: DnsRecord[] = [
    { type: 'SOA', name: 'cluster.local', target: 'ns.dns.cluster.local', mailbox: 'hostmaster.cluster.local' }
  ]
  const { id, questions, answers = [], authorities, bytes } = respond(query(), resultWith(records, { authority }))
  t.strictSame([id, questions?.[0]?.name], [7, name])
  t.strictSame(
    answers.map(record => [record.name, 'data' in record && record.data]),
    [
      [name, target],
      [target, 'fd00::a'],
      [name, { priority: 0, weight: 50, port: 80, target }]
    ]
  )
  t.hasStrict(authorities?.[0], {
    name: 'cluster.local',
    ttl: 30,
    data: { mname: 'ns.dns.cluster.local', minimum: 30 }
  })
  t.ok(
    bytes.includes('\0\x50\x06peer-0\x03web\x07default\x03svc\x07cluster\x05local\0'),
    'the target of an SRV record is not compressed'
  )
  const dotted = Buffer.concat([header, Buffer.from('\x03a.b\x01c\0\0\x01\0\x01')])
  t.strictSame(readQuery(dotted)?.questionOrError, { name: 'a\\046b.c', type: 'A' }, 'a dot within a label is escaped')
})
