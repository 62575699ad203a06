// Tests when the clusters of `explore` run in a single thread, and that they then have no worker threads.

import t from 'tap'
import { canUseMainThread, ExploreWorker } from '../../lib/explore/runner/operator-test-cluster.js'
import { callControl, controlSocketPath } from '../../lib/io/control/node/index.js'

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
  for (const [options, expected] of rows) t.equal(canUseMainThread({ steps, ...options }), expected, JSON.stringify(options))
})

t.test('a cluster runs a pod and is reset in its main thread', { timeout: 120_000 }, async t => {
  const worker = await ExploreWorker.start({ steps, command: [process.execPath], usesMainThread: true })
  t.teardown(() => worker.stop())
  const { cluster } = worker
  const spec = { containers: [{ name: 'web', image: 'example.com/web' }] }
  await cluster.client.create({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web' }, spec })
  await cluster.settled()
  t.match(await cluster.client.list('v1', 'Pod'), [{ status: { phase: 'Running' } }])
  const { threads } = await callControl(controlSocketPath(cluster.dataDir), { method: 'status', params: {} }, 60_000)
  t.strictSame(
    threads.map(({ name }) => name),
    ['root/main']
  )
  await cluster.reset()
  t.strictSame(await cluster.client.list('v1', 'Pod'), [])
})
