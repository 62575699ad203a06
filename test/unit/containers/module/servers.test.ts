import * as dgram from 'node:dgram'
import { once } from 'node:events'
import * as http from 'node:http'
import * as net from 'node:net'
import t from 'tap'
import { ModuleListeners } from '../../../../lib/containers/js-module/node/listeners.js'
import { AddressTable, addressTableBytes } from '../../../../lib/io/network/address-table.js'

t.test(
  "a module's servers bind to loopback in place of the pod's IPv6 address, and close with the container",
  async t => {
    const { listen } = net.Server.prototype
    const { bind } = dgram.Socket.prototype
    t.teardown(() => [Object.assign(net.Server.prototype, { listen }), Object.assign(dgram.Socket.prototype, { bind })])
    const table = new AddressTable(new SharedArrayBuffer(addressTableBytes))
    table.place({ range: 'fd00:10:244:1::/120', twin: '127.0.0.0/24', isFirst: true })
    const listeners = new ModuleListeners(table, '127.0.0.1', () => undefined)
    const boundAddress = async (...args: unknown[]): Promise<string> => {
      const server = http.createServer()
      await new Promise<void>(resolve => (server.listen as (...all: unknown[]) => unknown)(...args, resolve))
      const { address } = server.address() as net.AddressInfo
      server.close()
      return address
    }
    t.equal(await boundAddress(0, 'fd00:10:244:1::1'), '127.0.0.1')
    t.equal(await boundAddress({ port: 0, host: 'fd00:10:244:1::1' }), '127.0.0.1')
    t.equal(await boundAddress(0, '127.0.0.1'), '127.0.0.1')
    t.match(await boundAddress(0), /^(::|0\.0\.0\.0)$/)

    const [server, late, socket] = [
      net.createServer().listen(0, '127.0.0.1'),
      net.createServer(),
      dgram.createSocket('udp4').bind(0, '127.0.0.1')
    ]
    await once(server, 'listening')
    const client = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1').resume()
    await once(server, 'connection')
    listeners.close()
    await Promise.all([once(server, 'close'), once(socket, 'close'), once(client, 'close')])
    t.notOk(late.listen(0).listening)
  }
)
