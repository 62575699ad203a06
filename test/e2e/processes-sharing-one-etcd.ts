// Tests several kabuki processes on this machine that share one real etcd. They must form one cluster. The tests also
// check which processes may join, and that a rejected start changes nothing.

import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import type { Test } from 'tap'
import { readKubeconfig } from '../../lib/hosts/threads/pki/kubeconfig.js'
import { testdir } from '../support/testdir.js'
import { command, portStart, runNode, TestCluster, until } from './cli-cluster-harness.js'
import { connectHttp2, requestOverHttp2 } from './raw-requests.js'

const serviceRangeFlags = ['--service-cluster-ip-range', '10.96.0.0/16']

/** One key prefix in an etcd, together with the data directories of the members that use it. */
class SharedEtcdFixture {
  readonly #t: Test
  readonly #url: string
  readonly #prefix: string
  readonly #directory: string
  #port: number

  constructor(t: Test, url: string, prefix: string, port: number) {
    this.#t = t
    this.#url = url
    this.#prefix = prefix
    this.#directory = testdir(t)
    this.#port = port
  }

  path(name: string): string {
    return path.join(this.#directory, name)
  }

  async up(name: string, ...args: string[]): Promise<TestCluster> {
    const cluster = await TestCluster.up({
      dataDir: this.path(name),
      port: this.#port++,
      args: [...this.#args, ...args]
    })
    this.#t.teardown(() => cluster.end())
    return cluster
  }

  async assertStartRejected(expectedError: RegExp, name: string, ...args: string[]): Promise<void> {
    const state = async () => [
      hashFilesIn(this.path(name)),
      await this.callEtcd('range', 'cluster').then(({ kvs }) => kvs)
    ]
    const before = await state()
    const { code, stderr } = await runNode([
      command,
      'up',
      '--data-dir',
      this.path(name),
      '--port',
      String(this.#port),
      ...this.#args,
      ...args
    ])
    this.#t.match({ code, stderr }, { code: 1, stderr: expectedError })
    this.#t.strictSame(
      await state(),
      before,
      'the rejected start changes neither the data directory nor the cluster record'
    )
  }

  /** Reads, writes or deletes one of kabuki's keys through etcd's JSON gateway. */
  async callEtcd(
    verb: 'range' | 'put' | 'deleterange',
    name: string,
    value?: string
  ): Promise<{ kvs?: { value: string }[] }> {
    const body = JSON.stringify({ key: btoa(`${this.#prefix}/kabuki/${name}`), value: value && btoa(value) })
    return (await fetch(`${this.#url}/v3/kv/${verb}`, { method: 'POST', body })).json() as never
  }

  get #args(): string[] {
    return ['--nodes', '1', '--etcd-servers', this.#url, '--etcd-prefix', this.#prefix]
  }
}

function hashFilesIn(directory: string): string[] | undefined {
  if (!fs.existsSync(directory)) return undefined
  const files = fs.readdirSync(directory, { recursive: true, encoding: 'utf8' }).map(name => path.join(directory, name))
  return files
    .filter(file => fs.statSync(file).isFile())
    .map(file => `${file} ${createHash('sha256').update(fs.readFileSync(file)).digest('hex')}`)
}

const copyDataDir = (from: string, to: string): void =>
  fs.cpSync(from, to, { recursive: true, filter: file => !path.basename(file).startsWith('control.') })
const nodesOf = async (cluster: TestCluster): Promise<string[]> =>
  (await cluster.get('nodes')).items.map(({ metadata }: { metadata: { name: string } }) => metadata.name)
const memberNumberOf = async (cluster: TestCluster) =>
  (await cluster.status()).members?.find(({ isSelf }) => isSelf)?.number
const waitForExit = ({ process }: TestCluster) =>
  until('the process has exited', async () => process.exitCode !== null && { code: process.exitCode })

function encryptionFlags(file: string, secret: string): string[] {
  const providers = [{ aesgcm: { keys: [{ name: 'one', secret: btoa(secret.repeat(32)) }] } }]
  const head = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration' }
  fs.writeFileSync(file, JSON.stringify({ ...head, resources: [{ resources: ['secrets'], providers }] }))
  return ['--encryption-provider-config', file]
}

export async function testSeveralMembers(t: Test, url: string): Promise<void> {
  const fixture = new SharedEtcdFixture(t, url, '/several', portStart + 60)
  const first = await fixture.up('a', ...serviceRangeFlags, ...encryptionFlags(fixture.path('encryption'), 'a'))
  await first.kubectlOk('create', 'secret', 'generic', 'early', '--from-literal=a=b')
  const token = (await first.kubectlOk('create', 'token', 'default')).trim()
  await fixture.assertStartRejected(/has not exported its keys/, 'new', ...serviceRangeFlags)
  await first.kabukiOk('member', 'keys', fixture.path('keys'))
  t.equal(fs.statSync(fixture.path('keys')).mode & 0o777, 0o600)
  const joinFlags = [...serviceRangeFlags, '--member-keys', fixture.path('keys')]
  const joined = await Promise.all(['b', 'c'].map(name => fixture.up(name, ...joinFlags)))
  const numbers = await Promise.all(joined.map(memberNumberOf))
  t.strictSame(numbers.toSorted(), [1, 2], 'two members that join concurrently get different numbers')
  const [second, third] = (numbers[0] === 1 ? joined : joined.toReversed()) as [TestCluster, TestCluster]
  await assertOneCluster(t, first, second, token)

  copyDataDir(second.dataDir, fixture.path('copy'))
  await Promise.all([
    fixture.assertStartRejected(
      /member 1 on .* is already running from a copy of this data directory/,
      'copy',
      ...serviceRangeFlags
    ),
    fixture.assertStartRejected(/has a different CA/, 'stranger', ...serviceRangeFlags),
    fixture.assertStartRejected(
      /--service-cluster-ip-range: the cluster has 10.96.0.0\/16, this kabuki 10.97/,
      'range',
      ...joinFlags,
      serviceRangeFlags[0] as string,
      '10.97.0.0/16'
    ),
    fixture.assertStartRejected(
      /could not read each other's secrets/,
      'encrypted',
      ...joinFlags,
      ...encryptionFlags(fixture.path('other'), 'b')
    ),
    fixture.assertStartRejected(/no cluster is stored there/, 'typo', ...joinFlags, '--etcd-prefix', '/typo'),
    fixture.assertStartRejected(/does not hold the keys of a cluster/, 'no-keys', '--member-keys', first.kubeconfig)
  ])
  t.match(
    (await second.kabuki('clock', 'advance', '1m')).stderr,
    /this cluster has 3 members: each uses its machine's clock/
  )
  t.match((await first.kabuki('member', 'remove', '2')).stderr, /member 2 on .* is running: stop it first/)

  // Like a renewal whose response has not arrived yet, this write outdates the leaders' copies of their Leases.
  const leaderLeases = ['-n', 'kube-system', 'leases', 'kube-scheduler', 'kube-controller-manager']
  await first.kubectlOk('annotate', ...leaderLeases, 'changed=yes')
  await Promise.all([first.end(), third.end()])
  const holders = await second.kubectlOk('get', ...leaderLeases, '-o', 'jsonpath={.items[*].spec.holderIdentity}')
  t.notMatch(
    holders,
    /(^| |m2-)control-0/,
    'stopped members hold no Lease, even if it changed just before they stopped'
  )
  await until('the remaining member becomes the leader', async () =>
    (await second.status()).leaders.scheduler?.startsWith('m1-control-0/scheduler')
  )
  t.equal(await second.kabukiOk('member', 'remove', '2'), 'removed member 2, with its node\n')
  t.strictSame(await nodesOf(second), ['m1-worker-1', 'm1-worker-2', 'worker-1'])
  await fixture.assertStartRejected(
    /this data directory was removed from cluster/,
    path.basename(third.dataDir),
    ...serviceRangeFlags
  )
  await second.end('SIGKILL')
  const restarted = await fixture.up(path.basename(second.dataDir), ...serviceRangeFlags)
  t.equal(await memberNumberOf(restarted), 1)
  t.notMatch(
    restarted.output,
    /waiting up to/,
    'a member that restarts after a crash does not wait for its previous process'
  )
}

async function assertOneCluster(t: Test, first: TestCluster, second: TestCluster, token: string): Promise<void> {
  t.match(await second.kabukiOk('node', 'add'), /^added m1-worker-2/)
  t.strictSame(await nodesOf(first), ['m1-worker-1', 'm1-worker-2', 'm2-worker-1', 'worker-1'])
  const { server } = readKubeconfig(second.kubeconfig)
  const secret = await first.kubectlOk(
    'get',
    'secret',
    'early',
    '-o',
    'jsonpath={.data.a}',
    `--server=${server.origin}`
  )
  t.equal(secret, btoa('b'), 'the kubeconfig of one member works on another member, which can decrypt the Secret')
  const session = connectHttp2(readKubeconfig(second.kubeconfig))
  const review = {
    method: 'POST',
    path: '/apis/authentication.k8s.io/v1/tokenreviews',
    headers: { 'content-type': 'application/json' }
  }
  t.match(
    JSON.parse((await requestOverHttp2(session, { ...review, body: JSON.stringify({ spec: { token } }) })).text).status,
    {
      authenticated: true
    }
  )
  session.destroy()
  const pki = (name: string) =>
    new Set([first, second].map(({ dataDir }) => fs.readFileSync(path.join(dataDir, 'pki', name), 'utf8'))).size
  t.strictSame(['ca.crt', 'front-proxy-ca.crt', 'apiserver.key'].map(pki), [1, 1, 2])
  const status = await second.kabukiOk('status')
  t.match(status, /^members +0 \S+ running, 1 \S+ \(this one\), 2 \S+ running$/m)
  t.match(status, /^leaders +controller-manager control-0, scheduler control-0$/m)
}

export async function testSingleMember(t: Test, url: string): Promise<void> {
  const fixture = new SharedEtcdFixture(t, url, '/one', portStart + 80)
  const first = await fixture.up('a', '--nodes', '0')
  await first.kubectlOk('create', 'configmap', 'kept')
  await first.kabukiOk('clock', 'advance', '1s')
  t.match(
    (await first.kabuki('member', 'keys', fixture.path('keys'))).stderr,
    /cannot have a second member: its clock was advanced/
  )
  t.notOk(fs.existsSync(fixture.path('keys')))
  await first.end('SIGKILL')
  const second = await fixture.up('b', '--nodes', '0')
  t.match(await second.kubectlOk('get', 'configmaps'), 'kept', 'objects survive the loss of the data directory')

  // Simulate what a member can find after a long pause or a partition: its registration has expired and the cluster
  // record was replaced.
  const record = JSON.parse(atob((await fixture.callEtcd('range', 'cluster')).kvs?.[0]?.value ?? ''))
  await fixture.callEtcd('put', 'cluster', JSON.stringify({ ...record, authority: 'other', isShared: true }))
  await fixture.callEtcd('deleterange', 'running/0')
  t.strictSame(await waitForExit(second), { code: 1 })
  t.match(second.output, /this kabuki has stopped: cluster \S+ has a different CA/)

  await fixture.callEtcd('put', 'cluster', JSON.stringify({ format: 2 }))
  await fixture.assertStartRejected(/has format 2, and this kabuki reads format 1/, 'a')
  await fixture.callEtcd('deleterange', 'cluster')
  const third = await fixture.up('a', '--nodes', '0')
  t.match(await third.kubectlOk('get', 'configmaps'), 'kept', 'objects survive the loss of the cluster record')
}
