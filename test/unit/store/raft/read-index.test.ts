// Tests ReadIndex reads, which need no log entry, on whole clusters: what they wait for and when they are rejected.

import t from 'tap'
import { defaultLimits } from '../../../../lib/store/raft/index.js'
import { clusterWithLeader, elect, electByVotesOnly, forgetLeader, ofType } from './cluster-setup.js'

t.test('many reads share one heartbeat round and wait for a quorum', async t => {
  const cluster = clusterWithLeader(5)
  cluster.read('a', ...Array.from({ length: 100 }, (_, context) => context))
  t.equal(cluster.network.length, 4, 'each follower gets one heartbeat')
  t.strictSame(
    ofType(cluster.network, 'heartbeat').map(message => message.to),
    ['b', 'c', 'd', 'e']
  )
  cluster.deliver(0)
  cluster.deliver(3) // This is the response from b.
  t.equal(cluster.readResults.size, 0, 'two of five members are not a quorum')
  cluster.settle()
  t.equal(cluster.readResults.size, 100)
})

t.test('a deposed leader serves no reads', async t => {
  const cluster = clusterWithLeader(3)
  cluster.isolate('a')
  forgetLeader(cluster, 'b', 'c')
  elect(cluster, 'b')
  cluster.propose('b', 'new')
  cluster.settle()
  t.equal(cluster.acknowledged, 3)
  t.ok(cluster.raft('a').isLeader, 'a does not yet know that it was deposed')
  t.ok(cluster.read('a', 1))
  cluster.settle()
  cluster.heal()
  cluster.advanceTicks(10)
  t.equal(cluster.readResults.get(1), undefined)
  t.ok(cluster.lostReads.has(1))
})

t.test('a new leader serves no reads until it has committed an entry of its term', async t => {
  const cluster = clusterWithLeader(3)
  // The entry reaches all disks and is committed at a, but the others do not learn of the commit.
  cluster.propose('a', 'x')
  for (const message of ofType(cluster.network.splice(0), 'append')) cluster.act(message.to, raft => raft.step(message))
  for (const message of ofType(cluster.network.splice(0), 'appendResponse'))
    cluster.act('a', raft => raft.step(message))
  t.equal(cluster.acknowledged, 2)
  cluster.network.length = 0
  cluster.crash('a')
  forgetLeader(cluster, 'b', 'c')
  electByVotesOnly(cluster, 'b')
  cluster.read('b', 1)
  t.equal(ofType(cluster.network, 'heartbeat').length, 0, 'no heartbeat round is started')
  cluster.settle()
  t.equal(cluster.readResults.get(1), 3)
})

t.test('a follower forwards reads to its leader, and rejects them if it has none', async t => {
  const cluster = clusterWithLeader(3)
  cluster.read('c', ...Array.from({ length: 50 }, (_, context) => context))
  t.strictSame(
    cluster.network.map(message => message.type),
    ['readIndex']
  )
  cluster.settle()
  t.equal(cluster.readResults.size, 50)
  cluster.isolate('c')
  t.ok(cluster.read('c', 99))
  cluster.advanceTicks(defaultLimits.electionTicks)
  t.ok(cluster.lostReads.has(99), 'a read without a response within an election timeout is reported as lost')
  cluster.advanceTicks(defaultLimits.electionTicks)
  t.notOk(cluster.read('c', 100), 'a member without a leader rejects reads')
})

t.test('a read response from before a restart does not complete a new read', async t => {
  const cluster = clusterWithLeader(3)
  cluster.read('c', 1)
  while (ofType(cluster.network, 'readIndexResponse').length === 0) cluster.deliver(0)
  const stale = ofType(cluster.network.splice(0), 'readIndexResponse')
  cluster.crash('c')
  cluster.propose('a', 'newer')
  cluster.settle()
  cluster.restart('c')
  cluster.advanceTicks(5)
  cluster.read('c', 2)
  cluster.network.unshift(...stale)
  cluster.deliver(0)
  t.equal(cluster.readResults.get(2), undefined)
  cluster.settle()
  t.equal(cluster.readResults.get(2), 2)
})

t.test('the number of pending reads is bounded', async t => {
  const cluster = clusterWithLeader(3, { readsMax: 3 })
  cluster.isolate('a')
  t.strictSame(
    [1, 2, 3, 4].map(context => cluster.read('a', context)),
    [true, true, true, false]
  )
})

t.test('heartbeat responses from an earlier round do not confirm a later read', async t => {
  const cluster = clusterWithLeader(3)
  cluster.tick('a', defaultLimits.heartbeatTicks)
  while (ofType(cluster.network, 'heartbeatResponse').length < 2) cluster.deliver(0)
  const stale = cluster.network.splice(0)
  cluster.isolate('a')
  forgetLeader(cluster, 'b', 'c')
  elect(cluster, 'b')
  cluster.propose('b', 'new')
  cluster.settle()
  cluster.read('a', 1)
  for (const message of stale) cluster.act('a', raft => raft.step(message))
  t.equal(cluster.readResults.get(1), undefined)
})
