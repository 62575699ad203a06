// Tests when the clusters of `explore` run in the main thread of a shared process, and that they are independent there.

import { existsSync } from 'node:fs'
import t from 'tap'
import { callControl, controlSocketPath } from '../../lib/io/control/node/index.js'
import { sustainedLoadOptions } from '../../lib/runtime/threads/index.js'
import { clustersPerProcess } from '../../lib/testing/explore/runner/cluster-pool.js'
import { canUseMainThread, ExploreWorker } from '../../lib/testing/explore/runner/operator-test-cluster.js'
import { ClusterProcess, startCluster, startClusterIn } from '../../lib/testing/index.js'
import { testdir } from '../support/testdir.js'
import { until } from './cli-cluster-harness.js'

const timeout = 120_000
const steps = [{ name: 'create', objects: [] }]

t.test('the components keep their threads if a user can inject faults into them or has configured them', async t => {
  const rows: [options: object, expected: boolean][] = [
    [{}, true],
    [{ cluster: { nodes: 3, kubernetesVersion: '1.35' } }, true],
    [{ setup: () => undefined }, false],
    [{ steps: [...steps, { name: 'kill', run: () => undefined }] }, false],
    [{ cluster: { threads: 'each' } }, false],
    [{ cluster: { runtime: 'runc' } }, false],
    [{ cluster: { flags: ['--thread-memory-bytes=1000000000'] } }, false]
  ]
  for (const [options, expected] of rows)
    t.equal(canUseMainThread({ steps, ...options }), expected, JSON.stringify(options))
})

t.test('clusters share a process only if cores are scarce, and at most four do', async t => {
  const rows = [
    { jobs: 4, cores: 16, clusters: 1 },
    { jobs: 8, cores: 8, clusters: 2 },
    { jobs: 4, cores: 2, clusters: 4 },
    { jobs: 64, cores: 2, clusters: 4 }
  ]
  for (const { jobs, cores, clusters } of rows)
    t.equal(clustersPerProcess(jobs, cores), clusters, `${jobs} jobs on ${cores} cores`)
})

const ask = (cluster, method: string) =>
  callControl(controlSocketPath(cluster.dataDir), { method, params: {} }, timeout)
const phasesIn = async ({ client }) => (await client.list('v1', 'Pod')).map(({ status }) => status.phase)
const pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web' },
  spec: { containers: [{ name: 'web', image: 'example.com/web' }] }
}

async function startTwo(t) {
  const shared = new ClusterProcess(sustainedLoadOptions)
  const options = { steps, command: [process.execPath], usesMainThread: true }
  const workers = await Promise.all([ExploreWorker.start(options, shared), ExploreWorker.start(options, shared)])
  t.teardown(() => Promise.all(workers.map(worker => worker.stop())))
  return { shared, clusters: workers.map(({ cluster }) => cluster) }
}

t.test('two clusters share one thread, but not their objects or their end', async t => {
  const [first, second] = (await startTwo(t)).clusters
  const { pid } = await ask(first, 'ping')
  t.equal((await ask(second, 'ping')).pid, pid)
  for (const cluster of [first, second]) {
    await cluster.client.create(pod)
    await cluster.settled()
    t.match(await ask(cluster, 'status'), { threads: { length: 1, 0: { name: 'root/main' } } })
  }
  await first.reset()
  t.strictSame([await phasesIn(first), await phasesIn(second)], [[], ['Running']])
  await first.stop()
  await first.stop()
  await until('the first cluster is removed', async () => !existsSync(first.dataDir))
  t.strictSame(await phasesIn(second), ['Running'])
  await second.stop()
  t.notOk(existsSync(second.dataDir))
  t.throws(() => process.kill(pid, 0), { code: 'ESRCH' })
})

t.test('a cluster that cannot start does not end the others', async t => {
  const { shared, clusters } = await startTwo(t)
  await t.rejects(startClusterIn(shared, { kubernetesVersion: '1.2' }), /the cluster did not start: .*1\.2/)
  t.strictSame(await Promise.all(clusters.map(phasesIn)), [[], []])
  t.ok(shared.isRetired)
})

t.test('startCluster does not offer the main thread to users', async t => {
  const starting = startCluster({ usesMainThread: true }).then(cluster => cluster.stop())
  await t.rejects(starting, /unknown option/)
})

t.test('the output of a module is not mistaken for the startup report', async t => {
  const folder = testdir(t, { 'print.cjs': "if (require('node:worker_threads').isMainThread) console.log('loaded')" })
  const cluster = await startClusterIn(new ClusterProcess([`--require=${folder}/print.cjs`]), {
    nodes: 0,
    threads: 'one'
  })
  t.teardown(() => cluster.stop())
  t.strictSame(await phasesIn(cluster), [])
})
