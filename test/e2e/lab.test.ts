// Tests `Lab`, the harness that emulates several machines on one host. Its faults must take real effect, and it must
// leave the host unchanged.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { Lab } from '../../build/lab/index.js'
import { unlessLong } from '../long.js'
import { until } from './cluster.js'

const obstacle = unlessLong || (Lab.obstacle(['curl']) ?? Lab.nodeObstacle())
if (obstacle !== undefined) {
  t.plan(0, obstacle)
  process.exit()
}

t.test('a lab machine can be disconnected, stopped and killed', async t => {
  const lab = await Lab.start()
  t.teardown(() => lab.stop())
  const [one, two] = [await lab.machine('one'), await lab.machine('two')]
  const serve = "http.createServer((_, answer) => answer.end(os.hostname())).listen(80, () => console.log('listens'))"
  const server = two.start(['node', '-e', serve])
  await server.printed(/listens/)
  const [timedOut, refused] = [28, 7]
  const ask = (seconds = 60) => one.attempt(['curl', '-s', `-m${seconds}`, two.address])
  t.equal((await ask()).stdout, 'two')
  two.cut()
  t.equal((await ask(1)).status, timedOut)
  two.reconnect()
  t.equal((await ask()).stdout, 'two')
  server.signal('SIGSTOP')
  t.equal((await ask(1)).status, timedOut)
  await two.run('echo kept >/etc/lab-test')
  await two.kill()
  t.equal(await server.ended, null)
  t.equal((await ask()).status, refused)
  t.equal(await two.run('cat /etc/lab-test'), 'kept\n')
  t.notOk(fs.existsSync('/etc/lab-test'))
})

t.test('a lab node cannot write kernel settings, and is cleaned up when its owner process is killed', async t => {
  const script = `const { Lab } = await import('${new URL('../../build/lab/index.js', import.meta.url)}')
    const node = await (await Lab.start()).node('far')
    const writable = await node.run('for file in /proc/sys/vm/swappiness /sys/module /; do [ ! -w $file ] || echo $file; done')
    console.log(JSON.stringify({ pid: node.pid, directory: node.directory, writable }))`
  const owner = spawn(process.execPath, ['--input-type=module', '-e', script], { stdio: ['ignore', 'pipe', 'inherit'] })
  t.teardown(() => void owner.kill('SIGKILL'))
  const { pid, directory, writable } = JSON.parse(String(await once(owner.stdout, 'data')))
  t.equal(writable, '')
  const memory = /:memory:(.*)/.exec(fs.readFileSync(`/proc/${pid}/cgroup`, 'utf8'))?.[1] ?? ''
  const traces = [`/proc/${pid}`, directory, path.join('/sys/fs/cgroup/memory', memory)]
  t.strictSame(traces.filter(fs.existsSync), traces)
  owner.kill('SIGKILL')
  await until('the process, directory and cgroup of the node are removed', async () => !traces.some(fs.existsSync))
})
