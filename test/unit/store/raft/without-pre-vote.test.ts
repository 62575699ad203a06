// Tests elections that begin without a pre-vote, as with etcd's --pre-vote=false.

import t from 'tap'
import { defaultLimits } from '../../../../lib/store/raft/index.js'
import { clusterWithLeader } from './cluster-setup.js'
import { checkConvergence, fuzzRaft, membershipFuzzOptions } from './fuzzer.js'

const { electionTicks } = defaultLimits

for (const preVote of [true, false])
  t.test(
    `a follower that returns ${preVote ? 'keeps the leader with' : 'deposes the leader without'} pre-vote`,
    async t => {
      const cluster = clusterWithLeader(3, { preVote })
      const { term } = cluster.raft('a')
      cluster.disconnect('a', 'c')
      cluster.propose('a', 'missed')
      cluster.advanceTicks(5 * electionTicks)
      t.equal(cluster.raft('c').term > term, !preVote, 'only a real election raises the term')
      t.ok(cluster.raft('a').isLeader, 'the leader stays while the link is down')
      t.equal(cluster.raft('b').term, term, 'the third member ignores the candidate')
      cluster.heal()
      cluster.advanceTicks(5 * electionTicks)
      const leaders = cluster.ids.filter(id => cluster.raft(id).isLeader)
      t.equal(leaders.length, 1, 'the candidate with the shorter log does not keep the others from electing a leader')
      t.equal(cluster.raft(leaders[0]).term > term, !preVote)
    }
  )

t.test('without pre-vote, Raft stays safe under random faults and membership changes, and converges', async t => {
  for (let seed = 1; seed <= 50; seed++) {
    const options = membershipFuzzOptions(seed)
    const cluster = fuzzRaft(seed, { ...options, limits: { ...options.limits, preVote: false } })
    t.equal(checkConvergence(cluster), undefined, `seed ${seed}`)
  }
})
