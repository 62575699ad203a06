// Tests that a StorageVersionMigration rewrites stored objects after the encryption key or a CRD's storage version has
// changed.

import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import t from 'tap'
import { findCondition } from '../../lib/kubernetes/object/index.js'
import { type RunningCluster, startCluster } from '../../lib/testing/index.js'
import { skipUnlessLong } from '../support/long.js'
import { until } from './cli-cluster-harness.js'

const skip = skipUnlessLong

const home = fs.mkdtempSync(`${tmpdir()}/kabuki-migration-`)
let cluster: RunningCluster
t.teardown(async () => {
  await cluster?.stop()
  fs.rmSync(home, { recursive: true, force: true })
})

async function restartWithKeys(...keyNames: string[]): Promise<void> {
  await cluster?.stop()
  const keys = keyNames.map(name => ({ name, secret: btoa(name.padEnd(32)) }))
  const resources = [{ resources: ['secrets'], providers: [{ aesgcm: { keys } }] }]
  fs.writeFileSync(
    `${home}/keys.json`,
    JSON.stringify({ apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration', resources })
  )
  const flags = [`--encryption-provider-config=${home}/keys.json`]
  cluster = await startCluster({
    kubernetesVersion: '1.37',
    runtime: 'simulated',
    threads: 'one',
    dataDir: `${home}/data`,
    flags
  })
}

/** Runs a migration to its end, and returns the message of its final condition. */
async function migrate(group: string, resource: string, waitMs = 0): Promise<string | undefined> {
  const base = {
    apiVersion: 'storagemigration.k8s.io/v1',
    kind: 'StorageVersionMigration',
    metadata: { name: '', generateName: 'm-' }
  }
  const migration = await cluster.client.create({ ...base, spec: { resource: { group, resource } } })
  if (waitMs > 0) await cluster.advance(waitMs)
  const finished = await cluster.client.until(
    migration,
    current => findCondition(current?.status.conditions, 'Running')?.status === 'False'
  )
  return finished?.status.conditions[1].message
}

t.before(() => restartWithKeys('old'))

t.test('the old encryption key can be removed after a migration', { skip }, async t => {
  await cluster.client.apply(
    Array.from({ length: 20 }, (_, index) => ({ apiVersion: 'v1', kind: 'Secret', metadata: { name: `s${index}` } }))
  )
  await restartWithKeys('new', 'old')
  t.equal(await migrate('', 'secrets'), 'Migration completed')
  await restartWithKeys('new')
  t.equal((await cluster.client.list('v1', 'Secret', { namespace: 'default' })).length, 20)
})

t.test("a CRD's old stored version is removed only after a successful migration", async t => {
  const { client } = cluster
  const crd = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'gears.example.com' }
  }
  const applyCrd = (storageVersion: string) => {
    const versions = ['v1', 'v2'].map(name => ({
      name,
      served: true,
      storage: name === storageVersion,
      schema: { openAPIV3Schema: { type: 'object' } }
    }))
    return client.apply({
      ...crd,
      spec: { group: 'example.com', scope: 'Namespaced', names: { plural: 'gears', kind: 'Gear' }, versions }
    })
  }
  await applyCrd('v1')
  const gear = await until('a Gear can be created', () =>
    client.create({ apiVersion: 'example.com/v1', kind: 'Gear', metadata: { name: 'a' } }).catch(() => undefined)
  )
  await applyCrd('v2')
  const migratorPatchRule = {
    user: 'system:serviceaccount:kube-system:storage-version-migrator-controller',
    verb: 'patch',
    resource: 'gears',
    times: 1
  }
  await cluster.chaos.api({ ...migratorPatchRule, fail: 403 })
  t.match(await migrate('example.com', 'gears'), /^1\/1 not yet migrated/)
  t.strictSame((await client.read(crd)).status.storedVersions, ['v1', 'v2'])

  await cluster.chaos.api({ ...migratorPatchRule, fail: 500 })
  t.strictSame(await Promise.all([1, 2].map(() => migrate('example.com', 'gears'))), [
    'Migration completed',
    'Migration completed'
  ])
  const { metadata } = await client.read(gear)
  t.not(metadata.resourceVersion, gear.metadata.resourceVersion)
  t.equal(metadata.generation, 1)
  const { status } = await client.read(crd)
  t.strictSame(status.storedVersions, ['v2'])
  t.match(findCondition(status.conditions, 'StorageMigrating'), { status: 'False', reason: 'MigrationSucceeded' })
})

t.test('a migration fails for a resource that is unknown or cannot be listed', async t => {
  t.match(await migrate('', 'bindings'), /does not support discovery operations/)
  t.equal(await migrate('example.com', 'absent', 60_000), 'resource does not exist in discovery')
})
