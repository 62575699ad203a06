// A cluster on threads starts from an export, and keeps its nodes at the next start.

import { globSync, readFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { testdir } from '../support/testdir.js'
import { created, listOf, node, pod, secret, workload } from '../unit/tools/exports/exported-objects.js'

const name = 'ip-10-0-0-1.internal'
const web = workload('ReplicaSet', 'web')
const objects = [node(name, { version: 'v1.35.2' }), web, pod('web-a', name, web)]

t.test('pods run as in the export, and its values reach no file', async t => {
  const folder = testdir(t, { 'prod.json': JSON.stringify(listOf(objects)) })
  const options = { from: `${folder}/prod.json`, dataDir: `${folder}/data` }
  {
    await using cluster = await startCluster(options)
    const get = (path: string) => cluster.client.request('GET', path)
    t.equal((await get('/version')).minor, '35')
    const { items } = await get('/api/v1/pods')
    t.strictSame(
      items.map(({ metadata, spec, status }) => [
        metadata.uid,
        metadata.creationTimestamp,
        spec.nodeName,
        status.phase
      ]),
      [['uid-web-a', created, name, 'Running']]
    )
  }
  await t.rejects(startCluster(options), /already holds a cluster/)
  await t.rejects(startCluster({ from: options.from, runtime: 'stand-in' }), /must be simulated/)
  {
    await using cluster = await startCluster({ dataDir: options.dataDir })
    const { items } = await cluster.client.request('GET', '/api/v1/nodes')
    t.strictSame(
      items.map(({ metadata, status }) => [metadata.name, status.allocatable.cpu]),
      [[name, '3900m']]
    )
  }
  const files = globSync(`${options.dataDir}/**`, { withFileTypes: true }).filter(entry => entry.isFile())
  t.ok(files.length > 5)
  t.strictSame(
    files.filter(entry => readFileSync(`${entry.parentPath}/${entry.name}`).includes(secret)),
    []
  )
})

t.test('the metrics API shows the usage that a table gives', async t => {
  const folder = testdir(t, { 'prod.json': JSON.stringify(listOf(objects)), 'top.txt': 'shop web-a 119m 64Mi\n' })
  await using cluster = await startCluster({ from: [`${folder}/prod.json`, `${folder}/top.txt`] })
  const list = async () => (await cluster.client.request('GET', '/apis/metrics.k8s.io/v1beta1/pods')).items
  while ((await list()).length === 0) await setTimeout(100)
  const [{ containers }] = await list()
  t.strictSame(containers[0].usage, { cpu: '119000000n', memory: '65536Ki' })
})
