// What a released version offered and stored: the names it exported are there, and its data opens, whole.
//
// `released/` holds a data directory (three stores, two nodes, stopped cleanly; the keys are of a throwaway authority) and a saved state of the
// same, both written by version 0.1.0's first commit.

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { gunzipSync } from 'node:zlib'
import { Etcd3 } from 'etcd3'
import t, { type Test } from 'tap'
import * as kabuki from '../../lib/index.js'
import { command, portStart, runNode, TestCluster } from './cluster.js'

const released = fileURLToPath(new URL('../../../test/e2e/released/', import.meta.url))
const exported =
  'Chaos ClusterClock Codec Journal NotRunning Runtime callControl canListen claimAddresses claimDataDir controlSocketPath ensurePki freePort ' +
  'noFaults nodeAddress podCidr readFacts resumeClusterMs runWorker scaleMax serveControl serviceCidr syncedBytes undoUnsynced writeFacts writeKubeconfig'

t.test('exported names', async t => {
  for (const name of exported.split(' ')) t.ok(name in kabuki, name)
})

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

t.test('a data directory', { timeout: 300_000 }, async t => {
  const folder = mkdtempSync(path.join(tmpdir(), 'kabuki-released-'))
  execFileSync('tar', ['-xzf', path.join(released, 'data.tar.gz'), '-C', folder])
  const cluster = await TestCluster.up({
    dataDir: path.join(folder, 'data'),
    args: ['--nodes', '2', '--etcd-port', String(portStart + 50)]
  })
  t.teardown(async () => {
    await cluster.end()
    rmSync(folder, { recursive: true, force: true })
  })
  await holds(t, cluster)
  const pki = (file: string) => readFileSync(path.join(cluster.dataDir, 'pki', file))
  const [host = ''] = (await cluster.status()).etcd
  const credentials = { rootCertificate: pki('ca.crt'), privateKey: pki('admin.key'), certChain: pki('admin.crt') }
  const client = new Etcd3({ hosts: host, credentials })
  t.teardown(() => client.close())
  const { kvs } = await client.get('greeting').exec()
  t.equal(kvs[0]?.version, '2')
  t.not((await client.get('leased').exec()).kvs[0]?.lease, '0')
  t.match(await client.user('ann').roles(), [{ name: 'reader' }])
})

t.test('a saved state', { timeout: 300_000 }, async t => {
  const folder = mkdtempSync(path.join(tmpdir(), 'kabuki-released-'))
  const file = path.join(folder, 'state.snap')
  writeFileSync(file, gunzipSync(readFileSync(path.join(released, 'state.snap.gz'))))
  const dataDir = path.join(folder, 'data')
  const { code, stderr } = await runNode([command, 'store', 'restore', file, '--data-dir', dataDir, '--stores', '1'])
  t.equal(code, 0, stderr)
  const cluster = await TestCluster.up({ dataDir, args: ['--nodes', '2', '--stores', '1'] })
  t.teardown(async () => {
    await cluster.end()
    rmSync(folder, { recursive: true, force: true })
  })
  await holds(t, cluster)
})
