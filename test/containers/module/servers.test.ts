import * as http from 'node:http'
import * as net from 'node:net'
import t from 'tap'
import { routeListens } from '../../../lib/containers/module/node/servers.js'
import { AddressTable, addressTableBytes } from '../../../lib/io/network/address-table.js'

t.test('a server that names an address of IPv6 is behind it', async t => {
  const { listen } = net.Server.prototype
  t.teardown(() => Object.assign(net.Server.prototype, { listen }))
  const table = new AddressTable(new SharedArrayBuffer(addressTableBytes))
  table.place({ range: 'fd00:10:244:1::/120', twin: '127.0.0.0/24', isFirst: true })
  routeListens(table)
  const opened = async (...args: unknown[]): Promise<string> => {
    const server = http.createServer()
    await new Promise<void>(resolve => (server.listen as (...all: unknown[]) => unknown)(...args, resolve))
    const { address } = server.address() as net.AddressInfo
    server.close()
    return address
  }
  t.equal(await opened(0, 'fd00:10:244:1::1'), '127.0.0.1')
  t.equal(await opened({ port: 0, host: 'fd00:10:244:1::1' }), '127.0.0.1')
  t.equal(await opened(0, '127.0.0.1'), '127.0.0.1')
  t.match(await opened(0), /^(::|0\.0\.0\.0)$/)
})
