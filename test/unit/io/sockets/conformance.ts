// Tests the behaviour that the real and the simulated sockets port have in common.

import t from 'tap'
import type { FetchResponse, SocketAddress, SocketsOwner } from '../../../../lib/io/sockets/index.js'
import type { Outcome } from '../../../../lib/runtime/actor/index.js'
import { reservePorts } from '../../../support/reservations.js'

type Connection = Parameters<SocketsOwner['connection']>[0]
export type Decide = (connection: Connection) => { endpoints: readonly SocketAddress[]; from?: string }

export interface SocketsHarness {
  ask<T>(type: string, body?: unknown): Promise<Outcome<T>>
  /** Starts an HTTP server that responds with 200 and `<method> <path>`. */
  http(): Promise<SocketAddress>
  /** Occupies a free port, as another process would. */
  occupyPort(): Promise<SocketAddress>
  stop(): void | Promise<void>
}

const timeoutMs = 60_000
const closedPort = { address: '127.0.0.1', port: 1 }

export function socketsConformance(name: string, start: (decide: Decide) => Promise<SocketsHarness>): void {
  const withHarness = async (decide: Decide, test: (harness: SocketsHarness) => Promise<void>): Promise<void> => {
    const harness = await start(decide)
    try {
      await test(harness)
    } finally {
      await harness.stop()
    }
  }
  const unwrap = async <T>(outcome: Promise<Outcome<T>>): Promise<T> => {
    const settled = await outcome
    if (!settled.ok) throw new Error(`${settled.error.code} ${settled.error.detail}`)
    return settled.value
  }
  const anyPort = { transport: 'TCP', address: '127.0.0.1', port: 0 }
  const bytes = new TextEncoder().encode('ping')
  const text = (value: Uint8Array): string => new TextDecoder().decode(value)
  const get = { scheme: 'http', method: 'GET', path: '/a', headers: {}, timeoutMs, bodyBytesMax: 1000 }

  t.test(`the ${name} sockets port conforms to the protocol`, async t => {
    await t.test('a TCP listener serves connections until it is closed', t =>
      withHarness(
        () => ({ endpoints: [] }),
        async port => {
          const listener = { ...anyPort, port: await reservePorts(), serves: 'echo' }
          const bound = await unwrap(port.ask<SocketAddress & { moved: boolean }>('listen', listener))
          t.equal(bound.moved, false)
          t.equal(
            text(
              await unwrap(
                port.ask<Uint8Array>('exchange', { ...anyPort, ...bound, bytes, timeoutMs, bodyBytesMax: 100 })
              )
            ),
            'ping'
          )
          t.hasStrict(await port.ask('dial', { ...bound, timeoutMs }), { ok: true })
          t.hasStrict(await port.ask('listen', { ...anyPort, ...bound }), {
            ok: false,
            error: { code: 'EADDRINUSE', definite: true }
          })
          t.strictSame(await port.ask('probe', { ...anyPort, ...bound }), { ok: true, value: false })
          await unwrap(port.ask('closeListener', { ...anyPort, ...bound }))
          t.hasStrict(await port.ask('dial', { ...bound, timeoutMs }), {
            ok: false,
            error: { code: 'ECONNREFUSED', definite: true }
          })
          t.strictSame(await port.ask('probe', { ...anyPort, ...bound }), { ok: true, value: true })
          t.hasStrict(await port.ask('listen', { ...anyPort, address: 'nowhere' }), {
            ok: false,
            error: { code: 'invalid' }
          })
        }
      )
    )
    await t.test('a UDP listener responds to a datagram', t =>
      withHarness(
        () => ({ endpoints: [] }),
        async port => {
          const bound = await unwrap(port.ask<SocketAddress>('listen', { ...anyPort, transport: 'UDP', serves: bytes }))
          const request = { ...bound, transport: 'UDP', bytes: new Uint8Array([1]), timeoutMs, bodyBytesMax: 100 }
          t.equal(text(await unwrap(port.ask<Uint8Array>('exchange', request))), 'ping')
        }
      )
    )
    await t.test('a connection is proxied to the endpoints that the owner chooses', async t => {
      const requests: Connection[] = []
      let endpoints: readonly SocketAddress[] = []
      const decide: Decide = connection => {
        requests.push(connection)
        return { endpoints }
      }
      await withHarness(decide, async port => {
        const server = { ...(await port.http()), allowsHost: true }
        const bound = await unwrap(port.ask<SocketAddress>('listen', anyPort))
        endpoints = [closedPort, server]
        const response = await unwrap(port.ask<FetchResponse>('fetch', { ...get, ...bound }))
        t.equal(response.status, 200)
        t.equal(text(response.body), 'GET /a')
        t.hasStrict(requests, [
          { transport: 'TCP', listener: { address: bound.address, port: bound.port }, client: { address: '127.0.0.1' } }
        ])
        endpoints = [closedPort]
        t.hasStrict(
          await port.ask('fetch', { ...get, ...bound }),
          { ok: false, error: { code: 'ECONNRESET' } },
          'the connection is reset if no endpoint accepts it'
        )
        t.hasStrict(await port.ask('fetch', { ...get, ...closedPort }), { ok: false, error: { code: 'ECONNREFUSED' } })
        t.hasStrict(await port.ask('dial', { ...server, timeoutMs }), { ok: true })
      })
    })
    await t.test('a listener is remapped if another process has its port', t =>
      withHarness(
        () => ({ endpoints: [] }),
        async port => {
          const taken = await port.occupyPort()
          const bound = await unwrap(port.ask<SocketAddress>('listen', { ...anyPort, ...taken, serves: 'echo' }))
          t.hasStrict(bound, { address: taken.address, moved: true })
          t.strictSame(await port.ask('locate', { ...anyPort, ...taken }), {
            ok: true,
            value: { address: bound.address, port: bound.port }
          })
          t.equal(
            text(
              await unwrap(
                port.ask<Uint8Array>('exchange', { ...anyPort, ...taken, bytes, timeoutMs, bodyBytesMax: 100 })
              )
            ),
            'ping'
          )
          t.hasStrict(await port.ask('listen', { ...anyPort, ...taken, mayMove: false }), {
            ok: false,
            error: { code: 'EADDRINUSE' }
          })
        }
      )
    )
  })
}
