// Tests how the client of a chaos run handles responses that contain no objects.

import { mkdtempSync, rmSync } from 'node:fs'
import { createSecureServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import { ensurePki } from '../../../../../lib/hosts/threads/index.js'
import { ApiConnection } from '../../../../../lib/tools/chaos/runner/api-connection.js'

t.test('a watch that is rejected with a plain-text response yields no events', async t => {
  const directory = mkdtempSync(path.join(tmpdir(), 'kabuki-test-'))
  t.teardown(() => rmSync(directory, { recursive: true, force: true }))
  const pki = await ensurePki({ directory, nowMs: Date.now() })
  const keyPair = { cert: pki.server.certPem, key: pki.server.keyPem }
  const server = createSecureServer({ ...keyPair, allowHTTP1: true }, (_, response) =>
    response.writeHead(429).end('Too many requests, please try again later.\n')
  )
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  t.teardown(() => void server.close())
  const credentials = {
    server: new URL(`https://127.0.0.1:${(server.address() as AddressInfo).port}`),
    ca: pki.caPem,
    ...keyPair
  }
  for (const protocol of ['HTTP/1.1', 'HTTP/2'] as const) {
    const connection = new ApiConnection(credentials, protocol)
    const lines: string[] = []
    const error = await connection.watch('/api/v1/pods?watch=true', 60_000, line => lines.push(line) > 0)
    connection.close()
    t.hasStrict(error, { code: 429 }, protocol)
    t.strictSame(lines, [])
  }
})
