// Tests how the shared HTTPS transport and the client of chaos runs report a server that fails.

import { once } from 'node:events'
import { createServer } from 'node:https'
import t from 'tap'
import { ensurePki } from '../../../lib/hosts/threads/index.js'
import { HttpsTransport } from '../../../lib/io/api-transport/node/index.js'
import { isInternalFailure } from '../../../lib/testing/explore/runner/internal-failures.js'
import { ApiConnection } from '../../../lib/tools/chaos/runner/api-connection.js'
import { testdir } from '../../support/testdir.js'

const pki = await ensurePki({ directory: testdir(t), nowMs: Date.now() })
const keyPair = { cert: pki.server.certPem, key: pki.server.keyPem }
const server = createServer(keyPair, (request, response) => {
  if (request.url === '/echo') request.pipe(response)
  if (request.url === '/hang-up') request.socket.destroy()
  if (request.url === '/endless') response.write('first\n')
  if (request.url === '/cut') response.write('first\n', () => request.socket.destroy())
})
await once(server.listen(0, '127.0.0.1').unref(), 'listening')
const credentials = { server: new URL(`https://127.0.0.1:${server.address().port}`), ca: pki.caPem, ...keyPair }
const limitMs = 60_000

t.test("a silent server and a broken connection count as kabuki's own failures", async t => {
  const transport = new HttpsTransport(credentials)
  t.teardown(() => transport.close())
  t.equal(await transport.send({ method: 'GET', path: '/silent' }, 50).catch(isInternalFailure), true)
  t.equal(await transport.send({ method: 'GET', path: '/hang-up' }, limitMs).catch(isInternalFailure), true)
})

t.test('a failure is definite only if the connection was refused', async t => {
  const connection = new ApiConnection(credentials, 'HTTP/1.1')
  t.teardown(() => connection.close())
  const get = (path, timeoutMs) => connection.request({ method: 'GET', path }, timeoutMs)
  t.hasStrict(await connection.request({ method: 'DELETE', path: '/echo', body: { count: 1n } }, limitMs), {
    value: { count: 1 }
  })
  t.equal(await connection.watch('/endless', limitMs, () => false), undefined)
  for (const path of ['/silent', '/endless'])
    t.hasStrict(await get(path, 300), { error: { reason: 'timeout', definite: false } })
  t.hasStrict(await get('/cut', limitMs), { error: { reason: 'closed', definite: false } })
  server.close()
  t.hasStrict(await get('/echo', limitMs), { error: { definite: true } })
})
