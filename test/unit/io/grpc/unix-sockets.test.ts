// Tests how the local-grpc port finds Unix sockets, and which server it calls after a socket is replaced.

import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http2'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t from 'tap'
import type { LocalSocket } from '../../../../lib/io/local-grpc/index.js'
import { createLocalGrpcPort } from '../../../../lib/io/local-grpc/node/port.js'
import { skipUnlessUnixSockets } from '../../../support/prerequisites.js'
import { PortHarness } from '../port-harness.js'

t.test(
  'calls go to the new server when a socket is recreated, even if the old server still runs',
  { skip: skipUnlessUnixSockets },
  async t => {
    const directory = mkdtempSync(join(tmpdir(), 'kabuki-test-'))
    const port = await PortHarness.start('local-grpc', async () => createLocalGrpcPort, {})
    t.teardown(() => {
      port.kill()
      rmSync(directory, { recursive: true })
    })
    const serve = async (path: string, response: number): Promise<void> => {
      rmSync(path, { force: true })
      const server = createServer().on('stream', stream => {
        stream.resume().respond({ ':status': 200 }, { waitForTrailers: true })
        stream
          .on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
          .end(Buffer.from([0, 0, 0, 0, 1, response]))
      })
      await once(server.listen(path).unref(), 'listening')
    }
    mkdirSync(join(directory, 'vendor'))
    const socket = join(directory, 'vendor', 'a.sock')
    await serve(join(directory, '.hidden.sock'), 0)
    const files = new Set<string>()
    for (const instance of [1, 2]) {
      await serve(socket, instance)
      const found = await port.askOrThrow<readonly LocalSocket[]>('sockets', { directory })
      t.strictSame(
        found.map(({ path }) => path),
        [socket]
      )
      for (const { file } of found) files.add(file)
      const response = await port.askOrThrow<Uint8Array>('call', {
        socket,
        method: '/a/b',
        message: new Uint8Array(),
        timeoutMs: 50_000
      })
      t.strictSame([...response], [instance])
    }
    t.equal(files.size, 2)
  }
)
