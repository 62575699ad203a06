// Fills a cluster with large objects up to its quota. The cluster must then reject further objects, keep serving,
// survive a restart, support a backup, and accept writes again after deletes.
//
// The quota makes a list larger than V8's longest string, 512 MiB. `npm run bench -- full-store` fills the default
// quota of three store members.

import { randomBytes } from 'node:crypto'
import { readFileSync, rmSync } from 'node:fs'
import { get } from 'node:https'
import t, { type Test } from 'tap'
import { readKubeconfig } from '../../lib/hosts/threads/index.js'
import { type ApiError, Client, type KubernetesObject } from '../../lib/testing/index.js'
import { command, runNode, TestCluster, until } from './cli-cluster-harness.js'

const quotaMib = 600
const args = [`--store-quota-bytes=${quotaMib << 20}`, '--nodes=1', '--stores=1']
const timeout = 1_800_000
const writers = 4
const namespace = 'heavy'

/** The data is random, so that the store cannot compress it. */
const secret = (name: string): KubernetesObject => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name, namespace },
  data: { blob: randomBytes(200_000).toString('base64') }
})
/** The store compresses this data to almost nothing, but readers decompress it to its full size. */
const configMap = (name: string): KubernetesObject => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace },
  data: { text: 'x'.repeat(266_000) }
})
const crate = (name: string): KubernetesObject => ({ ...secret(name), apiVersion: 'example.com/v1', kind: 'Crate' })

/** Each of these objects either starts a controller that reads Secrets, or cannot be deleted without a write. */
const supportingManifests = `
{apiVersion: v1, kind: Namespace, metadata: {name: ${namespace}}}
---
{apiVersion: v1, kind: ResourceQuota, metadata: {name: many, namespace: ${namespace}}, spec: {hard: {count/crates.example.com: 1M}}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: nginx}]}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: crates.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Crate, plural: crates}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]`

let cluster = await TestCluster.up({ args })
let client = new Client(cluster.kubeconfig)
const { dataDir } = cluster
t.teardown(async () => {
  client.close()
  await cluster.end()
  for (const suffix of ['', '.snap', '.restored']) rmSync(dataDir + suffix, { recursive: true, force: true })
})
t.setTimeout(timeout)

/**
 * Creates objects until one is rejected, normally for the quota. Statuses 429, 503 and 504 are ignored, because a busy
 * machine can cause them.
 */
async function fillStore(make: (name: string) => KubernetesObject, prefix: string) {
  const names: string[] = []
  let rejection: ApiError | undefined
  let next = 0
  const write = async (): Promise<void> => {
    while (rejection === undefined && next < 5 * quotaMib) {
      const name = `${prefix}-${next++}`
      try {
        await client.create(make(name))
        names.push(name)
      } catch (error) {
        if (![429, 503, 504].includes((error as ApiError).status)) rejection = error as ApiError
      }
    }
  }
  await Promise.all(Array.from({ length: writers }, write))
  return { names, rejection }
}

/** Returns the size of the response that lists all Secrets, without buffering it. */
function measureListBytes(accept: string): Promise<number> {
  const { server, ...tls } = readKubeconfig(cluster.kubeconfig)
  return new Promise((resolve, reject) => {
    get(
      `${server.origin}/api/v1/namespaces/${namespace}/secrets?resourceVersion=0`,
      { ...tls, headers: { accept } },
      response => {
        let bytes = 0
        response.on('data', chunk => (bytes += chunk.length))
        response.on('end', () => resolve(bytes)).on('error', reject)
      }
    ).on('error', reject)
  })
}

async function findMissingSecrets(names: readonly string[]): Promise<string[]> {
  const table = await cluster.kubectlOk('get', 'secrets', '-n', namespace, '--no-headers')
  const listed = new Set(table.split('\n').map(line => line.split(' ')[0]))
  return names.filter(name => !listed.has(name))
}

const alarms = async (): Promise<unknown[]> => [
  ...new Set((await cluster.status()).actors.flatMap(({ alarms }) => alarms ?? []))
]

/** Defines a test that also asserts that no actor other than a controller has restarted. */
function step(title: string, run: (t: Test) => Promise<void>): void {
  t.test(title, { timeout }, async t => {
    await run(t)
    const { actors, memory } = await cluster.status()
    const restarted = actors
      .filter(({ actor, restarts }) => restarts > 0 && actor !== 'controller')
      .map(({ address }) => address)
    t.strictSame(restarted, [], 'nothing has restarted')
    const peak =
      process.platform === 'linux' &&
      /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${cluster.process.pid}/status`, 'utf8'))?.[1]
    t.comment(`resident: ${Math.round(memory.rssBytes / 2 ** 20)} MiB, at most ${Math.round(Number(peak) / 1024)} MiB`)
  })
}

let secrets: string[] = []

step('a full store rejects writes with the error of etcd, and explains how to recover', async t => {
  await client.apply(supportingManifests)
  await cluster.kubectlOk('wait', 'pod/web', '--for=condition=Ready')
  const { names, rejection } = await fillStore(secret, 'secret')
  secrets = names
  t.equal(rejection?.status, 500)
  t.match(
    rejection?.message,
    `etcdserver: mvcc: database space exceeded: the store has reached its quota of ${quotaMib} MiB. Delete`
  )
  t.ok(
    names.length * 268_000 > 0.9 * quotaMib * 2 ** 20,
    `the ${names.length} accepted Secrets fill at least 90% of the quota`
  )
  // In-flight writes also counted towards the quota, so a few more Secrets may still fit.
  await until('status shows the alarm', async () => {
    await client.create(secret(`last-${randomBytes(4).toString('hex')}`)).catch(() => undefined)
    return (await alarms()).includes('NOSPACE')
  })
  t.match((await cluster.kubectl('create', 'configmap', 'small')).stderr, /^error: .*database space exceeded/)
  await t.rejects(
    client.patch({ ...secret('secret-0'), data: { more: 'AAAA'.repeat(5_000) } }),
    /database space exceeded/
  )
})

step('a full store still serves reads, lists and deletes', async t => {
  t.strictSame(await findMissingSecrets(secrets), [])
  t.ok((await measureListBytes('application/json')) > secrets.length * 266_000)
  t.ok((await measureListBytes('application/vnd.kubernetes.protobuf')) > secrets.length * 200_000)
  t.match(
    await cluster.kubectlOk('delete', 'pod', 'web'),
    'deleted',
    'a graceful deletion succeeds, although it starts with an update'
  )
})

step('a full store accepts repeated updates of the same size', async () => {
  for (let count = 0; count < 900; count++) await client.patch(secret(`secret-${count % 10}`))
})

step('a full store keeps all acknowledged writes across a restart', async t => {
  client.close()
  await cluster.end('SIGKILL')
  cluster = await TestCluster.up({ args, dataDir })
  client = new Client(cluster.kubeconfig)
  t.comment(`up after ${Math.round(cluster.startMs / 1000)} s`)
  t.strictSame(await findMissingSecrets(secrets), [])
  await t.rejects(client.create(secret('more')), /database space exceeded/)
})

step('a full store can be saved and restored', async t => {
  const { keys } = JSON.parse(await cluster.kabukiOk('store', 'save', `${dataDir}.snap`, '-o', 'json'))
  t.ok(keys > secrets.length)
  const restoreArgs = [
    'store',
    'restore',
    `${dataDir}.snap`,
    '--data-dir',
    `${dataDir}.restored`,
    '--stores',
    '1',
    '-o',
    'json'
  ]
  t.equal(JSON.parse((await runNode([command, ...restoreArgs])).stdout).keys, keys)
})

step('deletes free up space, and objects of other kinds fill it at the same rate', async t => {
  for (const make of [configMap, crate]) {
    const { kind } = make('any')
    const deleted = secrets.splice(-Math.floor(secrets.length / 8))
    for (const name of deleted) await client.delete({ apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace } })
    await until('the alarm ends', async () => (await alarms()).length === 0)
    const { names, rejection } = await fillStore(make, 'other')
    t.match(rejection?.message, 'database space exceeded', kind)
    t.ok(
      Math.abs(names.length - deleted.length) <= 2 + deleted.length / 10,
      `the freed space holds about as many of ${kind} (${names.length}) as Secrets were deleted (${deleted.length})`
    )
  }
})

step('the namespace that fills the store can be deleted', async t => {
  await cluster.kubectlOk('delete', 'namespace', namespace)
  t.match(await cluster.kubectlOk('create', 'configmap', 'small'), 'created')
})
