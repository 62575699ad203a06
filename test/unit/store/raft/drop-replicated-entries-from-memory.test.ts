// Tests that entries that every member holds are dropped from memory before a snapshot covers them.

import t from 'tap'
import { clusterWithLeader, elect, ofType, proposeMany } from './cluster-setup.js'
import type { RaftTestCluster } from './test-cluster.js'

const firstIndexes = (cluster: RaftTestCluster, ids: string): number[] =>
  [...ids].map(id => cluster.raft(id).status().firstIndex)

function write(cluster: RaftTestCluster, id: string, count: number): void {
  proposeMany(cluster, id, count)
  cluster.settle()
}

t.test('a short log is kept, and a longer one drops the entries that all members hold', async t => {
  const cluster = clusterWithLeader(3, { logBytesMin: 1000 })
  write(cluster, 'a', 5)
  t.strictSame(firstIndexes(cluster, 'abc'), [1, 1, 1])
  write(cluster, 'a', 20)
  write(cluster, 'a', 1)
  t.ok(Math.min(...firstIndexes(cluster, 'abc')) > 10)
})

t.test(
  'members keep the entries that a crashed member lacks, so it catches up from a new leader without a snapshot',
  async t => {
    const cluster = clusterWithLeader(3, { logBytesMin: 0 })
    write(cluster, 'a', 5)
    cluster.crash('c')
    write(cluster, 'a', 20)
    write(cluster, 'a', 1)
    t.strictSame(firstIndexes(cluster, 'ab'), [7, 7])
    cluster.crash('a')
    cluster.restart('c')
    for (let i = 0; i < 100 && !cluster.raft('b').isLeader; i++) cluster.advanceTicks(1)
    cluster.advanceTicks(10)
    t.equal(cluster.member('c').applied, 28)
    t.strictSame([cluster.member('b').disk.snapshot, cluster.member('c').disk.snapshot], [null, null])
  }
)

t.test('a restarted former leader catches up from the trimmed log of the new leader without a snapshot', async t => {
  const cluster = clusterWithLeader(3, { logBytesMin: 0 })
  write(cluster, 'a', 5)
  write(cluster, 'a', 1)
  cluster.crash('a')
  for (let i = 0; i < 100 && !cluster.raft('b').isLeader; i++) cluster.advanceTicks(1)
  elect(cluster, 'b')
  cluster.act('b', raft => raft.peerDown('a'))
  cluster.restart('a')
  cluster.advanceTicks(10)
  t.equal(cluster.member('a').applied, 8)
  t.strictSame([cluster.member('b').disk.snapshot, ofType(cluster.network, 'snapshot')], [null, []])
})
