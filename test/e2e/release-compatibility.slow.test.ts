// Tests that the data of every release opens without loss.
//
// `released/` has a folder for each release, named after its commit. It holds a data directory and a saved snapshot of
// the same cluster, which had three store members and two nodes, and was stopped cleanly. The keys belong to a
// throwaway certificate authority. `workloads.txt` lists the kind, name, uid and generation (or revision) of the
// workloads and pods in the snapshot.
//
// `npm run test:long` adds the upgrades, and the checks that start many processes.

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
import { kubernetesVersions, latestVersion } from '../../lib/kubernetes/feature-gates/index.js'
import { TraceReader } from '../../lib/runtime/trace/index.js'
import { skipUnlessLong } from '../support/long.js'
import { command, portStart, runNode, TestCluster, until } from './cli-cluster-harness.js'

const releasesDir = fileURLToPath(new URL('../../../test/e2e/released/', import.meta.url))
const read = (file: string): Buffer => readFileSync(path.join(releasesDir, file))
const readList = (file: string): string[] => read(file).toString().trim().split(/[,\n]/)
/** The releases whose cluster has a third node that was added. */
const recentReleases = ['9facf667', '45ac9b6c', '6d35497b8', '24a4cc5bf', '9fc3b21e6', '27ecd4436'] as const
const laterReleases = ['f9b3146d', ...recentReleases] as const
/** Only the long tests open these, because their format equals that of a later release. */
const supersededReleases = ['6d35497b8', '24a4cc5bf', '9fc3b21e6']
const longTestOptions = { timeout: 300_000, skip: skipUnlessLong }

async function startWithData(
  t: Test,
  prepareData: (folder: string) => unknown,
  args: readonly string[]
): Promise<TestCluster> {
  const folder = mkdtempSync(path.join(tmpdir(), 'kabuki-released-'))
  let cluster: TestCluster | undefined
  t.teardown(async () => {
    await cluster?.end()
    rmSync(folder, { recursive: true, force: true })
  })
  await prepareData(folder)
  cluster = await TestCluster.up({ dataDir: path.join(folder, 'data'), args: ['--nodes', '2', ...args] })
  return cluster
}

const startFromDataDir = (t: Test, release: string, args: readonly string[] = []): Promise<TestCluster> =>
  startWithData(
    t,
    folder => execFileSync('tar', ['-xzf', path.join(releasesDir, release, 'data.tar.gz'), '-C', folder]),
    args
  )

function startFromSnapshot(t: Test, release: string): Promise<TestCluster> {
  const restore = async (folder: string): Promise<void> => {
    const file = path.join(folder, 'state.snap')
    writeFileSync(file, gunzipSync(read(`${release}/state.snap.gz`)))
    const { code, stderr } = await runNode([
      command,
      'store',
      'restore',
      file,
      '--data-dir',
      path.join(folder, 'data'),
      '--stores',
      '1'
    ])
    t.equal(code, 0, stderr)
  }
  return startWithData(t, restore, ['--stores', '1'])
}

// Workloads ------------------------------------------------------------------------------------------------

/**
 * Asserts that no workload starts a rollout when the data is opened, or when the workload is replaced unchanged or gets
 * a label.
 */
async function assertNoRollout(t: Test, cluster: TestCluster, release: string): Promise<void> {
  const client = new kabuki.Client(cluster.kubeconfig)
  t.teardown(() => client.close())
  const list = async (types: readonly string[]): Promise<kabuki.KubernetesObject[]> => {
    const lists = types.map(type =>
      client.list(path.posix.dirname(type), path.posix.basename(type), { namespace: 'shop' })
    )
    return (await Promise.all(lists)).flat()
  }
  const workloads = ['apps/v1/Deployment', 'apps/v1/StatefulSet', 'apps/v1/ReplicaSet', 'batch/v1/CronJob']
  const steps: Record<string, (url: string) => unknown> = {
    opening: () => undefined,
    'a replace': url =>
      until('a replace meets no conflict', async () => client.request('PUT', url, await client.request('GET', url))),
    'a label': url => client.request('PATCH', url, { metadata: { labels: { touched: 'yes' } } }, mergePatch)
  }
  for (const [stepName, step] of Object.entries(steps)) {
    for (const { apiVersion, kind, metadata } of await list(workloads)) {
      const url = `/apis/${apiVersion}/namespaces/shop/${kind.toLowerCase()}s/${metadata.name}`
      await step(url)
      if (kind !== 'CronJob') await waitForReconcile(client, url)
    }
    const found = (await list([...workloads, 'apps/v1/ControllerRevision', 'v1/Pod']))
      .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
      // The yearly CronJob may have started a pod since the data was saved.
      .filter(({ metadata }) => !metadata.name?.startsWith('yearly-'))
      .map(
        ({ kind, metadata, revision }) =>
          `${kind} ${metadata.name} ${metadata.uid} ${revision ?? metadata.generation ?? '-'}`
      )
    t.strictSame(found.sort(), readList(`${release}/workloads.txt`), `no rollout starts after ${stepName}`)
  }
}

const mergePatch = 'application/merge-patch+json'

/**
 * Removes `observedGeneration` and waits until the controller sets it again. If the controller needs a new revision, it
 * has created it by then.
 */
async function waitForReconcile(client: kabuki.Client, url: string): Promise<void> {
  await client.request('PATCH', `${url}/status`, { status: { observedGeneration: null } }, mergePatch)
  await until(`${url} is reconciled`, async () => (await client.request('GET', url)).status.observedGeneration > 0)
}

// Release fcfb5f8 ------------------------------------------------------------------------------------------

async function assertFirstReleaseObjects(t: Test, cluster: TestCluster): Promise<void> {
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
    'an object whose deletion is blocked by a finalizer still exists'
  )
  await assertNoRollout(t, cluster, 'fcfb5f8')
}

t.test('a data directory of release fcfb5f8 opens with its objects and etcd data', async t => {
  const cluster = await startFromDataDir(t, 'fcfb5f8', ['--etcd-port', String(portStart + 50)])
  await assertFirstReleaseObjects(t, cluster)
  const pki = (file: string) => readFileSync(path.join(cluster.dataDir, 'pki', file))
  const [host = ''] = (await cluster.status()).etcd
  const credentials = { rootCertificate: pki('ca.crt'), privateKey: pki('admin.key'), certChain: pki('admin.crt') }
  const client = new Etcd3({ hosts: host.replace('127.0.0.1', 'localhost'), credentials })
  t.teardown(() => client.close())
  const { kvs } = await client.get('greeting').exec()
  t.equal(kvs[0]?.version, '2')
  t.not((await client.get('leased').exec()).kvs[0]?.lease, '0')
  t.hasStrict(await client.user('ann').roles(), [{ name: 'reader' }])
})

t.test('a snapshot of release fcfb5f8 is restored with its objects', longTestOptions, async t =>
  assertFirstReleaseObjects(t, await startFromSnapshot(t, 'fcfb5f8'))
)

// The later releases ---------------------------------------------------------------------------------------

/**
 * The expected contents of the "shop" namespace, where they differ between releases. Later releases have the same
 * objects as 9facf667.
 */
const expectedByRelease = {
  f9b3146d: {
    largeHash: '0c34f6b4fe48ee5cd6fa243176017f148dfa1efb71a22cb1b2068db04a27fd2b',
    objects: {
      'Till/first': { spec: { coins: 3, name: 'front' } },
      'CronJob/yearly': { spec: { schedule: '0 0 1 1 *', suspend: true } },
      'Role/reader': { rules: [{ resources: ['tills'], verbs: ['get'] }] },
      'RoleBinding/reader': { subjects: [{ name: 'ann' }] }
    }
  },
  '9facf667': {
    largeHash: '6a6a66a69c1bee0953483f84654bea349d4a1d5853be582a0b2e53f228e011ef',
    objects: {
      'Till/first': { spec: { coins: 3 } },
      'CronJob/yearly': { spec: { schedule: '0 0 1 1 *', suspend: false } },
      'Role/till-reader': { rules: [{ resources: ['tills'], verbs: ['get'] }] },
      'RoleBinding/ann': { subjects: [{ name: 'ann' }] }
    }
  }
}

async function assertShopObjects(
  t: Test,
  cluster: TestCluster,
  release: (typeof laterReleases)[number]
): Promise<void> {
  const expected = expectedByRelease[release === 'f9b3146d' ? release : '9facf667']
  const { items } = await cluster.get(
    '-n',
    'shop',
    'tills,secrets,configmaps,cronjobs,statefulsets,rolebindings,roles,pvc,pods'
  )
  const itemsByName = Object.fromEntries(items.map(item => [`${item.kind}/${item.metadata.name}`, item]))
  t.hasStrict(itemsByName, {
    ...expected.objects,
    'Secret/password': { data: { word: btoa('sesame') } },
    'ConfigMap/settings': { data: { colour: 'blue' } },
    'StatefulSet/ledger': { spec: { replicas: 2 } },
    'PersistentVolumeClaim/data-ledger-0': { status: { phase: 'Bound' } },
    'PersistentVolumeClaim/data-ledger-1': { status: { phase: 'Bound' } },
    'Pod/keeper': { spec: { nodeName: 'worker-1' } }
  })
  const large = createHash('sha256').update(itemsByName['ConfigMap/large'].data['big.txt']).digest('hex')
  t.equal(large, expected.largeHash)
  await assertNoRollout(t, cluster, release)
}

async function assertVolumeData(t: Test, cluster: TestCluster): Promise<void> {
  const execInPod = (pod: string, script: string): Promise<string> =>
    until(`${pod} runs`, () => cluster.kubectlOk('-n', 'shop', 'exec', pod, '--', 'sh', '-c', script))
  const script = 'cd /data; cat latest; readlink latest; stat -c "%a %u:%g" books/first books'
  for (const ordinal of [0, 1])
    t.equal(await execInPod(`ledger-${ordinal}`, script), `entry-${ordinal}\nbooks/first\n640 7:8\n755 0:0\n`)
  t.equal(await execInPod('keeper', 'cat /h/note'), 'on-the-node\n')
}

t.test('a data directory of release f9b3146d opens with its objects and volumes', async t => {
  const cluster = await startFromDataDir(t, 'f9b3146d')
  await assertVolumeData(t, cluster)
  await assertShopObjects(t, cluster, 'f9b3146d')
})

t.test(
  'a snapshot of release f9b3146d is restored, and events report that its volumes are empty',
  { skip: skipUnlessLong },
  async t => {
    const cluster = await startFromSnapshot(t, 'f9b3146d')
    await assertShopObjects(t, cluster, 'f9b3146d')
    const events = await until('both pods have a VolumeDataMissing event', async () => {
      const { items } = await cluster.get('-n', 'shop', 'events', '--field-selector', 'reason=VolumeDataMissing')
      return items.length === 2 && items
    })
    t.match(events[0].message, /^volume "pvc-.*" is missing on the disk of worker-\d, and begins empty/)
  }
)

for (const release of recentReleases) {
  t.test(
    `a data directory of release ${release} opens with its volumes and its added node`,
    { skip: ['45ac9b6c', ...supersededReleases].includes(release) && skipUnlessLong },
    async t => {
      const cluster = await startFromDataDir(t, release)
      await assertVolumeData(t, cluster)
      await assertShopObjects(t, cluster, release)
      const status = await cluster.status()
      t.hasStrict(
        status.actors.find(({ address }) => address === 'worker-3/kubelet'),
        { state: 'running' }
      )
    }
  )

  t.test(
    `a snapshot of release ${release} is restored with its objects`,
    { skip: release !== '27ecd4436' && skipUnlessLong },
    async t => assertShopObjects(t, await startFromSnapshot(t, release), release)
  )
}

/** The number of records of each kind in a release's trace. */
const traceCounts = {
  f9b3146d: { actor: 110, object: 311, watch: 133 },
  '9facf667': { actor: 674, object: 539, load: 1284, note: 14 },
  '45ac9b6c': { actor: 114, object: 312, watch: 133, load: 79, note: 9 },
  '6d35497b8': { actor: 151, object: 328, watch: 134, load: 181, note: 9 },
  '24a4cc5bf': { actor: 175, object: 333, watch: 135, load: 215, note: 10, message: 4767 },
  '9fc3b21e6': { actor: 134, object: 323, watch: 134, load: 117, note: 9, history: 155 },
  '27ecd4436': { actor: 135, object: 323, watch: 134, load: 121, note: 9, history: 155 }
}

for (const release of laterReleases) {
  t.test(`a trace of release ${release} can be read`, async t => {
    const reader = new TraceReader()
    const records = [...reader.parseChunk(gunzipSync(read(`${release}/run.trace.gz`)).toString()), ...reader.end()]
    const count = (kind: string): number => records.filter(({ what }) => what === kind).length
    for (const [kind, expected] of Object.entries(traceCounts[release])) t.equal(count(kind), expected, kind)
    t.ok(count('message') > 0)
  })
}

// Upgrades -------------------------------------------------------------------------------------------------

for (const release of ['fcfb5f8', ...laterReleases] as const) {
  if (supersededReleases.includes(release)) continue
  t.test(
    `the data of release ${release} survives each upgrade up to the latest Kubernetes version`,
    { ...longTestOptions },
    async t => {
      const folder = mkdtempSync(path.join(tmpdir(), 'kabuki-released-'))
      t.teardown(() => rmSync(folder, { recursive: true, force: true }))
      execFileSync('tar', ['-xzf', path.join(releasesDir, release, 'data.tar.gz'), '-C', folder])
      for (const version of kubernetesVersions.slice(1)) {
        await t.test(version, async t => {
          const cluster = await TestCluster.up({
            dataDir: path.join(folder, 'data'),
            args: ['--nodes=2', `--kubernetes-version=${version}`]
          })
          t.teardown(() => cluster.end())
          t.equal((await cluster.get('node', 'worker-1')).status.nodeInfo.kubeletVersion, `v${version}.0-kabuki`)
          if (release === 'fcfb5f8') return assertFirstReleaseObjects(t, cluster)
          await assertShopObjects(t, cluster, release)
          if (version === latestVersion) await assertVolumeData(t, cluster)
        })
      }
    }
  )
}
