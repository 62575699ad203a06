// Tests claims of the StorageClass `faulty` in a cluster: how faults reach them, and which restarts keep their data.

import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { fuseSkipReason } from '../support/root.js'
import { TestCluster, until } from './cli-cluster-harness.js'
import { containerSkipReason } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

const skip = skipUnlessLong || (containerSkipReason() ?? fuseSkipReason())
if (skip !== undefined) {
  t.plan(0, skip)
  process.exit()
}

const registry = await startRegistry(['busybox'])
const home = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-faulty-'))
const options = { args: ['--runtime', 'runc', '--nodes', '1', '--stores', '1'], env: { XDG_CACHE_HOME: home } }
let cluster = await TestCluster.up({ ...options, args: [...options.args, '--default-storage-class', 'faulty'] })
t.teardown(async () => {
  await Promise.all([cluster.end(), registry.stop()])
  cluster.remove()
  fs.rmSync(home, { recursive: true, force: true })
})

/** The pod has its claim at /v, and a subPath of it at /part. */
async function applyPod(name: string, claimSpec: object = {}, podSpec: object = {}): Promise<void> {
  const metadata = { name, labels: { app: name } }
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '16Mi' } }, ...claimSpec }
  const volumeMounts = [
    { name: 'v', mountPath: '/v' },
    { name: 'v', mountPath: '/part', subPath: 'part' }
  ]
  const containers = [{ name: 'main', image: registry.image('busybox'), command: ['sleep', '3600'], volumeMounts }]
  const spec = {
    containers,
    volumes: [{ name: 'v', persistentVolumeClaim: { claimName: name } }],
    terminationGracePeriodSeconds: 1,
    ...podSpec
  }
  const items = [
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec: claim },
    { apiVersion: 'v1', kind: 'Pod', metadata, spec }
  ]
  fs.writeFileSync(`${home}/list.json`, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  await cluster.kubectlOk('apply', '-f', `${home}/list.json`)
}

async function sh(pod: string, script: string): Promise<string> {
  await until(
    `${pod} runs`,
    async () => (await cluster.kubectl('exec', pod, '--request-timeout=5s', '--', 'true')).code === 0
  )
  return cluster.kubectlOk('exec', pod, '--', 'sh', '-c', `exec 2>&1; cd /v; ${script}; :`)
}

const waitForEvent = (pattern: RegExp) =>
  until(`${pattern}`, async () => pattern.test(await cluster.kubectlOk('events')))

function countServers(): number {
  return fs.readdirSync('/proc').filter(pid => {
    try {
      const command = fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8')
      return command.includes('volume-process') && command.includes(cluster.dataDir)
    } catch {
      return false
    }
  }).length
}

await applyPod('db')
await applyPod('other')
await applyPod('plain', { storageClassName: 'standard' })

await t.test('a power loss takes unsynced data from faulty claims only, and reports it', async t => {
  for (const pod of ['other', 'plain', 'db']) await sh(pod, 'echo safe >/part/f; sync /part/f; echo risky >>/part/f')
  t.match(
    await cluster.kabukiOk('chaos', 'kill', 'worker-1', '--power'),
    'claim default/db lost unsynced changes to 1 file\n/v/part/f lost 6 unsynced bytes'
  )
  t.equal(await sh('db', 'cat part/f'), 'safe\n')
  t.equal(await sh('plain', 'cat part/f'), 'safe\nrisky\n')
})

await t.test('corrupt-disk damages the files of one pod, and lists them', async t => {
  for (const pod of ['other', 'db']) await sh(pod, 'echo intact >part/table')
  const { files } = JSON.parse(
    await cluster.kabukiOk('chaos', 'corrupt-disk', 'pod/db', '--path', '/part/t*', '-o', 'json')
  )
  t.hasStrict(files, [{ claim: 'default/db', path: '/v/part/table', change: 'flipped', bits: 1 }])
  t.not(await sh('db', 'cat part/table'), 'intact\n')
  t.equal(await sh('other', 'cat part/table'), 'intact\n')
  t.match(
    await cluster.kabukiOk('chaos', 'corrupt-disk', 'pod/db', '--path', 'table', '--truncate'),
    'table was truncated from 7 to'
  )
  t.match(
    (await cluster.kabuki('chaos', 'corrupt-disk', 'pod/db', '--path', '/etc')).stderr,
    /has no file with data that matches/
  )
})

await t.test('a disk fault hits the selected pods, their replacements and pods that get their label', async t => {
  t.match((await cluster.kabuki('chaos', 'fail-disk', 'pod/plain')).stderr, /has mounted no faulty volume/)
  await cluster.kabukiOk('chaos', 'fail-disk', 'pod/app=db')
  t.match(await sh('db', 'echo kept >deleted; sync deleted'), /error/)
  t.equal(await sh('other', 'sync part/f'), '')
  await cluster.kubectlOk('delete', 'pod/db')
  await until('the unused server exits', async () => countServers() === 1)
  await applyPod('db')
  t.match(await sh('db', 'cat deleted; sync deleted'), /kept\n.*error/)
  await cluster.kubectlOk('label', 'pod/other', 'app=db', '--overwrite')
  await until('the fault follows the label', async () => (await sh('other', 'sync part/f')) !== '')
  await cluster.kabukiOk('chaos', 'heal', 'pod/app=db')
  t.equal(await sh('db', 'sync deleted'), '')
})

await t.test('stand-ins and expansion are rejected', async t => {
  await applyPod('stand-in', {}, { runtimeClassName: 'stand-in' })
  await waitForEvent(/only real containers can use a faulty volume/)
  const expand = () =>
    cluster.kubectl('patch', 'pvc/other', '-p', '{"spec":{"resources":{"requests":{"storage":"1Gi"}}}}')
  t.match((await expand()).stderr, /must support resize/)
  await cluster.kubectlOk('patch', 'sc/faulty', '-p', '{"allowVolumeExpansion":true}')
  await expand()
  await waitForEvent(/a faulty volume cannot be expanded/)
})

await t.test('deleting a claim removes its files', async () => {
  await cluster.kubectlOk('delete', 'pod/other', 'pvc/other')
  await until(
    'the files are gone',
    async () => !fs.readdirSync(`${cluster.dataDir}/disks/worker-1/volumes`).join().includes('_other')
  )
})

await t.test('killing the node or the cluster loses nothing, and leaves no server behind', async t => {
  await sh('db', 'echo node >>log')
  await cluster.kabukiOk('chaos', 'kill', 'worker-1')
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    await sh('db', `echo ${signal} >>log`)
    await cluster.end(signal)
    await until('the servers exit', async () => countServers() === 0)
    cluster = await TestCluster.up({ ...options, dataDir: cluster.dataDir })
  }
  t.equal(await sh('db', 'cat log'), 'node\nSIGTERM\nSIGKILL\n')
  t.strictSame((await cluster.kubectlOk('get', 'sc')).match(/\w+ \(default\)/g), ['faulty (default)'])
})
