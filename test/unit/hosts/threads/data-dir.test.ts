import * as fs from 'node:fs'
import type { Socket } from 'node:net'
import * as os from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import {
  claimDataDir,
  holdDataDir,
  readFacts,
  resumeClusterMs,
  writeFacts
} from '../../../../lib/hosts/threads/index.js'
import { callControl, controlSocketPath, serveControl } from '../../../../lib/io/control/node/index.js'
import { connectToLocalSocket, listenOnLocalSocket } from '../../../../lib/runtime/platform/index.js'
import { Journal, syncedBytes, undoUnsynced } from '../../../../lib/runtime/threads/index.js'
import { afterFile } from '../../../support/after-file.js'
import { assertMode } from '../../../support/host.js'
import { skipUnlessLinux, skipUnlessUnixSockets } from '../../../support/prerequisites.js'

const root = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-test-'))
afterFile(() => fs.rmSync(root, { recursive: true, force: true }))
let directories = 0
const newDirectory = (): string => {
  const directory = path.join(root, `d${++directories}`)
  fs.mkdirSync(directory)
  return directory
}
const timeoutMs = 60_000

async function startControlServer(
  dataDir: string,
  handle = async ({ method, params }: { method: string; params: unknown }): Promise<unknown> => {
    if (method === 'fail') throw new Error('it failed')
    return { method, params, pid: 4711 }
  }
) {
  const socket = controlSocketPath(dataDir)
  return { socket, close: await serveControl(socket, handle) }
}

/** Creates the file that a killed cluster leaves behind. */
async function leaveStaleSocket(socket: string): Promise<void> {
  const close = await listenOnLocalSocket(`${socket}.tmp`, () => undefined)
  fs.linkSync(`${socket}.tmp`, socket)
  await close()
}

/** Sends raw bytes, and collects the response until `until` is true or the connection closes. */
const sendRaw = async (
  socket: string,
  text: string | Buffer,
  until: (received: string) => boolean
): Promise<{ received: string; closed: boolean }> => {
  const connection = await connectToLocalSocket(socket)
  return new Promise((resolve, reject) => {
    let received = ''
    const done = (closed: boolean): void => {
      connection.destroy()
      resolve({ received, closed })
    }
    connection.write(text)
    connection.on('data', chunk => {
      received += chunk
      if (until(received)) done(false)
    })
    connection.on('close', () => done(true))
    connection.on('error', (error: NodeJS.ErrnoException) =>
      error.code === 'EPIPE' || error.code === 'ECONNRESET' ? done(true) : reject(error)
    )
  })
}

t.test('the control socket is private to its owner and responds to each line', async t => {
  const { socket, close } = await startControlServer(newDirectory())
  assertMode(t, socket, 0o600)
  t.strictSame(await callControl(socket, { method: 'ping', params: { a: 1 } }, timeoutMs), {
    method: 'ping',
    params: { a: 1 },
    pid: 4711
  })
  await t.rejects(callControl(socket, { method: 'fail', params: {} }, timeoutMs), /^it failed$/)
  const lines = (count: number) => (received: string) => received.split('\n').length > count
  const { received } = await sendRaw(socket, 'garbage\n{"method":"one"}\nnull\n{"met', lines(3))
  const responses = received
    .trim()
    .split('\n')
    .map(line => JSON.parse(line))
  t.match(responses.filter(response => 'error' in response).length, 2)
  t.hasStrict(
    responses.find(response => 'result' in response),
    { result: { method: 'one' } }
  )
  await close()
})

t.test('consecutive requests share a connection, and reach a cluster that has replaced the last one', async t => {
  const socket = controlSocketPath(newDirectory())
  const connections: Socket[] = []
  const close = await listenOnLocalSocket(socket, connection => {
    const number = connections.push(connection)
    connection.on('data', () => connection.write(`{"result":${number}}\n`))
  })
  const call = () => callControl(socket, { method: 'ping', params: {} }, timeoutMs)
  t.strictSame([await call(), await call()], [1, 1])
  connections[0].destroy() // The client has no turn in which to notice this.
  t.equal(await call(), 2)
  connections[1].destroy()
  await close()
  await t.rejects(call(), /no cluster listens/)
})

t.test('concurrent clients get their own responses, and an oversized request closes only its connection', async t => {
  const waiting: (() => void)[] = []
  const { socket, close } = await startControlServer(newDirectory(), async ({ method }) => {
    if (method === 'second') for (const go of waiting.splice(0)) go()
    else await new Promise<void>(resolve => waiting.push(resolve))
    return method
  })
  const first = callControl(socket, { method: 'first', params: {} }, timeoutMs)
  const huge = sendRaw(socket, Buffer.alloc((1 << 20) + 2, 'x'), () => false)
  t.match(await huge, { closed: true, received: /^$/ })
  while (waiting.length === 0) await new Promise(resolve => setImmediate(resolve))
  t.equal(await callControl(socket, { method: 'second', params: {} }, timeoutMs), 'second')
  t.equal(await first, 'first')
  await close()
  await t.rejects(callControl(socket, { method: 'ping', params: {} }, timeoutMs), /no cluster listens/)
})

t.test(
  'a control socket path that is too long is replaced by a short one that is unique to the cluster',
  { skip: skipUnlessUnixSockets },
  async t => {
    const long = path.join(newDirectory(), 'x'.repeat(60), 'y'.repeat(60))
    fs.mkdirSync(long, { recursive: true })
    const close = await holdDataDir(long, async request => request)
    const socket = controlSocketPath(long)
    t.ok(socket.length <= 100)
    t.equal(path.dirname(path.dirname(socket)), os.tmpdir())
    t.not(socket, controlSocketPath(`${long}2`))
    t.hasStrict(await callControl(controlSocketPath(long), { method: 'ping', params: {} }, timeoutMs), {
      method: 'ping'
    })
    await t.rejects(claimDataDir(long), /already runs/)
    await close()
  }
)

t.test('a cluster leaves nothing in the temporary directory', async t => {
  const long = path.join(newDirectory(), 'x'.repeat(100))
  const before = process.env.TMPDIR
  const temporary = newDirectory()
  process.env.TMPDIR = temporary
  t.teardown(() => {
    if (before === undefined) delete process.env.TMPDIR
    else process.env.TMPDIR = before
  })
  const scratch = path.join(long, 'scratch.tmp', 'mounts')
  fs.mkdirSync(scratch, { recursive: true })
  const release = await holdDataDir(long, async () => ({ pid: 7 }))
  t.notOk(fs.existsSync(scratch), 'the scratch files of a killed cluster are removed')
  fs.mkdirSync(scratch, { recursive: true })
  process.env.TMPDIR = newDirectory()
  await t.rejects(
    claimDataDir(long),
    /already runs .*pid 7/,
    'the running cluster is detected even with a different TMPDIR'
  )
  await release()
  t.strictSame([fs.readdirSync(temporary), fs.readdirSync(long)], [[], ['.gitignore']])
})

t.test('only one cluster can run in a data directory', async t => {
  const dataDir = path.join(newDirectory(), 'new')
  await claimDataDir(dataDir)
  assertMode(t, dataDir, 0o700)
  const { socket, close } = await startControlServer(dataDir)
  await t.rejects(claimDataDir(dataDir), {
    message: new RegExp(
      `a cluster already runs on ${dataDir.replaceAll('\\', '\\\\')} \\(pid 4711\\): .*kabuki status --data-dir.*kabuki down --data-dir`
    )
  })
  await close()
  await claimDataDir(dataDir)
  await leaveStaleSocket(socket)
  t.ok(fs.existsSync(socket))
  await claimDataDir(dataDir)
  t.notOk(fs.existsSync(socket), 'the stale socket is removed')
})

t.test('exactly one of several concurrent claims gets a data directory, and the others are rejected', async t => {
  const dataDir = path.join(newDirectory(), 'below', 'it')
  for (const state of ['new', 'exactly one claim succeeds after a killed cluster']) {
    const attempts = await Promise.allSettled(
      Array.from({ length: 8 }, (_, at) => holdDataDir(dataDir, async () => ({ pid: at })))
    )
    const held = attempts.flatMap((attempt, at) =>
      attempt.status === 'fulfilled' ? [{ at, release: attempt.value }] : []
    )
    t.equal(held.length, 1, state)
    const rejection = new RegExp(`a cluster already runs on .* \\(pid ${held[0]?.at}\\)`)
    for (const attempt of attempts) if (attempt.status === 'rejected') t.match(attempt.reason.message, rejection)
    // An open client connection must not delay the release.
    const socket = controlSocketPath(dataDir)
    await connectToLocalSocket(socket)
    await held[0]?.release()
    t.notOk(fs.existsSync(socket))
    await leaveStaleSocket(socket)
  }
})

t.test('an unusable data directory causes an error with advice', async t => {
  const file = path.join(newDirectory(), 'file')
  fs.writeFileSync(file, '')
  for (const dataDir of [file, path.join(file, 'below'), ...(skipUnlessLinux ? [] : ['/proc/kabuki'])]) {
    await t.rejects(
      claimDataDir(dataDir),
      { message: /cannot be used as a data directory \(E[A-Z]+\): choose another with --data-dir/ },
      dataDir
    )
  }
  await t.rejects(claimDataDir(''), { message: /the data directory is an empty string: set it with --data-dir/ })
})

t.test('cluster metadata is persisted, and cluster time never goes backwards', async t => {
  const dataDir = newDirectory()
  t.equal(readFacts(dataDir), undefined)
  writeFacts(dataDir, { id: 'x', clockOffsetMs: 3_600_000, clusterMs: 10_000_000 })
  const facts = readFacts(dataDir)
  t.hasStrict(facts, { id: 'x' })
  fs.writeFileSync(path.join(dataDir, 'cluster.json'), '{ torn')
  t.equal(readFacts(dataDir), undefined)
  for (const [realMs, clusterMs] of [
    [7_000_000, 10_600_000],
    [1_000_000, 10_000_000]
  ] as const) {
    t.equal(resumeClusterMs(facts, realMs), clusterMs)
  }
  t.equal(resumeClusterMs(undefined, 5), 5)
})

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

/** Returns a segment's content without its trailing zeros. */
const content = (directory: string, sequence: number): string => {
  const all = fs.readFileSync(path.join(directory, `segment-${String(sequence).padStart(8, '0')}`))
  return all.subarray(0, all.findLastIndex(byte => byte !== 0) + 1).toString()
}

t.test('a power loss discards only the unsynced writes', async t => {
  const directory = newDirectory()
  const synced = new SharedArrayBuffer(syncedBytes)
  const journal = new Journal(directory, synced)
  journal.append(bytes('kept '))
  // Simulate a crash between the write and the sync. The bytes are in the page cache, so the file shows them.
  const segment = path.join(directory, 'segment-00000001')
  const descriptor = fs.openSync(segment, 'r+')
  fs.writeSync(descriptor, bytes('lost'), 0, 4, 5)
  fs.closeSync(descriptor)
  t.equal(content(directory, 1), 'kept lost', 'a process crash alone keeps the unsynced bytes')
  fs.writeFileSync(path.join(directory, 'meta.tmp'), 'half')
  t.equal(undoUnsynced(directory, synced), 4)
  t.equal(content(directory, 1), 'kept ')
  t.notOk(fs.existsSync(path.join(directory, 'meta.tmp')))
  t.equal(undoUnsynced(directory, synced), 0)
  journal.close()
  const next = new Journal(directory, new SharedArrayBuffer(syncedBytes))
  const { segments } = next.recover()
  t.equal(segments.length, 1)
  t.ok(next.repair(1, 5))
  next.append(bytes('more'))
  t.equal(content(directory, 1), 'kept more')
  next.append(bytes('second'), 2)
  t.strictSame([content(directory, 1), content(directory, 2)], ['kept more', 'second'])
  next.close()
})

t.test('a torn write at the end of the journal is truncated by a repair', async t => {
  const directory = newDirectory()
  const journal = new Journal(directory, new SharedArrayBuffer(syncedBytes))
  journal.append(bytes('good'))
  journal.close()
  fs.appendFileSync(path.join(directory, 'segment-00000001'), 'torn')
  const next = new Journal(directory, new SharedArrayBuffer(syncedBytes))
  const found = next.recover().segments[0]?.length ?? 0
  t.equal(found, (1 << 20) + 4)
  t.notOk(next.repair(1, found + 1))
  t.notOk(next.repair(2, 0))
  t.ok(next.repair(1, 4))
  next.append(bytes(' again'))
  t.equal(content(directory, 1), 'good again')
  t.equal(next.recover().segments.length, 1)
  next.append(bytes(', and on'))
  t.equal(content(directory, 1), 'good again, and on', 'recover does not change the append position')
  next.close()
})
