// Tests the resolver's side of DNS messages. The dns-packet package parses the queries and encodes the responses.

import packet from 'dns-packet'
import t from 'tap'
import { readResponse, writeQuery } from '../../../../lib/io/dns/client-message.js'

const name = 'web.test'

t.test('a query encodes its question, and invalid names are rejected', async t => {
  const query = packet.decode(Buffer.from(writeQuery(7, { name, type: 'SRV' }) ?? []))
  t.hasStrict(query, { id: 7, flag_rd: true, questions: [{ name, type: 'SRV', class: 'IN' }] })
  for (const name of ['a..b', 'a'.repeat(64), `${'a.'.repeat(128)}a`])
    t.equal(writeQuery(7, { name, type: 'A' }), undefined)
})

t.test('a valid response is parsed, and a malformed one is ignored', async t => {
  const answers: packet.Answer[] = [
    { type: 'MX', name, data: { exchange: 'mail.test' } },
    { type: 'AAAA', name, data: 'fd00::1' },
    { type: 'SRV', name, data: { target: 'a.test', port: 80, weight: 5 } },
    { type: 'TXT', name, data: ['a', 'b'] },
    { type: 'A', name, data: '192.0.2.1' }
  ]
  const response = (flags = 0) =>
    packet.encode({ type: 'response', id: 7, flags, questions: [{ name, type: 'A' }], answers })
  const records = [
    { type: 'AAAA', name, address: 'fd00::1' },
    { type: 'SRV', name, target: 'a.test', port: 80, weight: 5 },
    { type: 'TXT', name, text: 'ab' },
    { type: 'A', name, address: '192.0.2.1' }
  ]
  t.strictSame(readResponse(7, response()), { status: 'NOERROR', records, additional: [] })
  t.hasStrict(readResponse(7, response(2)), { status: 'SERVFAIL' })
  t.equal(readResponse(7, response(packet.TRUNCATED_RESPONSE)), 'truncated')
  t.equal(readResponse(8, response()), undefined, 'a response with another ID is ignored')
  t.ok(
    [...response().keys()].every(length => readResponse(7, response().subarray(0, length)) === undefined),
    'a response that is cut off at any byte is ignored'
  )
  t.equal(
    readResponse(7, Uint8Array.of(...response().subarray(0, 12), 0xc0, 12)),
    undefined,
    'a response with a pointer loop is ignored'
  )
})
