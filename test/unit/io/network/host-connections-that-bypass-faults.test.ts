import { once } from 'node:events'
import { PassThrough } from 'node:stream'
import t from 'tap'
import { applyFaultsToHostClient } from '../../../../lib/io/network/host-client-link-faults.js'

t.test(
  'a host connection opened before the first fault is reported as bypassing faults once it carries data',
  async t => {
    const published: unknown[] = []
    let changed = (): void => undefined
    const routes = { hasFaults: false, to: () => (routes.hasFaults ? { out: { delayMs: 50 }, back: {} } : undefined) }
    const services = {
      directory: { publish: async (_name: string, value: unknown) => published.push(value) },
      onFaults(listener: () => void) {
        changed = listener
        return () => undefined
      }
    }
    const socket = Object.assign(new PassThrough(), { remoteAddress: '127.0.0.1', localAddress: '127.1.1.2' })
    t.teardown(() => socket.destroy())
    applyFaultsToHostClient(
      {
        addresses: {
          machineOf: () => 'worker-1',
          localAddressOf: () => socket.localAddress,
          remoteAddressOf: () => socket.remoteAddress
        },
        routes,
        services
      } as never,
      socket as never
    )
    routes.hasFaults = true
    changed()
    changed()
    t.strictSame([published, socket.readableFlowing], [[], null])
    socket.push('request')
    t.equal(String(await once(socket, 'data')), 'request')
    t.match(published, { length: 1, 0: { address: '127.1.1.2', actions: ['slow', 'lose'] } })
  }
)
