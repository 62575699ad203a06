// Tests real containers end to end with `kabuki up --runtime runc`, a registry and kubectl. When root runs the long
// tests, the cluster runs as an ordinary user.

import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import { isLong, skipUnlessLong } from '../support/long.js'
import { TestCluster, until } from './cli-cluster-harness.js'
import { findUserWithSubuids, registrySkipReason } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

const skipReason = registrySkipReason()
if (skipReason !== undefined) {
  t.plan(0, skipReason)
  process.exit()
}

const uid = isLong ? findUserWithSubuids() : undefined
const skip = skipUnlessLong || (uid === undefined && 'no ordinary user has a range in /etc/subuid')
const registry = await startRegistry(skip ? ['busybox'] : ['busybox', 'nginx', 'redis', 'postgres'])
const home = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-containers-'))
const dataDir = path.join(home, 'data')
if (uid !== undefined) fs.chownSync(home, uid, uid)
const env = { XDG_CACHE_HOME: path.join(home, 'cache') }
const up = () =>
  TestCluster.up({ args: ['--runtime', 'runc', '--nodes', '2'], dataDir, env, ...(uid !== undefined && { uid }) })
let cluster = await up()
t.teardown(async () => {
  await Promise.all([cluster.end(), registry.stop()])
  fs.rmSync(home, { recursive: true, force: true })
})

async function apply(...items: object[]): Promise<void> {
  const file = path.join(home, 'manifest.json')
  fs.writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  await cluster.kubectlOk('apply', '-f', file)
}

const ready = (...pods: string[]) =>
  cluster.kubectlOk('wait', '--for=create', '--for=condition=Ready', ...pods.map(name => `pod/${name}`))
const inPod = async (name: string, ...argv: string[]) => (await cluster.kubectlOk('exec', name, '--', ...argv)).trim()
const pod = (name: string, container: object, spec = {}) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, labels: { app: name } },
  spec: { containers: [{ name: 'main', ...container }], terminationGracePeriodSeconds: 1, ...spec }
})
const service = (name: string, port: number) => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name },
  spec: { selector: { app: name }, ports: [{ port }] }
})

t.test('a real pod and a stand-in reach each other by their Services', async t => {
  const script = 'echo "$0 $$$$"; mkdir /www; uname -r >/www/index.html; exec httpd -f -p 8080 -h /www'
  const real = {
    image: registry.image('busybox'),
    command: ['sh', '-c', script, 'first'],
    readinessProbe: { httpGet: { port: 8080 } }
  }
  await apply(
    pod('real', real, { nodeName: 'worker-1' }),
    pod('played', { image: 'nginx' }, { nodeName: 'worker-2', runtimeClassName: 'stand-in' }),
    service('real', 8080),
    service('played', 80)
  )
  await ready('real', 'played')
  t.equal(await cluster.kubectlOk('logs', 'real'), 'first 1\n')
  const kernel = fs.readFileSync('/proc/sys/kernel/osrelease', 'utf8').trim()
  t.equal(await until('the stand-in reaches the real pod', () => inPod('played', 'curl', '-sf', 'real:8080')), kernel)
  t.match(
    await until('the real pod reaches the stand-in', () => inPod('real', 'wget', '-qO-', 'played')),
    /Welcome to nginx/
  )
})

t.test('a real nginx serves requests through an Ingress', { skip }, async t => {
  const backend = { service: { name: 'web', port: { number: 80 } } }
  const ingress = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { name: 'web' },
    spec: { defaultBackend: backend }
  }
  await apply(pod('web', { image: registry.image('nginx') }), service('web', 80), ingress)
  await ready('web')
  const address = await until(
    'the Ingress has an address',
    async () => (await cluster.get('ingress', 'web')).status.loadBalancer?.ingress?.[0].ip
  )
  const body = await until('the Ingress responds', () =>
    fetch(`http://${address}:50080`).then(response => response.ok && response.text())
  )
  t.match(body, /^real web sees /)
  t.match(await inPod('web', 'ps', '-o', 'user,args'), /^nginx +nginx: worker/m)
})

t.test('`chaos cut` disconnects Redis from its replica, and `chaos heal` restores replication', { skip }, async t => {
  const image = registry.image('redis')
  const quick = ['--repl-timeout', '3', '--repl-ping-replica-period', '1', '--repl-diskless-sync-delay', '0']
  await apply(
    pod('primary', { image, args: quick }, { nodeName: 'worker-1' }),
    pod('replica', { image, args: [...quick, '--replicaof', 'primary', '6379'] }, { nodeName: 'worker-2' }),
    service('primary', 6379)
  )
  await ready('primary', 'replica')
  const link = (state: string) =>
    until(`the link is ${state}`, async () =>
      (await inPod('replica', 'redis-cli', 'info')).includes(`master_link_status:${state}`)
    )
  const replicated = (value: string) =>
    until(value, async () => (await inPod('replica', 'redis-cli', 'get', 'key')) === value)
  await inPod('primary', 'redis-cli', 'set', 'key', 'before')
  await replicated('before')
  await cluster.kabukiOk('chaos', 'cut', 'worker-1', 'worker-2')
  await inPod('primary', 'redis-cli', 'set', 'key', 'after')
  await link('down')
  t.equal(await inPod('replica', 'redis-cli', 'get', 'key'), 'before')
  await cluster.kabukiOk('chaos', 'heal')
  await link('up')
  t.ok(await replicated('after'))
})

t.test('committed PostgreSQL rows survive deleting the pod and killing the cluster', { skip }, async t => {
  const container = {
    image: registry.image('postgres'),
    volumeMounts: [{ name: 'data', mountPath: '/var/lib/postgresql' }]
  }
  const { metadata, spec } = pod('db', container)
  const claim = {
    metadata: { name: 'data' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
  }
  const template = { metadata: { labels: metadata.labels }, spec }
  await apply({
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata,
    spec: { selector: { matchLabels: metadata.labels }, template, volumeClaimTemplates: [claim] }
  })
  const sql = (text: string) => inPod('db-0', 'psql', '-At', '-c', text)
  const rows = () => until('PostgreSQL answers', () => sql('select string_agg(n::text, null order by n) from rows'))
  await until('PostgreSQL answers', () => sql('create table rows (n int); insert into rows values (1)'))
  await cluster.kubectlOk('delete', 'pod', 'db-0', '--force', '--grace-period=0')
  t.equal(await rows(), '1')
  await sql('insert into rows values (2)')
  await cluster.end('SIGKILL')
  await until('the cluster has ended', async () => (await cluster.kabuki('status')).code !== 0)
  cluster = await up()
  t.equal(await rows(), '12')
})

t.test('killing the cluster with SIGKILL leaves no process or mount behind', async t => {
  const mark = String(1e9 + process.pid)
  const commandOf = (pid: string): string => {
    try {
      return fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8')
    } catch {
      return ''
    }
  }
  const remainingProcesses = () =>
    fs
      .readdirSync('/proc')
      .map(commandOf)
      .filter(line => line.includes(mark) || line.includes(home))
  await apply(pod('sleeper', { image: registry.image('busybox'), command: ['sleep', mark] }))
  await ready('sleeper')
  t.ok(remainingProcesses().includes(`sleep\0${mark}\0`))
  await cluster.end('SIGKILL')
  await until('all processes have exited', async () => remainingProcesses().length === 0)
  t.notMatch(fs.readFileSync('/proc/self/mountinfo', 'utf8'), home)
})
