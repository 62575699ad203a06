// Tests interactive sessions with a container, as in `kubectl exec` and `kubectl attach`, both over pipes and on a
// terminal.

import t from 'tap'
import type { ShellProtocol, ShellSessionRequest } from '../../../../lib/containers/shell/index.js'
import { loadShell } from '../../../../lib/containers/shell/node/port.js'
import type { HttpStreamsProtocol, SessionInput } from '../../../../lib/io/http/index.js'
import type { DeferredReply, Ref } from '../../../../lib/runtime/actor/index.js'
import { open } from '../../../../lib/runtime/actor/index.js'
import { afterFile } from '../../../support/after-file.js'
import { PortHarness } from '../../io/port-harness.js'

const limitMs = 60_000
const clientAddress = 'worker-1/client'

/** A fake client that sends input to a command and collects its output. */
class Client {
  output = ''
  end: string | undefined
  readonly #sent: SessionInput[] = []
  #waiting: ((heard: SessionInput) => void) | undefined

  send(...heard: readonly (string | SessionInput)[]): void {
    for (const one of heard) {
      const item: SessionInput = typeof one === 'string' ? { kind: 'bytes', bytes: Buffer.from(one) } : one
      const waiting = this.#waiting
      this.#waiting = undefined
      if (waiting === undefined) this.#sent.push(item)
      else waiting(item)
    }
  }

  nextInput(deliver: (heard: SessionInput) => void): void {
    const item = this.#sent.shift()
    if (item === undefined) this.#waiting = deliver
    else deliver(item)
  }

  async until(condition: () => boolean): Promise<void> {
    const startMs = performance.now()
    while (!condition()) {
      if (performance.now() - startMs > limitMs) throw new Error(`it is at ${JSON.stringify([this.output, this.end])}`)
      await new Promise(resolve => setTimeout(resolve, 2))
    }
  }
}

const clients = new Map<number, Client>()
const port = await PortHarness.start('shell', loadShell, {
  shellOutput: (_, __, { id, bytes }) => {
    logs[id] = (logs[id] ?? '') + Buffer.from(bytes).toString()
  },
  shellExit: () => undefined,
  *'test talk'(ctx, _, { client, ...request }: ShellSessionRequest & { client: Client }) {
    const opened = yield* open(ctx.port({ name: 'shell' }) as Ref<ShellProtocol>, limitMs, 'converse', request)
    if (!opened.ok) {
      client.end = opened.error.code
      return
    }
    const batch = yield* opened.value.next()
    client.end =
      batch.kind === 'items' ? String(batch.items[0]?.code) : batch.kind === 'failed' ? batch.error.detail : batch.kind
  }
})
const logs: Record<number, string> = {}
afterFile(() => port.kill())
port.startActor(clientAddress, {
  name: 'client',
  init: () => undefined,
  on: {
    hear(ctx, _, { id }) {
      const later = (ctx as { defer(): DeferredReply<SessionInput> }).defer()
      clients.get(id)?.nextInput(heard => port.tell(clientAddress, 'heard', { later, heard }))
      return later
    },
    heard: (ctx, _, { later, heard }) => ctx.reply(later, heard),
    say: (_, __, { id, bytes }) => {
      const client = clients.get(id)
      if (client !== undefined) client.output += Buffer.from(bytes).toString()
    }
  }
})

let idLast = 0
async function run(argv: readonly string[], more: object = {}): Promise<number> {
  const id = ++idLast
  await port.askOrThrow('run', { id, argv, env: {}, cwd: '/', hostname: 'pod-1', ...more })
  return id
}
function session(run: number, options: Partial<ShellSessionRequest>): Client {
  const id = ++idLast
  const client = new Client()
  clients.set(id, client)
  const all = {
    id: run,
    tty: false,
    stdin: true,
    stdout: true,
    stderr: true,
    with: { port: clientAddress as Ref<HttpStreamsProtocol>, id }
  }
  port.tell('worker-1/owner', 'test talk', { ...all, ...options, client })
  return client
}

const container = await run(['sleep', 'infinity'])
const end: SessionInput = { kind: 'end' }

t.test('an exec session without a terminal passes input, output and the exit code', async t => {
  const rows: [
    name: string,
    argv: readonly string[],
    sent: readonly (string | SessionInput)[],
    said: string,
    code: string
  ][] = [
    ['output and exit code', ['sh', '-c', 'echo out; echo err >&2; exit 3'], [], 'out\nerr\n', '3'],
    ['cat', ['cat'], ['one\n', 'two', end], 'one\ntwo', '0'],
    [
      'stdin can be redirected to a file',
      ['sh', '-c', 'cat > /tmp/f; wc -c < /tmp/f'],
      ['1234', '5678', end],
      '8\n',
      '0'
    ],
    [
      'read consumes one line and leaves the rest',
      ['sh', '-c', 'read a b; echo "[$a][$b]"; while read l; do echo "<$l>"; done'],
      ['x y z\n1\n', '2\n', end],
      '[x][y z]\n<1>\n<2>\n',
      '0'
    ],
    [
      'sh runs commands from stdin',
      ['sh'],
      ['x=5; f() { echo "f$x"; }\n', 'f; cd /tmp; false\n', 'echo $? $PWD\n', 'exit 4\n'],
      'f5\n1 /tmp\n',
      '4'
    ],
    [
      'a command can span several lines',
      ['sh'],
      ['for i in 1 2\ndo\necho $i\n', 'done\ncat <<E\nhere\nE\n', end],
      '1\n2\nhere\n',
      '0'
    ],
    [
      'an unknown command fails the exec',
      ['nosuch'],
      [],
      '',
      'failed to exec in container: OCI runtime exec failed: exec: "nosuch": executable file not found in $PATH'
    ]
  ]
  for (const [name, argv, sent, expectedOutput, code] of rows) {
    const client = session(container, { argv })
    client.send(...sent)
    await client.until(() => client.end !== undefined)
    t.strictSame([client.output, client.end], [expectedOutput, code], name)
  }
  const disconnecting = session(container, { argv: ['sh', '-c', 'echo up; sleep 1000'] })
  await disconnecting.until(() => disconnecting.output === 'up\n')
  disconnecting.send({ kind: 'gone' })
  await disconnecting.until(() => disconnecting.end !== undefined)
  t.equal(disconnecting.end, '137', 'a client that disconnects kills the command')
})

t.test('an upload is written as it arrives, and completes even if the client disconnects', async t => {
  const uploaded = async (): Promise<string> =>
    Buffer.from((await port.askOrThrow('readFile', { id: container, path: '/tmp/upload' })) ?? []).toString()
  const client = session(container, { argv: ['sh', '-c', 'cat - > /tmp/upload'] })
  client.send('hello')
  for (const untilMs = performance.now() + limitMs; (await uploaded()) !== 'hello' && performance.now() < untilMs;)
    await new Promise(resolve => setTimeout(resolve, 2))
  t.strictSame([await uploaded(), client.end], ['hello', undefined])
  client.send('x'.repeat(300_000), { kind: 'gone' })
  await client.until(() => client.end !== undefined)
  t.strictSame([(await uploaded()).length, client.end], [300_005, '0'])
})

t.test('the shell commands that k9s and Lens use open a working terminal', async t => {
  for (const script of ['command -v bash >/dev/null && exec bash || exec sh', 'clear; (bash || ash || sh)']) {
    const client = session(container, { argv: ['sh', '-c', script], tty: true })
    await client.until(() => client.output.endsWith('root@pod-1:/# '))
    client.send('echo $((6*7)); sleep 1000\r')
    await client.until(() => client.output.includes('42\r\n'))
    client.send('\x03')
    await client.until(() => client.output.endsWith('^C\r\nroot@pod-1:/# '))
    client.send('exit 0\r')
    await client.until(() => client.end !== undefined)
    t.equal(client.end, '0', script)
  }
})

t.test('Ctrl-C during a command substitution aborts the whole line', async t => {
  const client = session(container, { argv: ['bash'], tty: true })
  await client.until(() => client.output.endsWith('/# '))
  client.send('sleep 1000 $(echo $((6*7)) >&2; sleep 1000); echo late\r')
  await client.until(() => client.output.endsWith('42\r\n'))
  client.send('\x03')
  await client.until(() => client.output.endsWith('^C\r\nroot@pod-1:/# '))
  client.send('exit\r')
  await client.until(() => client.end !== undefined)
  t.equal(client.end, '130')
})

t.test('a terminal session supports resizing, line editing, history, completion and Ctrl-C', async t => {
  const client = session(container, { argv: ['sh'], tty: true })
  const type = async (keys: string, until: string): Promise<void> => {
    const from = client.output.length
    client.send(keys)
    await client.until(() => client.output.slice(from).includes(until))
  }
  await client.until(() => client.output === '/ # ')
  client.send({ kind: 'resize', columns: 111, rows: 33 })
  await type('stty size\r', '33 111\r\n/ # ')
  await type('x=1; cd /tmp; echo abX\x7fc\r', 'abc\r\n/tmp # ')
  // These keys are Up, Home, Right and Enter, which repeat the last command.
  await type('\x1b[A\x01\x1b[C\r', '/tmp # ')
  await type('export a=1; export; cd /nowhere\r', 'No such file or directory\r\n/tmp # ')
  t.match(client.output, /export a='1'\r\n/, 'the output of builtins appears immediately')
  await type('sleep 1000\r', 'sleep 1000\r\n')
  await type('\x03', '^C\r\n/tmp # ')
  await type('echo $x $?\r', '1 130\r\n/tmp # ')
  await type('half\x03', '^C\r\n/tmp # ')
  await type("echo 'a\r", '> ')
  await type("b'\r", 'a\r\nb\r\n/tmp # ')
  await type('mkdir -p deep/down deep/dark\r', '/tmp # ')
  await type('cd de\td\t', 'dark/  deep/down/\r\n/tmp # cd deep/d')
  await type('a\t\r', '/tmp/deep/dark # ')
  await type('vi note\rihello\x1b', '-- INSERT --')
  await type(':wq\r', '\x1b[?1049l/tmp/deep/dark # ')
  await type('cat no\t| less\r', '\r\nhello\r\n')
  await type('watch -n 1000 cat note\r', 'hello')
  await type('\x03', '# ')
  client.send('\x04')
  await client.until(() => client.end !== undefined)
  t.equal(client.end, '0', 'Ctrl-D exits the shell')
})

t.test("several clients can attach to a container's main process", async t => {
  const id = await run(['sh'], { stdin: true, tty: true })
  await port.askOrThrow('look', { id, path: '/' })
  const one = session(id, { tty: true })
  await one.until(() => one.output.includes('/ # '))
  one.send('echo hello\r')
  await one.until(() => one.output.includes('hello\r\n'))
  const other = session(id, { tty: true })
  await other.until(() => other.output.includes('/ # '))
  other.send('exit 5\r')
  await one.until(() => one.end !== undefined && other.end !== undefined)
  t.strictSame([one.end, other.end], ['5', '5'], 'every attached client receives the exit code')
  t.match(logs[id], /hello\r\n/, "the output also goes to the container's log")
})

t.test('the output of a nested script is streamed immediately', async t => {
  const files = { '/run.sh': '#!/bin/sh\nfor i in 1 2; do echo s$i; done\nsleep 1000\n' }
  for (const script of ['/run.sh', 'sh /run.sh', 'sh -c "echo s1; echo s2; sleep 1000"', 'f() { sh /run.sh; }; f']) {
    const id = await run(['sh', '-c', script], { files })
    const seen = new Client()
    await seen.until(() => logs[id] === 's1\ns2\n')
    t.pass(script)
    await port.askOrThrow('signal', { id, signal: 'SIGKILL' })
  }
})
