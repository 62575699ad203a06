// Tests `kabuki chaos run` on the threaded runtime. It covers the ten example experiments, steps that run commands,
// reports, and an interrupted run. These tests only run in `npm run test:long`.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { startCluster } from '../../lib/index.js'
import { TraceReader } from '../../lib/runtime/trace/index.js'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { command, runNode, runUndisturbed, until } from './cli-cluster-harness.js'

const options = { skip: skipUnlessLong }
const folder = 'examples/chaos'
const env = () => ({ PATH: `${path.dirname(kubectlPath())}:${process.env.PATH}` })
const kabuki = (...args: string[]) => runNode([command, ...args], env())

t.test(
  "an experiment's `run` commands reach the cluster, and its JUnit report and trace are written",
  options,
  async t => {
    const directory = testdir(t, {
      'x.yaml': `cluster: { nodes: 1, stores: 1 }
steps:
  - run: kubectl create configmap made --from-file=x.yaml
  - expect: { get: configmap/made }
  - fault: { action: kill, targets: [scheduler] }
  - { run: exit 3, exitCode: 3 }
  - { run: "echo slow; sleep 600", within: 1s }`
    })
    const [file, junit, trace] = ['x.yaml', 'junit.xml', 'x.trace'].map(name => path.join(directory, name))
    const { code, stdout } = await kabuki('chaos', 'run', file, '--junit', junit, '--trace', trace, '-o', 'json')
    const { checks } = JSON.parse(stdout)
    t.strictSame([code, ...checks.map(({ result }) => result)], [1, 'passed', 'passed', 'passed', 'passed', 'failed'])
    t.equal(checks[4].detail, 'it did not exit within 1.0s\nslow')
    t.match(readFileSync(junit, 'utf8'), /tests="5" failures="1"/)
    const records = new TraceReader().parseChunk(readFileSync(trace, 'utf8'))
    t.ok(records.some(record => record.what === 'history' && record.entry.action === 'kill'))

    const rejected = await kabuki('chaos', 'run', file, '--sim', '--junit', junit)
    t.hasStrict(rejected, { code: 2, stdout: '' })
    t.match(rejected.stderr, /x.yaml:3: steps\[0\].run: no outside program/)
    t.match(readFileSync(junit, 'utf8'), /errors="1"/)
    t.equal((await kabuki('chaos', 'run', file, '--check')).code, 2)
    t.equal((await kabuki('chaos', 'run', path.join(directory, 'none.yaml'))).code, 2)
  }
)

t.test(
  'the cluster uses the options in the experiment file, and host access requires --allow-host-access',
  options,
  async t => {
    const directory = testdir(t, {
      'app.mjs': 'export default () => 0',
      'x.yaml': `cluster: { nodes: 1, stores: 1, images: [{ name: app, url: app.mjs }] }
manifests: [{ apiVersion: v1, kind: Pod, metadata: { name: app }, spec: { restartPolicy: Never, containers: [{ name: app, image: app }] } }]
steps: [{ wait: { get: pod/app, where: { status.phase: Succeeded } } }]`
    })
    const rejected = await kabuki('chaos', 'run', `${directory}/x.yaml`)
    t.equal(rejected.code, 2)
    t.match(rejected.stderr, /x.yaml:1: cluster.images: runs code.*--allow-host-access/s)
    t.equal((await kabuki('chaos', 'run', `${directory}/x.yaml`, '--allow-host-access')).code, 0)
  }
)

t.test('an interrupted experiment heals its own faults and leaves other faults active', options, async t => {
  const cluster = await startCluster({ nodes: 2 })
  t.teardown(() => cluster.stop())
  const directory = testdir(t, {
    'x.yaml': `steps:
  - drain: worker-1
  - fault: { action: cut, targets: [worker-1] }
  - fault: { action: kill, targets: [store], stayDown: true }
  - run: echo $$ > part; mv part pid; exec sleep 600`
  })
  await cluster.chaos.pause('worker-2/kube-proxy')
  const [program, ...args] = [
    process.execPath,
    command,
    'chaos',
    'run',
    path.join(directory, 'x.yaml'),
    '--data-dir',
    cluster.dataDir
  ]
  const child = spawn(program, args, { stdio: 'ignore' })
  const exit = once(child, 'exit')
  await until('the last step runs', async () => existsSync(path.join(directory, 'pid')), 60_000)
  child.kill('SIGINT')
  t.strictSame(await exit, [2, null])
  t.strictSame(
    (await cluster.chaos.list()).faults.map(({ text }) => text),
    ['pause worker-2/kube-proxy']
  )
  const unschedulable = ['get', 'node', 'worker-1', '-o', 'jsonpath={.spec.unschedulable}']
  t.hasStrict(await kabuki('kubectl', '--data-dir', cluster.dataDir, ...unschedulable), { code: 0, stdout: '' })
  t.throws(() => process.kill(Number(readFileSync(path.join(directory, 'pid'), 'utf8')), 0), { code: 'ESRCH' })
})

for (const name of readdirSync(folder).filter(name => name.endsWith('.yaml')))
  t.test(name, options, async t => {
    const { code, stdout, stderr } = await runUndisturbed([command, 'chaos', 'run', path.join(folder, name)], env())
    t.equal(code, 0, 'the experiment passes on the threaded runtime', { stdout, stderr })
  })
