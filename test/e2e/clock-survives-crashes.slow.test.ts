// Tests that a cluster never resumes earlier than the times in its own store.

import * as path from 'node:path'
import t from 'tap'
import { command, runNode, TestCluster, until } from './cli-cluster-harness.js'

const hourMs = 3_600_000
let stampCount = 0

async function up(t, options) {
  const cluster = await TestCluster.up({ ...options, args: ['--nodes', '1', '--stores', '1', ...(options.args ?? [])] })
  t.teardown(() => cluster.end('SIGKILL'))
  return cluster
}

/** Returns the time that the cluster gives to a new object. */
async function stampMs(cluster) {
  const format = 'jsonpath={.metadata.creationTimestamp}'
  return Date.parse(await cluster.kubectlOk('create', 'configmap', `stamp-${stampCount++}`, '-o', format))
}

const awaitStampMs = (cluster, aheadMs) =>
  until('the clock is ahead', async () => {
    const timeMs = await stampMs(cluster)
    return timeMs > Date.now() + aheadMs ? timeMs : undefined
  })

async function checkCrash(t, cluster, beforeMs) {
  await cluster.end('SIGKILL')
  const afterMs = await stampMs(await up(t, { dataDir: cluster.dataDir }))
  t.ok(afterMs >= beforeMs, `the clock resumed ${afterMs - beforeMs} ms after the last write`)
}

t.test('the clock does not go back after a crash during an advance', async t => {
  const cluster = await up(t, {})
  await cluster.kubectlOk('create', 'cronjob', 'tick', '--image=busybox', '--schedule=* * * * *', '--', 'true')
  const advance = cluster.kabuki('clock', 'advance', '10d')
  await checkCrash(t, cluster, await awaitStampMs(cluster, hourMs / 30))
  t.not((await advance).code, 0, 'the crash interrupted the advance')
})

t.test('a fast clock does not go back after a crash', async t => {
  const cluster = await up(t, { args: ['--time-scale', '60'] })
  await checkCrash(t, cluster, await awaitStampMs(cluster, hourMs / 5))
})

t.test('a restored cluster continues from the last write of its backup, and not from a later deadline', async t => {
  const source = await up(t, {})
  await source.kabukiOk('clock', 'advance', '2d')
  await source.kubectlOk('create', 'configmap', 'deadline', '--from-literal=time=2999-01-01T00:00:00Z')
  const beforeMs = await stampMs(source)
  const file = path.join(source.dataDir, 'backup.snap')
  const dataDir = path.join(source.dataDir, 'restored')
  await source.kabukiOk('store', 'save', file)
  await source.end()
  t.equal((await runNode([command, 'store', 'restore', file, '--data-dir', dataDir])).code, 0)
  const afterMs = await stampMs(await up(t, { dataDir }))
  t.ok(afterMs >= beforeMs && afterMs < beforeMs + hourMs, `it resumed ${afterMs - beforeMs} ms after the last write`)
})
