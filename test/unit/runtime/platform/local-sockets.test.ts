import { once } from 'node:events'
import * as fs from 'node:fs'
import * as net from 'node:net'
import * as path from 'node:path'
import { text } from 'node:stream/consumers'
import t, { type Test } from 'tap'
import {
  connectToLocalSocket,
  listenOnLocalSocket,
  listsWildcardListener,
  makePrivateTempFolder
} from '../../../../lib/runtime/platform/index.js'

/** The path is too long for a Unix socket, so every system uses an address file. */
async function startGreeter(t: Test) {
  const folder = makePrivateTempFolder('kabuki-test-')
  t.teardown(() => fs.rmSync(folder, { recursive: true }))
  const file = path.join(folder, 'x'.repeat(100))
  const close = await listenOnLocalSocket(file, socket => socket.end('hello').resume())
  const content = fs.readFileSync(file, 'utf8')
  return { file, close, content, address: content.split('\n')[0] }
}

t.test('a local socket serves only clients that can read its address file', async t => {
  const { file, close, address } = await startGreeter(t)
  const [silent, stranger] = [net.connect(address).resume(), net.connect(address)]
  stranger.write('0'.repeat(32))
  t.equal(await text(stranger), '')
  t.equal(await text(await connectToLocalSocket(file)), 'hello')
  await t.rejects(
    listenOnLocalSocket(file, () => undefined),
    { code: 'EADDRINUSE' }
  )
  await Promise.all([close(), once(silent, 'close')])
  t.notOk(fs.existsSync(file))
})

t.test("a client rejects another program that listens on a dead server's address", async t => {
  const { file, close, content, address } = await startGreeter(t)
  await close()
  fs.writeFileSync(file, content)
  const impostor = net.createServer(socket => socket.on('error', () => undefined).pipe(socket)).listen(address)
  await t.rejects(connectToLocalSocket(file), { code: 'ECONNREFUSED' })
  impostor.close()
})

t.test("wildcard listeners are found in the output of Windows' netstat", async t => {
  const rows = [
    'TCP  0.0.0.0:445  0.0.0.0:0  ABHÖREN',
    'TCP  [::]:80  [::]:0  ABHÖREN',
    'TCP  127.0.0.1:81  0.0.0.0:0',
    'UDP  0.0.0.0:53  *:*'
  ]
  const ports = [445, 44, 80, 81, 53].filter(port => listsWildcardListener(rows.join('\r\n  '), 'TCP', port))
  t.strictSame(ports, [445, 80])
})
