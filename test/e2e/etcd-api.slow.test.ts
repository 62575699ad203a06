// Tests the etcd API with real clients (etcdctl and the npm package etcd3) against a full cluster that requires client
// certificates.

import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import * as path from 'node:path'
import { Etcd3 } from 'etcd3'
import t, { type Test } from 'tap'
import { canListen } from '../../lib/hosts/threads/free-port.js'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { command, type Output, portStart, runNode, storeLeaderOf, TestCluster, until } from './cli-cluster-harness.js'
import { testCertificatesAndTokens, testUsersAndRoles } from './etcd-auth.js'
import { Etcdctl, etcdctlSkipReason } from './etcdctl.js'
import { reservePorts } from './host-ports.js'

const skipReason = etcdctlSkipReason()

const noSpaceError = 'etcdserver: mvcc: database space exceeded'
const aHundredKilobytes = 'x'.repeat(100_000) // A command-line argument is limited to 128 KiB.

/**
 * Fills the store, then follows etcd's documented recovery procedure:
 * https://etcd.io/docs/v3.5/op-guide/maintenance/#space-quota
 */
async function testSpaceQuota(t: Test, cluster: TestCluster, etcd: Etcdctl): Promise<void> {
  const put = (key: string): Promise<Output> => etcd.run(['put', key, aHundredKilobytes])
  let count = 0
  let last = await put('q/0')
  while (last.code === 0 && count < 50) last = await put(`q/${++count}`)
  t.match(last.stderr, noSpaceError, `the quota is exceeded after ${count} writes`)
  t.ok(count > 5, `more than 5 writes fit within the quota (${count} did)`)
  const alarm = /^memberID:\d+ alarm:NOSPACE/
  t.match(await etcd.ok('alarm', 'list'), alarm)
  t.match((await etcd.json('endpoint', 'status'))[0].Status.errors[0], alarm)
  t.match(await cluster.kabukiOk('status'), /problems +control-0\/store has raised the alarm NOSPACE/)
  t.match(await cluster.kabukiOk('status', '--all'), /role=leader .*alarms=NOSPACE/)
  t.equal((await etcd.json('get', 'q/', '--prefix', '--keys-only')).count, count, 'reads still work over the quota')
  t.match((await cluster.kubectl('create', 'namespace', 'refused')).stderr, 'database space exceeded')
  t.equal(await etcd.ok('del', 'q/', '--prefix'), String(count), 'deletes still work over the quota')
  const { header } = await etcd.json('get', 'flag')
  await etcd.ok('compact', String(header.revision))
  t.match(await etcd.ok('defrag'), 'Finished defragmenting')
  t.match(
    (await put('q/again')).stderr,
    noSpaceError,
    'writes fail while the alarm is active, even after space was freed'
  )
  t.match(await etcd.ok('alarm', 'disarm'), alarm)
  t.equal(await etcd.ok('alarm', 'list'), '')
  t.equal((await put('q/again')).code, 0)
  t.equal((await cluster.kubectl('create', 'namespace', 'taken')).code, 0)
}

const lines = (text: string): string[] => text.split('\n')

t.test('the etcd API works with real clients', { skip: skipReason ?? false }, async t => {
  // The port before the first is for the test of a conflict.
  const first = reservePorts(5) + 1
  const endpoints = [0, 1, 2].map(at => `https://127.0.0.1:${first + at}`)
  // With the default of half a second, a busy machine can cause an election, and etcdctl does not retry a write.
  const electionArgs = ['--election-timeout', '5000']
  const cluster = await TestCluster.up({ args: ['--nodes', '0', '--etcd-port', String(first), ...electionArgs] })
  t.teardown(async () => {
    await cluster.end()
    cluster.remove()
  })
  const etcd = new Etcdctl(cluster, endpoints)

  t.test('kabuki up and kabuki status print the etcd endpoints', async t => {
    t.match(
      cluster.output,
      `etcdctl --endpoints ${endpoints.join(',')} --cacert ${path.join(cluster.dataDir, 'pki', 'ca.crt')}`
    )
    const status = await cluster.status()
    t.strictSame(status.etcd, endpoints)
    t.match(await cluster.kabukiOk('status'), `etcd         ${endpoints.join(',')}`)
    const portConflict = await runNode([
      command,
      'up',
      '--ephemeral',
      '--port',
      String(portStart + 5),
      '--etcd-port',
      String(first - 1)
    ])
    t.match(portConflict, {
      code: 1,
      stderr: new RegExp(`needs ports ${first - 1} to ${first + 1} of 127.0.0.1, and ${first} is taken: choose others`)
    })
  })

  t.test('put, get and delete support ranges, sorting and revisions', async t => {
    for (const [key, value] of ['a1', 'a2', 'a3', 'b1'].map((key, at) => [key, `v${9 - at}`] as const))
      await etcd.ok('put', key, value)
    t.strictSame(lines(await etcd.ok('get', 'a', '--prefix')), ['a1', 'v9', 'a2', 'v8', 'a3', 'v7'])
    t.strictSame(lines(await etcd.ok('get', 'a2', 'b9', '--keys-only')), ['a2', '', 'a3', '', 'b1'])
    t.strictSame(lines(await etcd.ok('get', 'a', '--prefix', '--limit', '2', '--print-value-only')), ['v9', 'v8'])
    t.strictSame(lines(await etcd.ok('get', 'a2', '--from-key', '--limit', '3', '--keys-only')), [
      'a2',
      '',
      'a3',
      '',
      'b1'
    ])
    const { header, kvs, count } = await etcd.json('get', 'a1')
    t.hasStrict(kvs, [{ key: Buffer.from('a1').toString('base64'), version: 1 }])
    t.equal(count, 1)
    t.ok(
      header.cluster_id > 0 && header.member_id > 0 && header.raft_term > 0 && header.revision >= kvs[0].mod_revision,
      'the response header has all of its fields'
    )
    t.strictSame(lines(await etcd.ok('put', 'a1', 'new', '--prev-kv')), ['OK', 'a1', 'v9'])
    t.strictSame(
      lines(
        await etcd.ok(
          'get',
          'a',
          '--prefix',
          '--sort-by',
          'MODIFY',
          '--order',
          'DESCEND',
          '--limit',
          '2',
          '--keys-only'
        )
      ),
      ['a1', '', 'a3']
    )
    t.strictSame(lines(await etcd.ok('get', 'a', '--prefix', '--sort-by', 'VALUE', '--print-value-only')), [
      'new',
      'v7',
      'v8'
    ])
    t.equal(await etcd.ok('get', 'a1', '--rev', String(kvs[0].mod_revision), '--print-value-only'), 'v9')
    t.match(
      await etcd.expectError('get', 'a1', '--rev', '1000000'),
      'etcdserver: mvcc: required revision is a future revision'
    )
    t.match(await etcd.expectError('put', '', 'x'), 'etcdserver: key is not provided')
    t.strictSame(lines(await etcd.ok('del', 'a', '--prefix', '--prev-kv')).length, 7)
    t.equal(await etcd.ok('del', 'nothing'), '0')
    t.equal((await etcd.json('get', 'b', '--prefix', '--consistency', 's')).count, 1)
    const bytes = await etcd.json('put', 'bytes', 'ü€\u{1f600}')
    t.ok(bytes.header.revision > 0)
    t.equal(await etcd.ok('get', 'bytes', '--print-value-only'), 'ü€\u{1f600}')
    const large = await etcd.run(['put', 'large', 'x'.repeat(100_000)])
    t.equal(large.code, 0)
  })

  t.test('watches support start revisions, prefixes, previous values, shared streams and compaction', async t => {
    const { header } = await etcd.json('put', 'w/0', 'zero')
    const watch = etcd.start('watch', 'w/', '--prefix', '--prev-kv', '--rev', String(header.revision))
    const interactive = etcd.start('watch', '-i')
    interactive.process.stdin?.write('watch w/1\nwatch w/2 --prev-kv\n')
    await until('the first event', async () => watch.lines().length >= 3)
    await etcd.ok('put', 'w/1', 'one')
    await etcd.ok('put', 'w/1', 'two')
    await etcd.ok('del', 'w/1')
    const first = ['PUT', 'w/0', 'zero', 'PUT', 'w/1', 'one']
    const second = ['PUT', 'w/1', 'one', 'w/1', 'two', 'DELETE', 'w/1', 'two', 'w/1', '']
    await until('all events', async () => watch.lines().length >= first.length + second.length)
    t.strictSame(watch.lines(), [...first, ...second], 'an event has a previous value only if the key existed')
    watch.process.kill()
    await until('both watches on one stream receive events', async () => {
      await etcd.ok('put', 'w/1', 'again')
      await etcd.ok('put', 'w/2', 'other')
      const seen = interactive.lines().join(' ')
      return seen.includes('w/1 again') && seen.includes('w/2 other')
    })
    const currentRevision = (await etcd.json('get', 'w/1')).header.revision as number
    await until('a progress request returns the current revision', async () => {
      interactive.process.stdin?.write('progress\n')
      return interactive.lines().some(line => Number(/^progress notify: (\d+)$/.exec(line)?.[1]) >= currentRevision)
    })
    interactive.process.kill()
    const last = await etcd.json('put', 'w/0', 'last')
    t.equal(await etcd.ok('compact', String(last.header.revision)), `compacted revision ${last.header.revision}`)
    t.match(
      await etcd.expectError('get', 'w/0', '--rev', String(header.revision)),
      'etcdserver: mvcc: required revision has been compacted'
    )
    t.match(
      await etcd.expectError('compact', String(header.revision)),
      'etcdserver: mvcc: required revision has been compacted'
    )
    t.match(
      await etcd.expectError('watch', 'w/0', '--rev', String(header.revision)),
      'required revision has been compacted'
    )
  })

  t.test('transactions, leases, locks and elections work through etcdctl', async t => {
    const txn = (text: string) => etcd.okWithInput(text, 'txn')
    await etcd.ok('put', 'flag', '1')
    t.strictSame(lines(await txn('value("flag") = "1"\n\nput flag 2\nget flag\n\nget flag\n\n')), [
      'SUCCESS',
      '',
      'OK',
      '',
      'flag',
      '2'
    ])
    t.strictSame(lines(await txn('mod("flag") = "1"\n\nput flag 3\n\nget flag\n\n')), ['FAILURE', '', 'flag', '2'])
    await t.rejects(txn('\nput twice 1\nput twice 2\n\n\n'), /etcdserver: duplicate key given in txn request/)
    const id = /lease (\w+) granted/.exec(await etcd.ok('lease', 'grant', '100'))?.[1] as string
    await etcd.ok('put', 'leased', 'x', '--lease', id)
    t.match(
      await etcd.ok('lease', 'timetolive', id, '--keys'),
      /granted with TTL\(100s\), remaining\(\d+s\), attached keys\(\[leased\]\)/
    )
    t.match(await etcd.ok('lease', 'list'), id)
    t.match(await etcd.ok('lease', 'keep-alive', id, '--once'), 'keepalived with TTL(100)')
    await etcd.ok('lease', 'revoke', id)
    t.equal(await etcd.ok('get', 'leased'), '')
    t.match(await etcd.ok('lease', 'timetolive', id), 'already expired')
    t.match(await etcd.expectError('lease', 'revoke', id), 'etcdserver: requested lease not found')
    t.match(await etcd.expectError('put', 'leased', 'x', '--lease', id), 'etcdserver: requested lease not found')
    t.equal(await etcd.ok('lock', 'mutex', 'echo', 'mine'), 'mine')
    const elected = etcd.start('elect', 'office', 'me')
    await until('the candidate is elected', async () => elected.lines().includes('me'))
    elected.process.kill()
  })

  t.test('etcdctl saves a snapshot, lists alarms, defragments and transfers leadership', async t => {
    const file = path.join(cluster.dataDir, 'saved.db')
    await etcd.okAt([endpoints[0] as string], 'snapshot', 'save', file)
    const saved = readFileSync(file)
    t.ok(
      createHash('sha256').update(saved.subarray(0, -32)).digest().equals(saved.subarray(-32)),
      'the snapshot ends with the hash that etcdctl expects'
    )
    t.equal(await etcd.ok('alarm', 'list'), '')
    t.equal(await etcd.ok('alarm', 'disarm'), '')
    t.match(await etcd.ok('defrag'), 'Finished defragmenting')
    const getLeaderStatus = async (): Promise<any> => {
      const statuses: any[] = await etcd.json('endpoint', 'status')
      return statuses.find(({ Status }) => Status.leader === Status.header.member_id)
    }
    const { members }: { members: { name: string; ID: number }[] } = await etcd.json('member', 'list')
    t.strictSame(members.map(({ name }) => name).sort(), ['control-0', 'control-1', 'control-2'])
    const list = lines(await etcd.ok('member', 'list'))
    const before = await until('the store has a leader', getLeaderStatus)
    const next = list.find(line => !line.includes(before.Endpoint)) as string
    t.match(await etcd.ok('move-leader', next.split(',')[0] as string), 'Leadership transferred')
    await until('the chosen member becomes the leader', async () => next.includes((await getLeaderStatus()).Endpoint))
  })

  t.test('a snapshot saved by etcdctl can be restored as a new cluster', { skip: skipUnlessLong }, async t => {
    const saved = await etcd.json('get', 'flag')
    const dataDir = path.join(testdir(t, {}), 'restored')
    const restored = await runNode([
      command,
      'store',
      'restore',
      path.join(cluster.dataDir, 'saved.db'),
      '--data-dir',
      dataDir,
      '--stores',
      '1'
    ])
    t.equal(restored.code, 0, restored.stderr)
    const port = reservePorts()
    const args = [
      '--nodes',
      '0',
      '--stores',
      '1',
      '--etcd-port',
      String(port),
      '--etcd-insecure',
      '--store-quota-bytes',
      '4000000'
    ]
    const other = await TestCluster.up({ dataDir, port: portStart + 7, args })
    t.teardown(() => other.end())
    const printed = /etcdctl --endpoints (\S+)\n/.exec(other.output)?.[1] as string
    t.equal(printed, `127.0.0.1:${port}`)
    const copy = new Etcdctl(undefined, [printed])
    t.match(await copy.ok('endpoint', 'status'), '3.5.0+kabuki')
    const found = await copy.json('get', 'flag')
    t.strictSame(found.kvs, saved.kvs, 'restored keys keep their revisions')
    t.not(found.header.cluster_id, saved.header.cluster_id, 'the restored cluster has a different cluster ID')
    const skip = skipUnlessLong
    await t.test('the restored cluster enforces users and roles', { skip }, t => testUsersAndRoles(t, copy))
    await t.test('a store over its quota rejects puts until space is freed and the alarm is disarmed', { skip }, t =>
      testSpaceQuota(t, other, copy)
    )
  })

  t.test('members are added, promoted and removed, each with an endpoint of its own', async t => {
    const added = await etcd.ok('member', 'add', 'control-3', '--learner', '--peer-urls', 'http://control-3:2380')
    // etcdctl pads a member ID to 16 characters with spaces, and one ID in sixteen has fewer than 16 digits.
    const id = /Member +(\w+) added/.exec(added)?.[1] as string
    const newEndpoint = `https://127.0.0.1:${first + 3}`
    let listed = ''
    await until('the new member is started', async () => {
      listed = await etcd.ok('member', 'list')
      return listed.includes(`${id}, started, control-3, http://control-3:2380, ${newEndpoint}, true`)
    }).catch(async error => {
      throw new Error(`${error.message}: it is\n${listed}\n${await cluster.kabukiOk('status')}`)
    })
    await until(
      'the learner catches up and is promoted',
      async () => (await etcd.run(['member', 'promote', id])).code === 0
    )
    await until(
      'the promoted member accepts a write',
      async () => (await etcd.run(['put', 'by', 'the fourth'], [newEndpoint])).code === 0
    )
    t.match(await etcd.ok('member', 'remove', id), `${id} removed`)
    t.equal(lines(await etcd.ok('member', 'list')).length, 3)
    t.match(await etcd.expectError('member', 'remove', id), 'etcdserver: member not found')
    t.match(
      await etcd.expectError('member', 'add', 'control-3', '--peer-urls', 'http://control-3:2380'),
      'etcdserver: member ID already exist'
    )
    t.match(
      await etcd.expectError('member', 'add', 'x', '--peer-urls', 'http://x:2380'),
      'etcdserver: given member URLs are invalid'
    )
    await until('the endpoint of the removed member is closed', () => canListen('127.0.0.1', first + 3))
  })

  const npmClient = (hosts: readonly string[]): Etcd3 => {
    const pki = (file: string): Buffer => readFileSync(path.join(cluster.dataDir, 'pki', file))
    const credentials = { rootCertificate: pki('ca.crt'), certChain: pki('admin.crt'), privateKey: pki('admin.key') }
    const grpcOptions = { 'grpc.max_receive_message_length': -1 }
    return new Etcd3({ hosts: hosts.map(url => url.replace('127.0.0.1', 'localhost')), credentials, grpcOptions })
  }
  t.test('the npm client etcd3 can use keys, watches, transactions, leases and locks', async t => {
    const client = npmClient(endpoints)
    await client.put('n/1').value('one')
    t.strictSame(await client.getAll().prefix('n/').strings(), { 'n/1': 'one' })
    const watcher = await client.watch().prefix('n/').create()
    const seen: string[] = []
    watcher.on('put', ({ key, value }) => seen.push(`${key}=${value}`))
    await client.put('n/2').value('two')
    await until('the watch event arrives', async () => seen.includes('n/2=two'))
    await watcher.cancel()
    const swapped = await client
      .if('n/2', 'Value', '==', 'two')
      .then(client.put('n/2').value('three'))
      .else(client.get('n/2'))
      .commit()
    t.ok(swapped.succeeded)
    const lease = client.lease(30)
    await lease.put('n/3').value('leased')
    t.equal((await client.get('n/3').exec()).kvs[0]?.lease, await lease.grant())
    await lease.revoke()
    t.equal(await client.get('n/3').string(), null)
    t.equal(await client.lock('n/lock').do(async () => 'inside'), 'inside')
    await client.stm().transact(async tx => tx.put('n/2').value(`${await tx.get('n/2').string()}!`))
    t.equal(await client.get('n/2').string(), 'three!')
    t.equal(
      await client
        .delete()
        .prefix('n/')
        .then(({ deleted }) => deleted),
      '2'
    )
    await t.rejects(client.get('n/1').revision(1_000_000).exec(), /required revision is a future revision/)
    client.close()
  })

  t.test('all endpoints report their status, are healthy and have equal hashes', async t => {
    const statuses = await until('the members agree on their leader', async () => {
      const current: any[] = await etcd.json('endpoint', 'status')
      return current.every(({ Status }) => Status.leader > 0 && Status.leader === current[0].Status.leader) && current
    })
    t.equal(statuses.length, 3)
    t.equal(
      new Set(statuses.map(({ Status }) => Status.header.member_id)).size,
      3,
      'each endpoint has a different member ID'
    )
    t.equal(new Set(statuses.map(({ Status }) => Status.header.cluster_id)).size, 1)
    t.equal(
      statuses.filter(({ Status }) => Status.leader === Status.header.member_id).length,
      1,
      'exactly one member is the leader'
    )
    const health = await etcd.run(['endpoint', 'health'])
    t.equal((health.stdout + health.stderr).match(/is healthy/g)?.length, 3)
    await until('equal hashes', async () => {
      const hashes: any[] = await etcd.json('endpoint', 'hashkv')
      const [firstHash, ...others] = hashes.map(({ HashKV }) => `${HashKV.header.revision} ${HashKV.hash}`)
      return others.every(other => other === firstHash)
    })
  })

  t.test('auth accepts certificates and tokens, and does not affect the apiserver', { skip: skipUnlessLong }, t =>
    testCertificatesAndTokens(t, cluster, etcd)
  )

  t.test('a TLS endpoint closes a plaintext connection and keeps serving other clients', async t => {
    const [endpoint = ''] = endpoints
    const pki = (file: string): string => path.join(cluster.dataDir, 'pki', file)
    t.ok(readFileSync(pki('ca.crt')).length > 0)
    const socket = connect(first, '127.0.0.1')
    socket.on('error', () => undefined)
    socket.write('GET / HTTP/1.1\r\n\r\n')
    await new Promise(resolve => socket.on('close', resolve))
    t.equal(await etcd.okAt([endpoint], 'get', 'w/0', '--print-value-only'), 'last')
  })

  t.test('clients keep working when the leader is killed', { skip: skipUnlessLong }, async t => {
    const { address: leader } = await storeLeaderOf(cluster)
    const at = Number(/control-(\d)/.exec(leader)?.[1])
    const otherEndpoints = endpoints.filter((_, index) => index !== at)
    const watch = new Etcdctl(cluster, [endpoints[at] as string]).start('watch', 'after')
    t.teardown(() => watch.process.kill())
    const seen = (): string => watch.lines().join(' ')
    await until('the watch is established', async () => {
      await etcd.ok('put', 'after', 'nothing')
      return seen().includes('PUT after nothing')
    })
    // The member returns after the election, because the watches of etcdctl require a leader.
    await cluster.kabukiOk('chaos', 'kill', leader, '--for', '15s')
    t.equal(await etcd.okAt(otherEndpoints, 'put', 'after', 'death'), 'OK', 'a write waits for the next leader')
    t.equal(
      await etcd.okAt([endpoints[at] as string, ...otherEndpoints], 'get', 'after', '--print-value-only'),
      'death',
      'the client fails over from the dead member to its other endpoints'
    )
    await until('the watch survives the restart of its member', async () => seen().includes('PUT after death'))
    await cluster.kabukiOk('chaos', 'kill', `control-${at}/etcd`)
    await until('the watch survives the restart of its gateway', async () => {
      await etcd.okAt(otherEndpoints, 'put', 'after', 'that')
      return seen().includes('PUT after that')
    })
    await etcd.okAt(otherEndpoints, 'put', 'after', 'death')
    await until(
      'the gateway is back',
      async () => (await etcd.run(['get', 'after'], [endpoints[at] as string])).code === 0
    )
  })

  t.test(
    'without a quorum, writes fail with etcd’s timeout error and serializable reads succeed',
    { skip: skipUnlessLong },
    async t => {
      for (const member of ['control-1/store', 'control-2/store'])
        await cluster.kabukiOk('chaos', 'kill', member, '--stay-down')
      const { code, stderr } = await etcd.run(
        ['put', 'nobody', 'agrees', '--command-timeout', '60s'],
        [endpoints[0] as string]
      )
      t.equal(code, 1)
      t.match(stderr, 'etcdserver: request timed out')
      t.equal(
        (await etcd.run(['get', 'after', '--consistency', 's'], [endpoints[0] as string])).stdout,
        'after\ndeath\n',
        'a serializable read needs no quorum'
      )
      for (const member of ['control-1/store', 'control-2/store']) await cluster.kabukiOk('chaos', 'resume', member)
      await until('writes succeed again', async () => (await etcd.run(['put', 'all', 'agree'])).code === 0)
    }
  )

  t.test(
    'concurrent reads succeed even if together they exceed the memory limit of the serving thread',
    { skip: skipUnlessLong },
    async t => {
      const client = npmClient(endpoints.slice(1, 2))
      const value = Buffer.alloc(1 << 20, 'x')
      for (let at = 0; at < 40; at++) await client.put(`large/${at}`).value(value)
      const term = (await etcd.json('endpoint', 'status'))[0].Status.raftTerm
      const read = (): Promise<number> =>
        client
          .getAll()
          .prefix('large/')
          .exec()
          .then(({ kvs }) => kvs.length)
      const counts = await Promise.all(Array.from({ length: 24 }, read)) // The responses total 960 MiB.
      t.strictSame(new Set(counts), new Set([40]))
      t.equal((await etcd.json('endpoint', 'status'))[0].Status.raftTerm, term, 'the reads cause no leader election')
      client.close()
    }
  )
})
