// Tests a cluster that stores its state in a real etcd:
// - When the etcd leader dies during a rollout, writes continue and a watch neither misses nor repeats events.
// - The cluster can connect to an etcd that requires client certificates.
// - Several kabuki processes can share one key prefix.
// - An unusable etcd produces a helpful error.

import { mkdirSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { readKubeconfig } from '../../lib/hosts/threads/pki/kubeconfig.js'
import { ensurePki } from '../../lib/hosts/threads/pki/pki.js'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { findEtcd, RealEtcd } from '../unit/store/storage/real-etcd.js'
import { command, portStart, runNode, TestCluster, until } from './cli-cluster-harness.js'
import { assertGearResourceIntact, createGearResource } from './gear-custom-resource.js'
import { testSeveralMembers, testSingleMember } from './processes-sharing-one-etcd.js'
import { connectHttp2, requestOverHttp2 } from './raw-requests.js'

const etcdBinary = findEtcd()
const timeoutMs = 600_000
const longTest = { timeout: timeoutMs, skip: skipUnlessLong }
const configMaps = '/api/v1/namespaces/default/configmaps'
const writes = 120

interface WatchEvent {
  readonly type: string
  readonly object: { readonly metadata: { readonly name: string; readonly resourceVersion: string } }
}

/** Opens a watch on ConfigMaps over HTTP/2. The watch is expected to stay open until the test closes it. */
function watch(cluster: TestCluster, resourceVersion: string) {
  const session = connectHttp2(readKubeconfig(cluster.kubeconfig))
  const stream = session.request({ ':path': `${configMaps}?watch=1&resourceVersion=${resourceVersion}` })
  const changes: WatchEvent[] = []
  let partialLine = ''
  let ended = false
  stream.setEncoding('utf8').on('data', (text: string) => {
    const lines = (partialLine + text).split('\n')
    partialLine = lines.pop() as string
    changes.push(...lines.map(line => JSON.parse(line) as WatchEvent))
  })
  stream.on('close', () => {
    ended = true
  })
  return { changes, ended: () => ended, close: () => session.destroy() }
}

/** Creates `count` ConfigMaps sequentially, and retries any write whose outcome is indeterminate. */
async function createConfigMaps(
  cluster: TestCluster,
  count: number,
  onCreated: (index: number) => void
): Promise<void> {
  const session = connectHttp2(readKubeconfig(cluster.kubeconfig))
  for (let index = 0; index < count; index++) {
    const name = `c-${index}`
    const body = JSON.stringify({ metadata: { name }, data: { index: String(index) } })
    const headers = { 'content-type': 'application/json' }
    await until(`${name} created`, async () => {
      const { status, text } = await requestOverHttp2(session, { method: 'POST', path: configMaps, headers, body })
      if (status === 201 || status === 409) return true // A 409 means that an earlier, indeterminate attempt succeeded.
      if (status !== 500 && status !== 504) throw new Error(text)
      return false
    })
    onCreated(index)
  }
  session.destroy()
}

const usageErrorCases: readonly (readonly [args: string[], says: RegExp])[] = [
  [['--etcd-servers', '127.0.0.1:2379'], /http:\/\/host:port or https:\/\/host:port/],
  [['--etcd-servers', 'http://127.0.0.1:1', '--stores', '3'], /cannot be used with option '--stores/],
  [['--etcd-servers', 'http://127.0.0.1:1', '--etcd-port', '2379'], /cannot be used with option '--etcd-port/],
  [
    ['--etcd-servers', 'https://127.0.0.1:1', '--etcd-certfile', 'x'],
    /--etcd-certfile and --etcd-keyfile must be used together/
  ],
  [['--etcd-servers', 'https://127.0.0.1:1', '--etcd-cafile', '/nowhere'], /\/nowhere does not exist/],
  [['--etcd-cafile', '/nowhere'], /require --etcd-servers/],
  [['--member-keys', '/nowhere'], /add --etcd-servers/],
  [['--etcd-servers', 'http://127.0.0.1:1'], /cannot reach etcd at http:\/\/127\.0\.0\.1:1: .*ECONNREFUSED/]
]

const up = (...args: string[]) => runNode([command, 'up', '--ephemeral', '--nodes', '0', ...args])

if ('missing' in etcdBinary)
  t.test('a cluster runs on a real etcd', { skip: etcdBinary.missing }, async () => undefined)
else {
  // One of these cases waits for an unreachable etcd until it times out, so they run in parallel with the other tests.
  const outcomes = Promise.all(usageErrorCases.map(([args], at) => up('--port', String(portStart + 20 + at), ...args)))

  t.test(
    'writes, rollouts and watches continue when the leader of a three-member etcd dies',
    { skip: skipUnlessLong },
    async t => {
      const etcd = await RealEtcd.start(etcdBinary.etcd, 3)
      t.teardown(() => etcd.stop())
      const dataDir = testdir(t)
      const cluster = await TestCluster.up({
        dataDir: path.join(dataDir, 'data'),
        args: ['--etcd-servers', etcd.urls.join(',')]
      })
      t.teardown(() => cluster.end())
      t.match(cluster.output, `stored in   ${etcd.urls.join(',')} under /registry`)
      t.match(await cluster.kabukiOk('status'), `stored in    ${etcd.urls.join(',')} under /registry`)
      const { actors } = await cluster.status()
      t.strictSame(
        actors.filter(({ actor }) => actor === 'store'),
        []
      )
      t.match(
        actors.find(({ actor }) => actor === 'etcd-storage'),
        {
          address: 'control-0/etcd-storage',
          state: 'running',
          ready: true,
          version: /^3\./,
          endpoint: /^http:\/\/127\.0\.0\.1:/
        }
      )
      await cluster.kubectlOk('create', 'deployment', 'web', '--image=nginx', '--replicas=3')
      await cluster.kubectlOk('rollout', 'status', 'deployment/web')

      await createGearResource(t, cluster)
      const { metadata } = await cluster.get('configmaps')
      const watched = watch(cluster, metadata.resourceVersion)
      const rollout = (async () => {
        await cluster.kubectlOk('scale', 'deployment/web', '--replicas=5')
        return cluster.kubectlOk('rollout', 'status', 'deployment/web')
      })()
      let killed: Promise<void> | undefined
      await createConfigMaps(cluster, writes, index => {
        if (index === writes / 4) killed = etcd.leader().then(leader => etcd.kill(leader))
      })
      await killed
      await rollout
      const { items } = await cluster.get('configmaps')
      const expectedEvents = (items as WatchEvent['object'][])
        .filter(({ metadata }) => metadata.name.startsWith('c-'))
        .map(({ metadata }) => `${metadata.resourceVersion} ADDED ${metadata.name}`)
        .sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))
      t.equal(expectedEvents.length, writes)
      const receivedEvents = () => watched.changes.filter(({ object }) => object.metadata.name.startsWith('c-'))
      await until('the watch has received all events', async () => receivedEvents().length >= writes)
      t.strictSame(
        receivedEvents().map(
          ({ type, object }) => `${object.metadata.resourceVersion} ${type} ${object.metadata.name}`
        ),
        expectedEvents
      )
      t.equal(watched.ended(), false, 'the watch stays open throughout')
      watched.close()
      await assertGearResourceIntact(t, cluster)
    }
  )

  t.test(
    'requests wait for a paused etcd, and the cache keeps what a restore has removed from etcd',
    longTest,
    async t => {
      const etcd = await RealEtcd.start(etcdBinary.etcd, 1)
      t.teardown(() => etcd.stop())
      const args = ['--nodes', '0', '--etcd-servers', await etcd.leader()]
      const cluster = await TestCluster.up({ dataDir: path.join(testdir(t), 'data'), args })
      t.teardown(() => cluster.end())
      const session = connectHttp2(readKubeconfig(cluster.kubeconfig))
      t.teardown(() => session.destroy())
      const headers = { 'content-type': 'application/json' }
      const post = (name: string) =>
        requestOverHttp2(session, {
          method: 'POST',
          path: configMaps,
          headers,
          body: JSON.stringify({ metadata: { name } })
        })
      const get = (path: string) => requestOverHttp2(session, { method: 'GET', path })
      const [url] = etcd.urls as [string]
      const restore = await etcd.backUp(url)
      await until('the apiserver reconnects to etcd', async () => (await get(configMaps)).status === 200)

      await etcd.pause(url, true)
      const pendingRequests = Promise.all([post('slow'), get(configMaps)])
      await sleep(3_500) // This is longer than the timeout for a read or write to a member of kabuki's own store.
      await etcd.pause(url, false)
      t.strictSame(
        (await pendingRequests).map(({ status }) => status),
        [201, 200]
      )

      for (let index = 0; index < 50; index++) await post(`filler-${index}`)
      await restore()
      await until('a get reads the restored etcd', async () => (await get(`${configMaps}/slow`)).status === 404)
      t.equal((await post('fresh')).status, 201)
      t.equal((await get(`${configMaps}/fresh`)).status, 200)
      const { text } = await get(configMaps)
      t.match(text, /"slow"/, 'a list has the lost object')
      t.notMatch(text, /"fresh"/, 'a list lacks the new object')
    }
  )

  t.test('a cluster connects to an etcd that requires certificates, and reports wrong certificates', async t => {
    const directory = testdir(t)
    const nowMs = Date.now()
    const createPkiFiles = async (name: string) => {
      const pki = await ensurePki({ directory: path.join(directory, name), hosts: ['127.0.0.1'], nowMs })
      const outputDir = path.join(directory, `${name}-files`)
      mkdirSync(outputDir)
      const file = (name: string, pem: string): string => {
        writeFileSync(path.join(outputDir, name), pem)
        return path.join(outputDir, name)
      }
      return {
        server: {
          caFile: file('ca', pki.caPem),
          certFile: file('cert', pki.server.certPem),
          keyFile: file('key', pki.server.keyPem)
        },
        ca: ['--etcd-cafile', file('client-ca', pki.caPem)],
        client: [
          '--etcd-certfile',
          file('client-cert', pki.admin.certPem),
          '--etcd-keyfile',
          file('client-key', pki.admin.keyPem)
        ]
      }
    }
    const [trusted, untrusted] = [await createPkiFiles('own'), await createPkiFiles('other')]
    const etcd = await RealEtcd.start(etcdBinary.etcd, 1, trusted.server)
    t.teardown(() => etcd.stop())
    const servers = ['--etcd-servers', etcd.urls.join(',')]
    const started = TestCluster.up({
      dataDir: path.join(directory, 'data'),
      port: portStart + 40,
      args: ['--nodes', '1', ...servers, ...trusted.ca, ...trusted.client, '--etcd-prefix', 'elsewhere']
    })
    const badCertificateResults = await Promise.all(
      [[...untrusted.ca, ...trusted.client], [...trusted.ca, ...untrusted.client], trusted.ca, []].map((args, at) =>
        up('--port', String(portStart + 50 + at), ...servers, ...args)
      )
    )
    for (const { code, stderr } of badCertificateResults) {
      t.equal(code, 1)
      t.match(stderr, /the certificates do not work with etcd at https:\/\/127\.0\.0\.1:/)
    }
    const cluster = await started
    t.teardown(() => cluster.end())
    t.notMatch(cluster.output, /DEP0123/, 'an IP address is not sent as the TLS server name, which Node 25 rejects')
    t.match(await cluster.kubectlOk('get', 'nodes', '--no-headers'), /^worker-1 +Ready/m)
  })

  t.test('kabuki processes run as cluster members on a shared etcd', longTest, async t => {
    const etcd = await RealEtcd.start(etcdBinary.etcd, 1)
    t.teardown(() => etcd.stop())
    const url = await etcd.leader()
    await t.test('several members form one cluster', t => testSeveralMembers(t, url))
    await t.test('a single member works alone', t => testSingleMember(t, url))
  })

  t.test('invalid etcd flags produce an error that explains the problem', async t => {
    for (const [at, { code, stderr }] of (await outcomes).entries()) {
      t.equal(code, 1, String(usageErrorCases[at]?.[0]))
      t.match(stderr, usageErrorCases[at]?.[1])
      t.notMatch(stderr, /\n\s+at /, 'the error has no stack trace')
    }
  })
}
