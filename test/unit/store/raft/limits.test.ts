// Tests the leader's limits on appends and snapshots, and that it sends no unnecessary messages.

import t from 'tap'
import { assert } from '../../../../lib/runtime/std/index.js'
import { type Append, defaultLimits } from '../../../../lib/store/raft/index.js'
import { clusterWithLeader, elect, forgetLeader, ofType, proposeMany } from './cluster-setup.js'

/**
 * Returns a cluster in which the leader `a` has a snapshot in flight to `c`, which is too far behind to catch up from
 * the log.
 */
function sendingSnapshot(snapshotTicksMax: number) {
  const cluster = clusterWithLeader(3, { tailEntriesMax: 0, snapshotTicksMax })
  cluster.crash('c')
  proposeMany(cluster, 'a', 20)
  cluster.settle()
  cluster.compact('a')
  cluster.restart('c')
  for (let i = 0; i < 30 && ofType(cluster.network, 'snapshot').length === 0; i++) {
    cluster.tick('a')
    while (cluster.network.length > 0 && cluster.network[0]?.type !== 'snapshot') cluster.deliver(0)
  }
  assert(ofType(cluster.network, 'snapshot').length === 1, 'a snapshot is on its way')
  return cluster
}

t.test('a lost snapshot is sent again after a failure report or a timeout', async t => {
  for (const report of [true, false]) {
    const cluster = sendingSnapshot(50)
    cluster.network.length = 0
    if (report) cluster.act('a', raft => raft.snapshotFailed('c'))
    cluster.advanceTicks(10)
    t.equal(cluster.member('c').applied, report ? 21 : 1)
    cluster.advanceTicks(60)
    t.equal(cluster.member('c').applied, 21)
  }
})

t.test('the leader sends no snapshots to a dead follower', async t => {
  const cluster = clusterWithLeader(3, { tailEntriesMax: 0, snapshotTicksMax: 5 })
  cluster.crash('c')
  cluster.advanceTicks(50)
  proposeMany(cluster, 'a', 20)
  cluster.settle()
  cluster.compact('a')
  let sent = 0
  for (let i = 0; i < 100; i++) {
    cluster.tick('a')
    cluster.tick('b')
    sent += ofType(cluster.network, 'snapshot').length
    cluster.settle()
  }
  t.equal(sent, 0)
})

t.test('compaction keeps a tail of the log for lagging followers, limited in entries and bytes', async t => {
  for (const [limits, firstIndex] of [
    [{ tailEntriesMax: 15 }, 7],
    [{ tailBytesMax: 10 * (64 + 2) }, 12]
  ] as const) {
    const cluster = clusterWithLeader(3, limits)
    cluster.crash('c')
    proposeMany(cluster, 'a', 20)
    cluster.settle()
    cluster.compact('a')
    t.equal(cluster.raft('a').status().firstIndex, firstIndex)
  }
  const cluster = clusterWithLeader(3)
  cluster.isolate('c')
  proposeMany(cluster, 'a', 20)
  cluster.settle()
  cluster.compact('a')
  cluster.heal()
  cluster.advanceTicks(10)
  t.equal(cluster.member('c').applied, 21)
  t.equal(cluster.member('c').disk.snapshot, null)
})

t.test('a single-member cluster keeps no tail after compaction', async t => {
  const cluster = clusterWithLeader(1)
  proposeMany(cluster, 'a', 20)
  cluster.settle()
  cluster.compact('a')
  t.equal(cluster.raft('a').status().firstIndex, 22)
})

t.test('compaction cannot go beyond the applied index', async t => {
  const cluster = clusterWithLeader(3)
  t.throws(
    () => cluster.raft('a').compact({ ...cluster.raft('a').snapshotMeta(), index: 2 }),
    /a snapshot is of what was applied/
  )
})

t.test('the leader limits the appends in flight, the size of an append, and the uncommitted tail', async t => {
  const cluster = clusterWithLeader(3, {
    appendBytesMax: 1000,
    inflightMessagesMax: 7,
    uncommittedBytesMax: 5000,
    committedBytesMax: 2000
  })
  let accepted = 0
  while (accepted < 1000 && cluster.propose('a', 'x'.repeat(100))) accepted++
  t.equal(accepted, 50, 'the uncommitted tail is bounded')
  const appends = (to: string): Append[] => ofType(cluster.network, 'append').filter(message => message.to === to)
  t.equal(appends('b').length, 7, 'the number of appends in flight is bounded')
  t.equal(cluster.raft('a').status().peers[0]?.inflight, 7)
  cluster.settle()
  t.equal(cluster.member('b').applied, 51)
  cluster.act('a', raft => {
    for (let i = 0; i < 40; i++) raft.propose(new Uint8Array(100))
  })
  t.ok(
    appends('b').every(message => message.entries.length <= 6),
    'the size of an append is bounded'
  )
  t.ok(appends('b').length >= 7)
  cluster.settle()
  t.equal(cluster.member('c').applied, 91)
  t.ok(cluster.propose('a', 'x'.repeat(100_000)), 'a single entry may exceed every limit')
  cluster.settle()
  t.equal(cluster.member('c').applied, 92)
})

t.test('the leader limits the bytes in flight to a follower', async t => {
  const cluster = clusterWithLeader(3, { appendBytesMax: 1000, inflightBytesMax: 3000 })
  cluster.act('a', raft => {
    for (let i = 0; i < 100; i++) raft.propose(new Uint8Array(400))
  })
  t.equal(ofType(cluster.network, 'append').length, 2 * 4)
  cluster.settle()
  t.equal(cluster.member('c').applied, 101)
})

t.test('a batch of proposals takes one append per follower, and the commit notification needs no response', async t => {
  const cluster = clusterWithLeader(3)
  cluster.act('a', raft => {
    for (let i = 0; i < 20; i++) raft.propose(new Uint8Array(10))
  })
  t.strictSame(
    cluster.network.map(message => `${message.type} ${message.to}`),
    ['append b', 'append c']
  )
  cluster.deliver(0)
  cluster.deliver(0)
  cluster.deliver(0)
  cluster.deliver(0)
  t.strictSame(
    cluster.network.map(message => `${message.type} ${message.to}`),
    ['heartbeat b', 'heartbeat c']
  )
  cluster.deliver(0)
  cluster.deliver(0)
  t.equal(cluster.network.length, 0)
  t.strictSame(
    cluster.members.map(member => member.applied),
    [21, 21, 21]
  )
})

t.test('the leader finds the start of a long log conflict in a few round trips', async t => {
  const cluster = clusterWithLeader(5)
  for (const id of ['c', 'd', 'e']) for (const old of ['a', 'b']) cluster.disconnect(old, id)
  proposeMany(cluster, 'a', 50)
  cluster.settle()
  forgetLeader(cluster, 'c', 'd', 'e')
  elect(cluster, 'c')
  proposeMany(cluster, 'c', 60)
  cluster.settle()
  cluster.crash('c')
  forgetLeader(cluster, 'd', 'e')
  cluster.restart('c')
  elect(cluster, 'd') // The new leader probes a and b starting from the end of its own log.
  cluster.heal()
  let rejections = 0
  for (let i = 0; i < 30; i++) {
    for (const id of cluster.ids) cluster.tick(id)
    while (cluster.network.length > 0) {
      const [first] = cluster.network
      if (first?.type === 'appendResponse' && first.rejected) rejections++
      cluster.deliver(0)
    }
  }
  t.ok(rejections > 0 && rejections <= 4, `there are one to four rejections (${rejections})`)
  t.equal(cluster.member('b').applied, 63)
})

t.test('the leader stops sending snapshots to a follower that died while receiving one', async t => {
  const cluster = sendingSnapshot(5)
  cluster.crash('c')
  cluster.advanceTicks(2 * defaultLimits.electionTicks)
  let sent = 0
  for (let i = 0; i < 50; i++) {
    cluster.tick('a')
    sent += ofType(cluster.network, 'snapshot').length
    cluster.settle()
  }
  t.equal(sent, 0)
})
