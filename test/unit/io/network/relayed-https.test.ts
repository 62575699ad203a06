// Tests HTTPS requests through the relay that a cluster with real containers uses to reach its host.

import { once } from 'node:events'
import { get } from 'node:https'
import { text } from 'node:stream/consumers'
import { Worker } from 'node:worker_threads'
import t from 'tap'
import { ensurePki } from '../../../../lib/hosts/threads/index.js'
import { connectionOptionsFor } from '../../../../lib/io/network/index.js'
import { testdir } from '../../../support/testdir.js'

const server = `const { parentPort, workerData: { cert, key, answered } } = require('node:worker_threads')
  const server = require('node:https').createServer({ cert, key }, (_, response) => response.end('hello'))
  server.once('keylog', () => setImmediate(() => Atomics.store(answered, 0, 1) && Atomics.notify(answered, 0)))
  server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port))`

t.test('a request succeeds if the server answers the handshake before the request has its socket', async t => {
  const { certPem: cert, keyPem: key } = ensurePki({ directory: testdir(t), nowMs: Date.now() }).server
  const answered = new Int32Array(new SharedArrayBuffer(4))
  const worker = new Worker(server, { eval: true, execArgv: [], workerData: { cert, key, answered } })
  t.teardown(() => worker.terminate())
  const [port] = await once(worker, 'message')
  const options = connectionOptionsFor({ host: '127.0.0.1', port, isRelayed: true }, true)
  const createConnection = (given, done) =>
    options.createConnection(given, (error, socket) => {
      Atomics.wait(answered, 0, 0, 60_000)
      done(error, socket)
    })
  const [response] = await once(get({ ...options, createConnection, rejectUnauthorized: false }), 'response')
  t.equal(await text(response), 'hello')
})
