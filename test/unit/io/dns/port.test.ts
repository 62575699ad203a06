import * as dgram from 'node:dgram'
import { Resolver } from 'node:dns/promises'
import { connect } from 'node:net'
import { decode, streamEncode } from 'dns-packet'
import t from 'tap'
import { loadDns } from '../../../../lib/io/dns/node/port.js'
import { PortHarness } from '../port-harness.js'

const many = Array.from({ length: 200 }, (_, index) => `127.9.1.${index + 1}`)
const zone = {
  'A web.test': { records: [{ type: 'A', name: 'web.test', address: '127.9.0.10' }] },
  'A many.test': { records: many.map(address => ({ type: 'A', name: 'many.test', address })) },
  'A alias.test': {
    records: [
      { type: 'CNAME', name: 'alias.test', target: 'web.test' },
      { type: 'A', name: 'web.test', address: '127.9.0.10' }
    ]
  },
  'SRV _http._tcp.web.test': {
    records: [{ type: 'SRV', name: '_http._tcp.web.test', target: 'web.test', port: 80, weight: 100 }]
  },
  'TXT web.test': { records: [{ type: 'TXT', name: 'web.test', text: '1.1.0' }] },
  'PTR 10.0.9.127.in-addr.arpa': { records: [{ type: 'PTR', name: '10.0.9.127.in-addr.arpa', target: 'web.test' }] },
  'AAAA web.test': { records: [] }
}

t.test("the DNS port serves its owner's records over UDP and TCP", async t => {
  const harness = await PortHarness.start('dns', loadDns, {
    question: (_, __, { name, type }) => {
      const found = zone[`${type} ${name}`]
      return { status: found === undefined ? 'NXDOMAIN' : 'NOERROR', additional: [], records: [], ...found }
    }
  })
  t.teardown(() => harness.kill())
  const { port } = (await harness.askOrThrow('serve', { address: '127.0.0.1', port: 0 })) as { port: number }
  const resolver = new Resolver({ timeout: 5_000 })
  resolver.setServers([`127.0.0.1:${port}`])
  const rows: [name: string, type: string, answer: unknown][] = [
    ['web.test', 'A', ['127.9.0.10']],
    ['alias.test', 'A', ['127.9.0.10']],
    ['many.test', 'A', many], // This response is truncated over UDP and complete over TCP.
    ['_http._tcp.web.test', 'SRV', [{ name: 'web.test', port: 80, priority: 0, weight: 100, type: undefined }]],
    ['web.test', 'TXT', [['1.1.0']]],
    ['10.0.9.127.in-addr.arpa', 'PTR', ['web.test']],
    ['web.test', 'AAAA', 'ENODATA'],
    ['none.test', 'A', 'ENOTFOUND']
  ]
  // An SRV result also has a `type` field.
  const plain = (record: string | { readonly type?: string }) =>
    typeof record === 'string' ? record : { ...record, type: undefined }
  const ask = async (name: string, type: string) => {
    const found = await resolver.resolve(name, type).catch(error => error.code)
    return type === 'SRV' ? found.map(plain) : found
  }
  for (const [name, type, expected] of rows)
    t.strictSame(await ask(name, type), expected, `the ${type} lookup of ${name} has the expected result`)

  const socket = dgram.createSocket('udp4')
  for (const bytes of ['', 'no message', '\0'.repeat(12), '\xff'.repeat(600)])
    socket.send(Buffer.from(bytes, 'latin1'), port, '127.0.0.1')
  t.strictSame(
    await resolver.resolve('web.test', 'A'),
    ['127.9.0.10'],
    'the server keeps working after malformed datagrams'
  )
  socket.close()

  const ids = Array.from({ length: 40 }, (_, id) => id)
  const queries = ids.map(id => streamEncode({ type: 'query', id, questions: [{ name: 'web.test', type: 'A' }] }))
  const received = Buffer.concat(await connect(port, '127.0.0.1').end(Buffer.concat(queries)).toArray())
  const responseIds: unknown[] = []
  for (let offset = 0; offset < received.length; offset += 2 + received.readUInt16BE(offset))
    responseIds.push(decode(received.subarray(offset + 2)).id)
  t.strictSame(responseIds, ids, 'a TCP client that half-closes still gets all its responses')
})
