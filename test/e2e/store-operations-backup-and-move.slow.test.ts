// Tests how a user operates the store: saving a snapshot and restoring it as another cluster, moving the store to other
// machines, and running out of space on a real disk.

import { randomBytes } from 'node:crypto'
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { skipUnlessRoot } from '../support/root.js'
import { SmallDisk } from '../unit/io/disk/mount-small-file-system.js'
import { command, type Output, runNode, TestCluster, until } from './cli-cluster-harness.js'
import { Etcdctl, etcdctlSkipReason } from './etcdctl.js'
import { reservePorts } from './host-ports.js'

const scratch = mkdtempSync(path.join(tmpdir(), 'kabuki-store-'))
t.teardown(() => rmSync(scratch, { recursive: true, force: true }))

/** Creates a ConfigMap from a file, because a command-line argument is limited to 128 KiB. */
async function createConfigMap(cluster: TestCluster, name: string, value = 'v'): Promise<Output> {
  const file = path.join(scratch, `${name}.json`)
  writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { key: value } }))
  return cluster.kubectl('create', '-f', file)
}

async function up(t: import('tap').Test, dataDir: string, ...args: string[]): Promise<TestCluster> {
  const cluster = await TestCluster.up({ dataDir, args: ['--nodes', '1', ...args] })
  t.teardown(() => cluster.end('SIGKILL'))
  return cluster
}

const listConfigMapNames = async (cluster: TestCluster): Promise<string[]> =>
  (await cluster.get('configmaps')).items.map((item: any) => item.metadata.name as string)

t.test('a running or stopped cluster can be saved, and restored as a new cluster', async t => {
  const directory = scratch
  const [file, stoppedFile, corruptFile] = ['running.snap', 'stopped.snap', 'broken.snap'].map(name =>
    path.join(directory, name)
  ) as [string, string, string]
  const source = await up(t, path.join(directory, 'one'))
  t.equal((await createConfigMap(source, 'before', 'x'.repeat(200_000))).code, 0)
  const saved = JSON.parse(await source.kabukiOk('store', 'save', file, '-o', 'json'))
  t.hasStrict(saved, { file, bytes: statSync(file).size })
  t.equal((await createConfigMap(source, 'after')).code, 0)
  t.equal((await source.kubectl('delete', 'configmap', 'before')).code, 0)
  const last = Number((await source.get('configmap', 'after')).metadata.resourceVersion)
  t.ok(last > saved.revision)
  await source.end()
  const again = JSON.parse(await source.kabukiOk('store', 'save', stoppedFile, '-o', 'json'))
  t.ok(again.revision > last, 'the snapshot of a stopped cluster has every acknowledged write')

  const rejected = await runNode([command, 'store', 'restore', file, '--data-dir', source.dataDir])
  t.match([rejected.code, rejected.stderr], [1, /already holds a cluster/])
  const bytes = readFileSync(file)
  bytes[bytes.length >> 1] = (bytes[bytes.length >> 1] as number) ^ 1
  writeFileSync(corruptFile, bytes)
  const dataDir = path.join(directory, 'two')
  const damaged = await runNode([command, 'store', 'restore', corruptFile, '--data-dir', dataDir])
  t.match([damaged.code, damaged.stderr], [1, /cannot be restored/])
  t.notOk(existsSync(dataDir), 'a corrupt snapshot creates no data directory')

  const restored = await runNode([
    command,
    'store',
    'restore',
    file,
    '--data-dir',
    dataDir,
    '--stores',
    '1',
    '-o',
    'json'
  ])
  t.hasStrict(JSON.parse(restored.stdout), { stores: 1, revision: saved.revision, from: saved.clusterId })
  t.not(JSON.parse(restored.stdout).clusterId, saved.clusterId)
  const copy = await up(t, dataDir, '--stores', '1')
  const found = await listConfigMapNames(copy)
  t.ok(
    found.includes('before') && !found.includes('after'),
    `the restored state is the state at the time of the save: ${found}`
  )
  t.equal((await copy.get('configmap', 'before')).data.key.length, 200_000)
  t.equal((await createConfigMap(copy, 'later')).code, 0)
  t.ok(
    Number((await copy.get('configmap', 'later')).metadata.resourceVersion) > saved.revision,
    'revisions continue from the saved revision'
  )
  await copy.end()
  for (const { warnings } of [saved, JSON.parse(restored.stdout)])
    t.match(warnings.join(), /but not the files in volumes/)

  await t.test(
    'lost store files are reported at startup, and saving the remaining data needs --accept-loss',
    async t => {
      truncateSync(path.join(dataDir, 'disks/control-0/store/segment-00000001'), 1_000)
      await t.rejects(
        up(t, dataDir),
        /the store cannot start\. control-0\/store: .*segment 1 was cut short.*--accept-loss/
      )
      rmSync(path.join(dataDir, 'disks/control-0/store'), { recursive: true })
      writeFileSync(path.join(dataDir, 'disks/control-0/store'), '')
      await t.rejects(
        up(t, dataDir),
        /control-0\/store: the disk cannot be read: EEXIST/,
        'the message includes the underlying disk error'
      )
      for (const machine of ['control-0', 'control-2'])
        rmSync(path.join(source.dataDir, 'disks', machine), { recursive: true })
      const save = (...flags: string[]) =>
        runNode([command, 'store', 'save', corruptFile, '--data-dir', source.dataDir, ...flags])
      const strictSave = await save()
      t.equal(strictSave.code, 1)
      t.match(
        strictSave.stderr,
        /only 1 of 3 members are fully readable \(control-0\/store: the log is missing; control-2/
      )
      t.match((await save('--accept-loss')).stdout, /^saved revision .*\nAcknowledged writes may be missing/)
    }
  )
})

t.test(
  'the store keeps serving while it moves to other machines, and stays on them after a restart',
  { skip: skipUnlessLong },
  async t => {
    const dataDir = path.join(scratch, 'moved')
    const cluster = await up(t, dataDir)
    t.equal((await createConfigMap(cluster, 'before')).code, 0)
    const parseMembers = (text: string): unknown =>
      JSON.parse(text).members.map(({ address, isLearner }: any) => [address, isLearner])
    const voters = (...numbers: number[]): unknown => numbers.map(number => [`control-${number}/store`, false])
    let isMoving = true
    const moving = cluster
      .kabukiOk('store', 'replace', '--remove', 'control-0,control-1,control-2', '-o', 'json')
      .finally(() => {
        isMoving = false
      })
    const created = ['before']
    for (let i = 0; isMoving || i < 2; i++) {
      const { code, stderr } = await createConfigMap(cluster, `during-${i}`)
      t.equal(code, 0, `a write succeeds during the move: ${stderr}`)
      created.push(`during-${i}`)
    }
    t.strictSame(parseMembers(await moving), voters(3, 4, 5))
    t.strictSame(
      parseMembers(
        await cluster.kabukiOk('store', 'replace', '--remove', 'control-0,control-1,control-2', '-o', 'json')
      ),
      voters(3, 4, 5),
      'repeating the command changes nothing'
    )
    for (const [args, message] of [
      [
        ['--remove', 'control-9'],
        /member not found: .*control-9\/store: `kabuki store members --data-dir [^`]+` lists them/
      ],
      [['--add', 'control-0'], /control-0\/store was removed, and an address is used once: name another \(--add\)/],
      [['--remove', 'control-3,control-4,control-5', '--add', '0'], /nobody would be left who votes/],
      [[], /nobody is to come, and nobody to go/]
    ] as const) {
      const { code, stderr } = await runNode([command, 'store', 'replace', '--data-dir', dataDir, ...args])
      t.match([code, stderr], [1, message])
    }
    t.ok(
      JSON.parse(await cluster.kabukiOk('store', 'save', path.join(scratch, 'moved.snap'), '-o', 'json')).revision > 0,
      'store save reads from the new members'
    )
    await cluster.end()
    const port = reservePorts(8)
    const again = await up(t, dataDir, '--etcd-port', String(port))
    const urls = [3, 4, 5].map(index => `https://127.0.0.1:${port + index}`)
    t.match(
      again.output,
      `etcdctl --endpoints ${urls.join(',')} `,
      'the etcd gateways run on the machines of the current members'
    )
    t.strictSame((await again.status()).etcd, urls)
    const found = await listConfigMapNames(again)
    t.ok(
      created.every(name => found.includes(name)),
      `every written object exists: ${found}`
    )
    t.strictSame(
      parseMembers(await again.kabukiOk('store', 'replace', '--add', '2', '-o', 'json')),
      voters(3, 4, 5, 6, 7),
      'one command adds two members'
    )
    t.equal((await createConfigMap(again, 'after')).code, 0)
    await again.end()
  }
)

t.test('a full disk makes the cluster read-only without a crash, and writes resume when space is freed', async t => {
  const disk = SmallDisk.mount(64)
  if (disk === undefined)
    return void t.pass('the cluster survives a full disk', {
      skip: skipUnlessRoot || 'mounting a tmpfs is forbidden'
    })
  t.teardown(() => disk.unmount())
  const missing = etcdctlSkipReason()
  if (missing !== undefined) t.comment(`alarm list: ${missing}`)
  const port = reservePorts(3)
  const cluster = await up(t, path.join(disk.directory, 'data'), '--etcd-port', String(port))
  const etcd = new Etcdctl(
    cluster,
    [0, 1, 2].map(index => `https://127.0.0.1:${port + index}`)
  )
  const alarms = async (): Promise<string[]> => (await etcd.ok('alarm', 'list')).split('\n').filter(line => line !== '')
  t.equal((await createConfigMap(cluster, 'kept')).code, 0)
  const before = await cluster.status()
  const isFull = async (): Promise<boolean> =>
    (await cluster.status()).actors.some(({ actor, alarms }: any) => actor === 'store' && alarms === 'NOSPACE')
  disk.fill(true)
  const accepted: string[] = []
  for (let i = 0; ; i++) {
    // The data is random, because repetitive data would be compressed.
    const { code, stderr } = await createConfigMap(cluster, `filler-${i}`, randomBytes(450_000).toString('hex'))
    if (code === 0) accepted.push(`filler-${i}`)
    else {
      t.match(stderr, /database space exceeded/, 'the write is rejected with an out-of-space error')
      break
    }
    if (i === 20) return t.fail('the store accepted 20 MB although the disk is full')
  }
  t.ok(await isFull(), 'the status shows the NOSPACE alarm')
  if (missing === undefined) {
    await until('all three members are listed', async () => (await alarms()).length === 3)
    for (const line of await alarms()) t.match(line, /^memberID:\d+ alarm:NOSPACE/)
    t.equal(await etcd.ok('alarm', 'disarm'), '', 'a client cannot disarm the alarm of a full disk')
    t.match(await etcd.expectError('put', 'a', 'b'), 'database space exceeded')
  }
  const found = await listConfigMapNames(cluster)
  t.ok(
    ['kept', ...accepted].every(name => found.includes(name)),
    'reads are served, and include every acknowledged write'
  )
  disk.fill(false)
  await until('there is space again', async () => !(await isFull()))
  if (missing === undefined) await until('no alarm is listed', async () => (await alarms()).length === 0)
  // Each attempt has its own name, because a failed create may still have taken effect.
  let attempts = 0
  await until('a write is accepted', async () => (await createConfigMap(cluster, `after-${++attempts}`)).code === 0)
  const after = await cluster.status()
  const storeRestarts = ({ actors }: typeof after): unknown =>
    actors.filter(({ actor }) => actor === 'store').map(({ address, restarts }: any) => [address, restarts])
  t.strictSame(storeRestarts(after), storeRestarts(before), 'no store member has restarted')
  await cluster.end()
})

t.test('a restore onto a full disk says so, and changes nothing', async t => {
  const disk = SmallDisk.mount(64)
  if (disk === undefined)
    return void t.pass('a restore reports a full disk', { skip: skipUnlessRoot || 'mounting a tmpfs is forbidden' })
  t.teardown(() => disk.unmount())
  const cluster = await up(t, path.join(disk.directory, 'data'))
  const file = path.join(disk.directory, 'backup')
  await cluster.kabukiOk('store', 'save', file)
  t.equal((await createConfigMap(cluster, 'kept')).code, 0)
  disk.fill(true)
  const { code, stderr } = await cluster.kabuki('store', 'restore', file, '--live')
  t.equal(code, 1)
  t.match(stderr, /the disk of \S+ is full, so nothing was restored: free some space/)
  disk.fill(false)
  await until('the store has its data', async () => (await cluster.kubectl('get', 'configmap', 'kept')).code === 0)
  await cluster.end()
})
