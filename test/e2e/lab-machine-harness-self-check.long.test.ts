// Tests `Lab`, the harness that emulates several machines on one host. Its faults must take real effect, and it must
// leave the host unchanged.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { Lab } from '../../build/emulated-machines/index.js'
import { skipUnlessLong } from '../support/long.js'
import { until } from './cli-cluster-harness.js'

const skipReason = skipUnlessLong || (Lab.unavailableReason(['curl']) ?? Lab.nodeUnavailableReason())
if (skipReason !== undefined) {
  t.plan(0, skipReason)
  process.exit()
}

t.test('a lab machine can be disconnected, stopped and killed', async t => {
  const lab = await Lab.start()
  t.teardown(() => lab.stop())
  const [clientMachine, serverMachine] = [await lab.machine('one'), await lab.machine('two')]
  const serve = "http.createServer((_, answer) => answer.end(os.hostname())).listen(80, () => console.log('listens'))"
  const server = serverMachine.start(['node', '-e', serve])
  await server.waitForOutput(/listens/)
  const [timedOut, refused] = [28, 7]
  const curl = (seconds = 60) => clientMachine.attempt(['curl', '-s', `-m${seconds}`, serverMachine.address])
  t.equal((await curl()).stdout, 'two')
  serverMachine.cut()
  t.equal((await curl(1)).status, timedOut)
  serverMachine.reconnect()
  t.equal((await curl()).stdout, 'two')
  server.signal('SIGSTOP')
  t.equal((await curl(1)).status, timedOut)
  await serverMachine.run('echo kept >/etc/lab-test')
  await serverMachine.kill()
  t.equal(await server.ended, null)
  t.equal((await curl()).status, refused)
  t.equal(await serverMachine.run('cat /etc/lab-test'), 'kept\n')
  t.notOk(fs.existsSync('/etc/lab-test'))
})

t.test('a lab node cannot write kernel settings, and is cleaned up when its owner process is killed', async t => {
  const script = `const { Lab } = await import('${new URL('../../build/emulated-machines/index.js', import.meta.url)}')
    const node = await (await Lab.start()).node('far')
    const writable = await node.run('for file in /proc/sys/vm/swappiness /sys/module /; do [ ! -w $file ] || echo $file; done')
    console.log(JSON.stringify({ pid: node.pid, directory: node.directory, writable }))`
  const owner = spawn(process.execPath, ['--input-type=module', '-e', script], { stdio: ['ignore', 'pipe', 'inherit'] })
  t.teardown(() => void owner.kill('SIGKILL'))
  const { pid, directory, writable } = JSON.parse(String(await once(owner.stdout, 'data')))
  t.equal(writable, '')
  const memory = /:memory:(.*)/.exec(fs.readFileSync(`/proc/${pid}/cgroup`, 'utf8'))?.[1] ?? ''
  const resourcePaths = [`/proc/${pid}`, directory, path.join('/sys/fs/cgroup/memory', memory)]
  t.strictSame(resourcePaths.filter(fs.existsSync), resourcePaths)
  owner.kill('SIGKILL')
  await until(
    'the process, directory and cgroup of the node are removed',
    async () => !resourcePaths.some(fs.existsSync)
  )
})
