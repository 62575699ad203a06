// Restores backups under a running cluster with the command line, and reads the effects with kubectl.

import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { TraceReader } from '../../lib/runtime/trace/index.js'
import { testdir } from '../support/testdir.js'
import { statusOf, TestCluster, until } from './cli-cluster-harness.js'

t.test('a live restore can be undone, and survives a restart and damaged members', async t => {
  const directory = testdir(t)
  const dataDir = path.join(directory, 'data')
  const file = path.join(directory, 'backup.db')
  const up = () => TestCluster.up({ dataDir, args: ['--nodes', '1'] })
  let cluster = await up()
  t.teardown(() => cluster.end('SIGKILL'))
  const restore = async (...args) =>
    JSON.parse(await cluster.kabukiOk('store', 'restore', ...args, '--live', '-o', 'json'))
  const bump = amount => [`--bump-revision=${amount}`, '--mark-compacted']
  const listPods = async () => (await cluster.get('pods')).items.map(({ metadata }) => metadata.name)
  const hasPod = async () => (await cluster.kubectl('get', 'pod', 'lost')).code === 0
  const runsPod = async () =>
    (await statusOf(cluster)).actors.some(
      ({ actor, state, exited }: any) => actor === 'container' && state === 'running' && !exited
    )

  await until('pods can be created', async () => (await cluster.kubectl('get', 'sa', 'default')).code === 0)
  await cluster.kabukiOk('store', 'save', file)
  await cluster.kubectl('run', 'lost', '--image=nginx')
  await until('the pod runs', runsPod)
  const filler = Array.from({ length: 200 }, (_, index) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: `c${index}` }
  }))
  writeFileSync(path.join(directory, 'filler.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items: filler }))
  await cluster.kubectl('create', '-f', path.join(directory, 'filler.json'))

  const bytes = readFileSync(file)
  bytes[bytes.length >> 1] ^= 1
  writeFileSync(`${file}.damaged`, bytes)
  t.match(await cluster.kabuki('store', 'restore', `${file}.damaged`, '--live'), {
    code: 1,
    stderr: /cannot be restored/
  })
  t.match(await cluster.kabuki('store', 'restore', file, '--live', '--mark-compacted'), {
    code: 1,
    stderr: /needs --bump-revision/
  })
  t.notMatch(await cluster.kabukiOk('status'), /restarted/, 'a rejected restore stops no member')

  const tracedPods = async () => {
    await cluster.kabukiOk('trace', 'save', `${file}.trace`)
    const records: any[] = new TraceReader().parseChunk(readFileSync(`${file}.trace`, 'utf8'))
    const versions = records.filter(({ what, key }) => what === 'object' && key.startsWith('pods/'))
    const latest = new Map(versions.map(({ key, object }) => [key, object]))
    return [...latest.values()]
      .filter(Boolean)
      .map(({ metadata }) => metadata.name)
      .join()
  }
  await until('the dashboard has the pod', async () => (await tracedPods()) === 'lost')

  const first = await restore(file)
  t.ok(first.revision < first.previousRevision)
  t.strictSame([await hasPod(), await listPods(), await runsPod()], [false, ['lost'], true], 'caches keep the lost pod')
  t.match(await cluster.kabukiOk('why', 'pod/lost'), /You restored the store from backup\.db.*removed the pod/s)

  await cluster.kubectl('run', 'unseen', '--image=nginx')
  await until('the dashboard follows the restored store', async () => (await tracedPods()) === 'unseen')

  await restore(first.previousFile, ...bump(1_000))
  t.ok(await hasPod(), 'the saved state undoes the restore')

  for (const machine of ['control-0', 'control-1']) {
    await cluster.kabukiOk('chaos', 'kill', `${machine}/store`, '--stay-down')
    rmSync(path.join(dataDir, 'disks', machine, 'store'), { recursive: true })
  }
  const last = await restore(file, ...bump(5_000_000_000))
  t.strictSame(last.heldMembers, ['control-0/store', 'control-1/store'])
  t.ok(existsSync(path.join(last.previousDisks, 'control-2/store')), 'what is left of a damaged store is kept')
  await cluster.kabukiOk('chaos', 'heal', '--all')
  await until('the kubelet stops the pod after the bump', async () => !(await runsPod()))
  t.strictSame(await listPods(), [])

  // The process dies when only control-0 has its new files.
  await cluster.kubectl('create', 'configmap', 'kept')
  await cluster.end()
  for (const machine of ['control-1', 'control-2'])
    for (const folder of ['disks', 'marks']) {
      const from = path.join(dataDir, folder, machine, 'store')
      mkdirSync(path.join(dataDir, 'restore', folder, machine), { recursive: true })
      cpSync(from, path.join(dataDir, 'restore', folder, machine, 'store'), { recursive: true })
      rmSync(from, { recursive: true })
    }
  const backups = path.join(dataDir, 'backups')
  const finished = readdirSync(backups)
  writeFileSync(`${first.previousFile.replace(/restore-\d{4}/, 'restore-1999')}.part`, 'unfinished')
  cluster = await up()
  t.strictSame(readdirSync(backups), finished, 'the next start removes an unfinished backup')
  const kept = await cluster.get('configmap', 'kept')
  t.ok(Number(kept.metadata.resourceVersion) > 5_000_000_000, 'the next start finishes the move')
})
