// Tests how the etcd client handles a real etcd that is restored from a backup, grants access to only one prefix, or
// has no leader.

import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { ensurePki } from '../../../../lib/hosts/threads/pki/pki.js'
import { skipUnlessLong } from '../../../support/long.js'
import { testdir } from '../../../support/testdir.js'
import { findProgram } from './find-etcd-binaries.js'
import { eventLinesOf, mustSucceed, put, write } from './harness.js'
import { findEtcd, RealEtcd } from './real-etcd.js'
import { startStorageOnThreads } from './threads-harness.js'

type Test = import('tap').Test
type Storage = Awaited<ReturnType<typeof startStorageOnThreads>>

const [found, etcdctl] = [findEtcd(), findProgram('etcdctl')]
const options = {
  timeout: 600_000,
  skip: ('missing' in found && found.missing) || ('missing' in etcdctl && etcdctl.missing)
}
const address = 'control-0/etcd-storage'
const everyKey = { key: '\0', end: '\0', startRevision: 0 }

async function startEtcd(
  t: Test,
  ...args: [count: number, tls?: Parameters<typeof RealEtcd.start>[2]]
): Promise<RealEtcd> {
  const etcd = await RealEtcd.start('etcd' in found ? found.etcd : '', ...args)
  t.teardown(() => etcd.stop())
  return etcd
}

async function startStorage(t: Test, servers: readonly string[], more: object = {}): Promise<Storage> {
  const storage = await startStorageOnThreads([
    { address, actor: 'etcd-storage', args: { servers, prefix: '/registry', compactEveryMs: 0, ...more } }
  ])
  t.teardown(() => storage.close())
  return storage
}

const factsOf = (storage: Storage) => storage.runtime.facts.of(address) ?? {}
const waitUntilReady = (storage: Storage): Promise<void> =>
  storage.until('the storage is ready', async () => factsOf(storage).ready === true)
const commit = async (storage: Storage, key: string, value: string): Promise<number> =>
  (await mustSucceed(storage, ...write(put(key, value)))).revision
const runEtcdctl = (...args: string[]): string =>
  execFileSync('path' in etcdctl ? etcdctl.path : '', args, {
    env: { PATH: process.env.PATH, ETCDCTL_API: '3' },
    encoding: 'utf8',
    stdio: 'pipe'
  })

t.test('a restored etcd is used again, and a new watch reaches its lower revisions', options, async t => {
  const etcd = await startEtcd(t, 1)
  const storage = await startStorage(t, etcd.urls)
  await waitUntilReady(storage)
  const kept = await commit(storage, '/registry/kept', '1')
  const restore = await etcd.backUp(await etcd.leader())
  await storage.until('the storage responds again', async () => (await storage.ask('revision')).ok)
  for (const value of ['1', '2']) await commit(storage, '/registry/lost', value)
  await storage.ask('revision')
  await restore()
  await storage.until('the storage responds again', async () => (await storage.ask('revision')).ok)
  await storage.watch('all', { ...everyKey, startRevision: kept + 1 })
  t.equal(await commit(storage, '/registry/new', '1'), kept + 1)
  await storage.until('the event arrives', async () => eventLinesOf(await storage.seen('all')).length > 0)
  t.match(eventLinesOf(await storage.seen('all')), [/new/])
})

t.test("the etcd user needs only read and write access to the cluster's prefix", options, async t => {
  const directory = testdir(t)
  const pki = await ensurePki({ directory: path.join(directory, 'pki'), hosts: ['127.0.0.1'], nowMs: Date.now() })
  const file = (name: string, pem: string): string => {
    writeFileSync(path.join(directory, name), pem)
    return path.join(directory, name)
  }
  const files = {
    caFile: file('ca', pki.caPem),
    certFile: file('cert', pki.server.certPem),
    keyFile: file('key', pki.server.keyPem)
  }
  const etcd = await startEtcd(t, 1, files)
  const flags = [
    '--cacert',
    files.caFile,
    '--cert',
    file('admin', pki.admin.certPem),
    '--key',
    file('admin-key', pki.admin.keyPem)
  ]
  const asAdmin = (...args: string[]): string => runEtcdctl('--endpoints', etcd.urls.join(), ...flags, ...args)
  await etcd.until('etcd is serving', () =>
    Promise.resolve()
      .then(() => asAdmin('endpoint', 'health'))
      .then(
        () => true,
        () => false
      )
  )
  for (const commandLine of [
    'user add root:secret',
    'user add kubernetes-admin --no-password',
    'role add cluster',
    'role grant-permission cluster readwrite --prefix /registry/',
    'role grant-permission cluster read --prefix /readable/',
    'role grant-permission cluster write /foreign',
    'user grant-role kubernetes-admin cluster',
    'auth enable'
  ])
    asAdmin(...commandLine.split(' '))
  const tls = { caPem: pki.caPem, ...pki.admin }
  const [storage, reader] = await Promise.all([
    startStorage(t, etcd.urls, { tls }),
    startStorage(t, etcd.urls, { tls, prefix: '/readable' })
  ])
  await waitUntilReady(storage)
  await storage.watch('all', everyKey)
  const own = await commit(storage, '/registry/a', '1')
  asAdmin('put', '/foreign', '1')
  const { revision } = await mustSucceed(storage, 'revision')
  t.equal(revision, own + 1)
  await storage.until(
    'the watch reaches the latest revision',
    async () => ((await storage.seen('all')).batches.at(-1)?.revision ?? 0) >= revision
  )
  t.equal(eventLinesOf(await storage.seen('all'))[0], `put /registry/a 1 @${own}`)
  await reader.until('the storage reports a fatal problem', async () => factsOf(reader).fatal === true)
  t.match(factsOf(reader).problem, /denies write access to the keys under \/readable\/: .*Grant readwrite/)
})

t.test(
  'the storage waits for an etcd that has no leader',
  { ...options, skip: skipUnlessLong || options.skip },
  async t => {
    const etcd = await startEtcd(t, 2)
    await etcd.waitUntilHealthy()
    const [own, other] = etcd.urls as [string, string]
    await etcd.pause(other, true)
    const storage = await startStorage(t, [own])
    await storage.until('the storage reports why it is waiting', async () =>
      /a majority of its members/.test(String(factsOf(storage).problem))
    )
    t.equal(factsOf(storage).fatal, undefined)
    await etcd.pause(other, false)
    await waitUntilReady(storage)
  }
)
