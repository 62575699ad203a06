// What released versions offered and stored: the names and commands they had are there, and their data opens, whole.
//
// `released/` has a folder for each, named after its commit: a data directory (three stores, two nodes, stopped cleanly; the keys are of a
// throwaway authority) and a saved state of the same. `npm run test:long` adds what takes a process for each command.

import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { gunzipSync } from 'node:zlib'
import { Etcd3 } from 'etcd3'
import t, { type Test } from 'tap'
import * as kabuki from '../../lib/index.js'
import { TraceReader } from '../../lib/runtime/trace/index.js'
import { command, portStart, runNode, TestCluster, until } from './cluster.js'

const released = fileURLToPath(new URL('../../../test/e2e/released/', import.meta.url))
const read = (file: string): Buffer => readFileSync(path.join(released, file))
const rarely = { timeout: 300_000, skip: process.env.KABUKI_LONG === undefined && 'runs in test:long' }
const exported =
  'Chaos ClusterClock Codec Journal NotRunning Runtime callControl canListen claimAddresses claimDataDir controlSocketPath ensurePki freePort ' +
  'noFaults nodeAddress podCidr readFacts resumeClusterMs runWorker scaleMax serveControl serviceCidr syncedBytes undoUnsynced writeFacts writeKubeconfig'

t.test('exported names', async t => {
  for (const name of [...exported.split(' '), ...read('f9b3146d/exports.txt').toString().trim().split(',')]) t.ok(name in kabuki, name)
})

t.test('commands and their flags', rarely, async t => {
  const lines = read('f9b3146d/commands.txt').toString().trim().split('\n')
  for (const name of lines.filter(line => !line.includes(' --'))) {
    const words = name === 'kabuki' ? [] : name.split(' ')
    const { stdout } = await runNode([command, ...words, '--help'])
    t.ok(stdout.startsWith(['Usage: kabuki', ...words, ''].join(' ')), name)
    const flags = lines.filter(line => line.startsWith(`${name} --`)).map(line => line.slice(name.length + 1))
    const offered: readonly string[] = stdout.match(/--[\w-]+/g) ?? []
    t.strictSame(
      flags.filter(flag => !offered.includes(flag)),
      [],
      `flags of ${name}`
    )
  }
})

async function started(t: Test, fill: (folder: string) => unknown, args: readonly string[]): Promise<TestCluster> {
  const folder = mkdtempSync(path.join(tmpdir(), 'kabuki-released-'))
  let cluster: TestCluster | undefined
  t.teardown(async () => {
    await cluster?.end()
    rmSync(folder, { recursive: true, force: true })
  })
  await fill(folder)
  cluster = await TestCluster.up({ dataDir: path.join(folder, 'data'), args: ['--nodes', '2', ...args] })
  return cluster
}

const unpacked = (t: Test, release: string, args: readonly string[] = []): Promise<TestCluster> =>
  started(t, folder => execFileSync('tar', ['-xzf', path.join(released, release, 'data.tar.gz'), '-C', folder]), args)

function restored(t: Test, release: string): Promise<TestCluster> {
  const restore = async (folder: string): Promise<void> => {
    const file = path.join(folder, 'state.snap')
    writeFileSync(file, gunzipSync(read(`${release}/state.snap.gz`)))
    const { code, stderr } = await runNode([command, 'store', 'restore', file, '--data-dir', path.join(folder, 'data'), '--stores', '1'])
    t.equal(code, 0, stderr)
  }
  return started(t, restore, ['--stores', '1'])
}

// fcfb5f8 --------------------------------------------------------------------------------------------------

async function holds(t: Test, cluster: TestCluster): Promise<void> {
  const deployment = await cluster.get('-n', 'shop', 'deployment', 'web')
  t.equal(deployment.spec.replicas, 2)
  const { items } = await cluster.get('-n', 'shop', 'configmaps,secrets,services,pods')
  const names = items.map(({ kind, metadata }) => `${kind}/${metadata.name}`)
  for (const name of ['ConfigMap/settings', 'ConfigMap/blob', 'ConfigMap/applied', 'Service/web', 'Pod/once'])
    t.ok(names.includes(name), name)
  t.ok(names.some(name => name.startsWith('Secret/')))
  t.equal(items.find(({ metadata }) => metadata.name === 'once').status.phase, 'Succeeded')
  t.ok(
    items.some(({ metadata }) => metadata.deletionTimestamp !== undefined && metadata.finalizers?.length > 0),
    'what a finalizer holds'
  )
}

t.test('fcfb5f8: a data directory', { timeout: 300_000 }, async t => {
  const cluster = await unpacked(t, 'fcfb5f8', ['--etcd-port', String(portStart + 50)])
  await holds(t, cluster)
  const pki = (file: string) => readFileSync(path.join(cluster.dataDir, 'pki', file))
  const [host = ''] = (await cluster.status()).etcd
  const credentials = { rootCertificate: pki('ca.crt'), privateKey: pki('admin.key'), certChain: pki('admin.crt') }
  const client = new Etcd3({ hosts: host, credentials })
  t.teardown(() => client.close())
  const { kvs } = await client.get('greeting').exec()
  t.equal(kvs[0]?.version, '2')
  t.not((await client.get('leased').exec()).kvs[0]?.lease, '0')
  t.hasStrict(await client.user('ann').roles(), [{ name: 'reader' }])
})

t.test('fcfb5f8: a saved state', rarely, async t => holds(t, await restored(t, 'fcfb5f8')))

// f9b3146d -------------------------------------------------------------------------------------------------

async function holdsShop(t: Test, cluster: TestCluster): Promise<void> {
  const { items } = await cluster.get('-n', 'shop', 'tills,secrets,configmaps,cronjobs,statefulsets,rolebindings,roles,pvc,pods')
  const named = Object.fromEntries(items.map(item => [`${item.kind}/${item.metadata.name}`, item]))
  t.hasStrict(named, {
    'Till/first': { spec: { coins: 3, name: 'front' } },
    'Secret/password': { data: { word: btoa('sesame') } },
    'ConfigMap/settings': { data: { colour: 'blue' } },
    'CronJob/yearly': { spec: { schedule: '0 0 1 1 *', suspend: true } },
    'StatefulSet/ledger': { spec: { replicas: 2 } },
    'Role/reader': { rules: [{ resources: ['tills'], verbs: ['get'] }] },
    'RoleBinding/reader': { subjects: [{ name: 'ann' }] },
    'PersistentVolumeClaim/data-ledger-0': { status: { phase: 'Bound' } },
    'PersistentVolumeClaim/data-ledger-1': { status: { phase: 'Bound' } },
    'Pod/keeper': { spec: { nodeName: 'worker-1' } }
  })
  const large = createHash('sha256').update(named['ConfigMap/large'].data['big.txt']).digest('hex')
  t.equal(large, '0c34f6b4fe48ee5cd6fa243176017f148dfa1efb71a22cb1b2068db04a27fd2b')
}

t.test('f9b3146d: a data directory, with its volumes', { timeout: 300_000 }, async t => {
  const cluster = await unpacked(t, 'f9b3146d')
  await holdsShop(t, cluster)
  const said = (pod: string, script: string): Promise<string> =>
    until(`${pod} runs`, () => cluster.kubectlOk('-n', 'shop', 'exec', pod, '--', 'sh', '-c', script))
  const script = 'cd /data; cat latest; readlink latest; stat -c "%a %u:%g" books/first books'
  for (const at of [0, 1]) t.equal(await said(`ledger-${at}`, script), `entry-${at}\nbooks/first\n640 7:8\n755 0:0\n`)
  t.equal(await said('keeper', 'cat /h/note'), 'on-the-node\n')
})

t.test('f9b3146d: a saved state, whose claims are said to be empty', { timeout: 300_000 }, async t => {
  const cluster = await restored(t, 'f9b3146d')
  await holdsShop(t, cluster)
  const told = await until('both pods are told', async () => {
    const { items } = await cluster.get('-n', 'shop', 'events', '--field-selector', 'reason=VolumeDataMissing')
    return items.length === 2 && items
  })
  t.match(told[0].message, /^volume "pvc-.*" is missing on the disk of worker-\d, and begins empty/)
})

t.test('f9b3146d: a trace', async t => {
  const reader = new TraceReader()
  const records = [...reader.take(gunzipSync(read('f9b3146d/run.trace.gz')).toString()), ...reader.end()]
  const count = (kind: string): number => records.filter(({ what }) => what === kind).length
  t.strictSame(['actor', 'object', 'watch'].map(count), [110, 311, 133])
  t.ok(count('message') > 0)
})
