// Tests on threads that a check has a verdict, and a measure has a value, only if they rest on evidence.

import { writeFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { testdir } from '../support/testdir.js'
import { command, runNode } from './cli-cluster-harness.js'

const program = 'export default ({ signal }) => new Promise(resolve => signal.addEventListener("abort", resolve))'
const podOf = (name, image, nodeName) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: { nodeName, terminationGracePeriodSeconds: 0, containers: [{ name, image }] }
})
const manifests = [
  podOf('app', 'app', 'worker-1'),
  podOf('web', 'nginx', 'worker-2'),
  { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'counter', labels: { app: 'counter' } } }
]
const isReady = { expect: { get: 'pod/app', condition: 'Ready' } }
const write = value => ({ patch: 'configmap/counter', with: { data: { value } }, within: '1m' })
const countWrites = { count: { writes: 'configmaps', selector: 'app=counter' }, measure: 'writes' }

t.test('a run on threads withholds what it cannot know', async t => {
  const folder = testdir(t, { 'app.mjs': program })
  const cluster = await startCluster({ nodes: 2, images: [{ name: 'app', url: path.join(folder, 'app.mjs') }] })
  t.teardown(() => cluster.stop())
  async function run(...steps) {
    const file = path.join(folder, 'x.json')
    writeFileSync(file, JSON.stringify({ manifests, steps }))
    const args = ['chaos', 'run', file, '--out', folder, '--data-dir', cluster.dataDir, '-o', 'json']
    return JSON.parse((await runNode([command, ...args])).stdout)
  }
  const skew = node => ({ fault: { action: 'skew', targets: [node], by: '1s', for: '100ms' } })

  t.match((await run(skew('worker-1'), isReady)).errors[0], /JS modules keep the true time.*could have changed/)
  t.match((await run({ expect: { get: 'pods', where: { 'status.phase': 'running' } } })).errors[0], /write "Running"/)

  const exact = await run(write('1'), write('2'), countWrites, skew('worker-2'), isReady)
  t.strictSame([exact.result, exact.errors, exact.measures[0].value], ['passed', [], 2], 'no module was on that node')

  const added = { addNodes: { like: 'worker-2' } }
  const nodes = count => ({ expect: { get: 'nodes', count } })
  const grown = await run(added, nodes(3), { drain: 'worker-3' }, { removeNode: 'worker-3' }, nodes(2))
  t.strictSame([grown.result, grown.errors], ['passed', []], 'a node comes and goes')

  const other = { patch: 'namespace/default', with: { metadata: { labels: { later: 'write' } } } }
  const broken = await run(other, { fault: { action: 'kill', targets: ['apiserver'] } }, write('3'), countWrites)
  t.hasStrict(broken, { result: 'error', measures: [{ value: null }] })
  t.match(broken.errors[0], /"writes" is not known, because a watch could not be resumed/)
})
