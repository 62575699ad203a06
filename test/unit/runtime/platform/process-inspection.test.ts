import { spawn } from 'node:child_process'
import { once } from 'node:events'
import t from 'tap'
import { isProgramBusy, listeningPortsOf } from '../../../../lib/runtime/platform/index.js'
import { parseLsof, parseNetstat } from '../../../../lib/runtime/platform/listening-ports.js'
import { WindowsThreadStates } from '../../../../lib/runtime/platform/windows-thread-states.js'
import { until } from '../../../e2e/cli-cluster-harness.js'
import { skipUnlessUnixShell } from '../../../support/prerequisites.js'

t.test('the system reports the ports of a program, and whether it is busy', async t => {
  const script = `const server = require('net').createServer().listen(0, '127.0.0.1', () => console.log('' + server.address().port))
    process.stdin.on('data', () => { while (process.uptime() < 300); })`
  const child = spawn(process.execPath, ['-e', script], { detached: true })
  t.teardown(() => void child.kill('SIGKILL'))
  const port = Number(String(await once(child.stdout, 'data')))
  t.strictSame(listeningPortsOf(child.pid), [port])
  t.ok(await until('the program is idle', async () => (await isProgramBusy(child.pid)) === false))
  child.stdin.write('\n')
  t.ok(await until('the program is busy', () => isProgramBusy(child.pid)))
})

t.test(
  'a program is busy while a child works that it started after the last check',
  { skip: skipUnlessUnixShell },
  async t => {
    const script = `process.stdin.on('data', () =>
    require('child_process').spawn(process.execPath, ['-e', 'console.log(); while (process.uptime() < 300);'], { stdio: 'inherit' }))`
    const child = spawn(process.execPath, ['-e', script], { detached: true })
    t.teardown(() => void process.kill(-child.pid, 'SIGKILL'))
    await until('the program is idle', async () => (await isProgramBusy(child.pid)) === false)
    child.stdin.write('\n')
    await once(child.stdout, 'data')
    child.kill('SIGKILL')
    await once(child, 'exit')
    t.equal(await isProgramBusy(child.pid), true)
  }
)

t.test('the state of a program is unknown if PowerShell is missing', async t => {
  const states = new WindowsThreadStates(`${t.testdirName}/missing`)
  t.strictSame([await states.isRunnable(process.pid), await states.isRunnable(process.pid)], [undefined, undefined])
})

t.test('listening ports are read from lsof, and from netstat in any language', async t => {
  t.strictSame(parseLsof('p71\ng71\nf9\nn*:8081\nf12\nn[::1]:9443\n'), [8081, 9443])
  const rows = [
    '  TCP    0.0.0.0:8081      0.0.0.0:0        LISTENING       71',
    '  TCP    [::]:9443         [::]:0           IN ASCOLTO      71',
    '  TCP    0.0.0.0:135       0.0.0.0:0        LISTENING       171',
    '  TCP    127.0.0.1:50001   127.0.0.1:6443   ESTABLISHED     71',
    '  UDP    0.0.0.0:500       *:*                              71'
  ]
  t.strictSame(parseNetstat(rows.join('\r\n'), 71), [8081, 9443])
})
