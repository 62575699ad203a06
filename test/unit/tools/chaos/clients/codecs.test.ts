// Tests the exchange with client processes, also against a real shell and the example clients.

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { createInterface } from 'node:readline'
import t from 'tap'
import { jsonCodec, OutputBuffer, shellCodec } from '../../../../../lib/tools/chaos/clients/codecs.js'
import { skipUnlessUnixShell } from '../../../../support/prerequisites.js'

const add = { f: 'add', value: 7, process: 0 } as const
const read = { f: 'read', value: null, process: 0 } as const

/** Returns the first response, and feeds standard output in chunks of that size. */
function decode(codec, request, stdout, stderr = '', size = Number.POSITIVE_INFINITY) {
  const [output, bytes] = [{ stdout: new OutputBuffer(), stderr: new OutputBuffer() }, Buffer.from(stdout)]
  output.stderr.add(Buffer.from(stderr))
  for (let start = 0; start < bytes.length; start += size) {
    output.stdout.add(bytes.subarray(start, start + size))
    const response = codec.decode(request, output)
    if (response !== undefined) return response
  }
}

t.test('a response is one line of JSON for the pending operation', async t => {
  t.strictSame(decode(jsonCodec, add, '\ufeff\n{"type":"fail","error":"zürück"}\r\n', '', 1), {
    kind: 'json',
    type: 'fail',
    error: 'zürück'
  })
  t.equal(decode(jsonCodec, add, '{"type":"ok"}'), undefined)
  const mistakes = [
    [add, 'connected', /not one line of JSON/],
    [add, 'null', /needs a "type"/],
    [add, jsonCodec.encode(add), /needs a "type"/],
    [add, '{"type":"ok","value":6}', /another operation/],
    [read, '{"type":"ok","f":"add"}', /another operation/],
    [add, '{"type":"ok"}\n{"type":"ok"}', /no operation/],
    [undefined, '{"type":"ok"}', /no operation/]
  ]
  for (const [request, line, reason] of mistakes)
    t.match(decode(jsonCodec, request, `${line}\n`), { kind: 'invalid', reason })
})

t.test(
  'a command can quote, read its input, redirect and exit without harming the shell',
  { skip: skipUnlessUnixShell },
  async t => {
    const input = shellCodec.encode({
      ...add,
      script: `cat; printf '%s' "it's"\necho no >&2; exec 2>/dev/null; exit 13 # done`
    })
    const { stdout, stderr } = spawnSync('sh', { input, encoding: 'utf8' })
    t.strictSame(decode(shellCodec, add, stdout, stderr, 1), {
      kind: 'command',
      code: 13,
      stdout: "it's",
      stderr: 'no\n'
    })
    t.equal(decode(shellCodec, add, stdout), undefined)
  }
)

t.test('the example client in Node keeps its connection, and tells failed from indeterminate writes', async t => {
  for (const name of ['client.mjs', 'client.py'])
    t.ok(readFileSync(`examples/databases/clients/${name}`, 'utf8').split('\n').length < 40)
  const replies = [':1\r\n', '*1\r\n$1\r\n7\r\n']
  const server = createServer(socket => {
    server.close()
    socket.on('data', () => (replies.length > 0 ? socket.write(replies.shift()) : socket.resetAndDestroy()))
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const env = { ...process.env, HOST: '127.0.0.1', PORT: String((server.address() as { port: number }).port) }
  const client = spawn(process.execPath, ['examples/databases/clients/client.mjs'], { env })
  t.teardown(() => void client.kill())
  const lines = createInterface({ input: client.stdout })[Symbol.asyncIterator]()
  for (const [request, type] of [
    [add, 'ok'],
    [read, 'ok'],
    [add, 'info'],
    [add, 'fail']
  ] as const) {
    client.stdin.write(jsonCodec.encode(request))
    t.match(decode(jsonCodec, request, `${(await lines.next()).value}\n`), {
      type,
      ...(request === read && { value: ['7'] })
    })
  }
})
