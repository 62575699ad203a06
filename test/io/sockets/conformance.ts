// Tests the behaviour that the real and the simulated sockets port have in common.

import t from 'tap'
import type { FetchResponse, SocketAddress, SocketsOwner } from '../../../lib/io/sockets/index.js'
import type { Outcome } from '../../../lib/runtime/actor/index.js'

type Connection = Parameters<SocketsOwner['connection']>[0]
export type Decide = (connection: Connection) => { endpoints: readonly SocketAddress[]; from?: string }

export interface SocketsHarness {
  ask<T>(type: string, body?: unknown): Promise<Outcome<T>>
  /** Starts an HTTP server that responds with 200 and `<method> <path>`. */
  http(): Promise<SocketAddress>
  /** Occupies a free port, as another process would. */
  taken(): Promise<SocketAddress>
  stop(): void | Promise<void>
}

const timeoutMs = 60_000
const nowhere = { address: '127.0.0.1', port: 1 }

export function socketsConformance(name: string, start: (decide: Decide) => Promise<SocketsHarness>): void {
  const within = async (decide: Decide, test: (harness: SocketsHarness) => Promise<void>): Promise<void> => {
    const harness = await start(decide)
    try {
      await test(harness)
    } finally {
      await harness.stop()
    }
  }
  const must = async <T>(outcome: Promise<Outcome<T>>): Promise<T> => {
    const settled = await outcome
    if (!settled.ok) throw new Error(`${settled.error.code} ${settled.error.detail}`)
    return settled.value
  }
  const any = { transport: 'TCP', address: '127.0.0.1', port: 0 }
  const bytes = new TextEncoder().encode('ping')
  const text = (value: Uint8Array): string => new TextDecoder().decode(value)
  const get = { scheme: 'http', method: 'GET', path: '/a', headers: {}, timeoutMs, bodyBytesMax: 1000 }

  t.test(`the ${name} sockets port conforms to the protocol`, async t => {
    await t.test('a TCP listener serves connections until it is closed', t =>
      within(
        () => ({ endpoints: [] }),
        async port => {
          const at = await must(port.ask<SocketAddress & { moved: boolean }>('listen', { ...any, serves: 'echo' }))
          t.equal(at.moved, false)
          t.equal(text(await must(port.ask<Uint8Array>('exchange', { ...any, ...at, bytes, timeoutMs, bodyBytesMax: 100 }))), 'ping')
          t.hasStrict(await port.ask('dial', { ...at, timeoutMs }), { ok: true })
          t.hasStrict(await port.ask('listen', { ...any, ...at }), { ok: false, error: { code: 'EADDRINUSE', definite: true } })
          t.strictSame(await port.ask('probe', { ...any, ...at }), { ok: true, value: false })
          await must(port.ask('closeListener', { ...any, ...at }))
          t.hasStrict(await port.ask('dial', { ...at, timeoutMs }), { ok: false, error: { code: 'ECONNREFUSED', definite: true } })
          t.strictSame(await port.ask('probe', { ...any, ...at }), { ok: true, value: true })
          t.hasStrict(await port.ask('listen', { ...any, address: 'nowhere' }), { ok: false, error: { code: 'invalid' } })
        }
      )
    )
    await t.test('a UDP listener responds to a datagram', t =>
      within(
        () => ({ endpoints: [] }),
        async port => {
          const at = await must(port.ask<SocketAddress>('listen', { ...any, transport: 'UDP', serves: bytes }))
          const request = { ...at, transport: 'UDP', bytes: new Uint8Array([1]), timeoutMs, bodyBytesMax: 100 }
          t.equal(text(await must(port.ask<Uint8Array>('exchange', request))), 'ping')
        }
      )
    )
    await t.test('a connection is proxied to the endpoints that the owner chooses', async t => {
      const asked: Connection[] = []
      let endpoints: readonly SocketAddress[] = []
      const decide: Decide = connection => {
        asked.push(connection)
        return { endpoints }
      }
      await within(decide, async port => {
        const server = { ...(await port.http()), allowsHost: true }
        const at = await must(port.ask<SocketAddress>('listen', any))
        endpoints = [nowhere, server]
        const response = await must(port.ask<FetchResponse>('fetch', { ...get, ...at }))
        t.equal(response.status, 200)
        t.equal(text(response.body), 'GET /a')
        t.hasStrict(asked, [{ transport: 'TCP', listener: { address: at.address, port: at.port }, client: { address: '127.0.0.1' } }])
        endpoints = [nowhere]
        t.hasStrict(
          await port.ask('fetch', { ...get, ...at }),
          { ok: false, error: { code: 'ECONNRESET' } },
          'the connection is reset if no endpoint accepts it'
        )
        t.hasStrict(await port.ask('fetch', { ...get, ...nowhere }), { ok: false, error: { code: 'ECONNREFUSED' } })
        t.hasStrict(await port.ask('dial', { ...server, timeoutMs }), { ok: true })
      })
    })
    await t.test('a listener is remapped if another process has its port', t =>
      within(
        () => ({ endpoints: [] }),
        async port => {
          const taken = await port.taken()
          const at = await must(port.ask<SocketAddress>('listen', { ...any, ...taken, serves: 'echo' }))
          t.hasStrict(at, { address: taken.address, moved: true })
          t.strictSame(await port.ask('locate', { ...any, ...taken }), { ok: true, value: { address: at.address, port: at.port } })
          t.equal(text(await must(port.ask<Uint8Array>('exchange', { ...any, ...taken, bytes, timeoutMs, bodyBytesMax: 100 }))), 'ping')
          t.hasStrict(await port.ask('listen', { ...any, ...taken, mayMove: false }), { ok: false, error: { code: 'EADDRINUSE' } })
        }
      )
    )
  })
}
