// Planted bugs in membership changes, such as counting the wrong members towards a quorum, and one in the leader's read
// lease.

import type { Mutation } from '../mutation.js'

export const membershipMutations: readonly Mutation[] = [
  {
    name: 'a learner is counted in the quorum',
    modelledOn:
      '[Raft thesis](https://github.com/ongardie/dissertation) §4.2.1: a server that catches up is not counted for a majority yet',
    file: 'lib/store/raft/leader.ts',
    replace: [
      ['voters.map(voter => reachedBy(core, voter))', '[core.id, ...core.peers].map(voter => reachedBy(core, voter))']
    ],
    workload: 'raftMembership',
    caught: { seeds: 23, of: 300 },
    seedsMax: 100,
    caughtBy: ['Durability: what is applied is on the disks of a majority']
  },
  {
    name: 'two membership changes are pending at once',
    modelledOn:
      '[raft-dev](https://groups.google.com/g/raft-dev/c/t4xj6dJTP6E), the bug in single-server membership changes: a leader that changes members before the change before is committed',
    file: 'lib/store/raft/membership-change.ts',
    replace: [
      ["  if (isChangePending(core) || core.membership.outgoing !== undefined) return 'a change is pending'\n", '']
    ],
    workload: 'raftMembership',
    caught: { seeds: 292, of: 300 },
    seedsMax: 15,
    caughtBy: [
      'a change fits the membership it was proposed on',
      'Durability: what is applied is on the disks of a majority',
      'Two disjoint majorities never decide'
    ]
  },
  {
    name: 'a joint configuration commits with a majority of only the incoming voters',
    modelledOn:
      '[Raft](https://raft.github.io/raft.pdf) §6: agreement requires separate majorities from both the old and new configurations',
    file: 'lib/store/raft/leader.ts',
    replace: [
      [
        'return outgoing === undefined ? reached : Math.min(reached, reachedByMajority(outgoing.map(voter => reachedBy(core, voter))))',
        'return reached'
      ]
    ],
    workload: 'raftJointConsensus',
    caught: { seeds: 46, of: 300 },
    seedsMax: 60,
    caughtBy: ['Durability: what is applied is on the disks of a majority']
  },
  {
    name: 'a joint configuration elects a leader with one majority of the combined voters',
    modelledOn:
      '[Raft](https://raft.github.io/raft.pdf) §6: separate majorities, not one of the union, also for elections',
    file: 'lib/store/raft/election.ts',
    replace: [
      [
        'voteResult(core.votes, voters, outgoing)',
        'voteResult(core.votes, outgoing === undefined ? voters : votersOf(core.membership))'
      ]
    ],
    workload: 'raftJointConsensus',
    caught: { seeds: 9, of: 1000 },
    seedsMax: 700,
    caughtBy: ['Leader completeness: a new leader has all that was committed', 'Election safety: one leader a term']
  },
  {
    name: 'a joint configuration commits with one majority of the combined voters',
    modelledOn: '[Raft](https://raft.github.io/raft.pdf) §6: separate majorities, not one of the union',
    file: 'lib/store/raft/leader.ts',
    replace: [
      [
        'return outgoing === undefined ? reached : Math.min(reached, reachedByMajority(outgoing.map(voter => reachedBy(core, voter))))',
        'return outgoing === undefined ? reached : reachedByMajority([...new Set([...voters, ...outgoing])].map(voter => reachedBy(core, voter)))'
      ]
    ],
    workload: 'raftJointConsensus',
    caught: { seeds: 21, of: 300 },
    seedsMax: 100,
    caughtBy: ['Durability: what is applied is on the disks of a majority']
  },
  {
    name: 'the leader leaves a joint configuration before it is committed',
    modelledOn:
      '[Raft](https://raft.github.io/raft.pdf) §6: once the joint configuration has been committed it is safe for the leader to create an entry that describes the new one',
    file: 'lib/store/raft/membership-change.ts',
    replace: [
      [
        "  core.pendingChangeIndex = core.appendAsLeader('config', encodeChange(change, context))\n",
        "  core.pendingChangeIndex = core.appendAsLeader('config', encodeChange(change, context))\n  if (change.kind === 'joint') core.pendingChangeIndex = core.appendAsLeader('config', encodeChange({ kind: 'leave' }, ''))\n"
      ]
    ],
    workload: 'raftJointConsensus',
    caught: { seeds: 170, of: 300 },
    seedsMax: 30,
    caughtBy: [
      'Durability: what is applied is on the disks of a majority',
      'Two disjoint majorities never decide',
      'a healed cluster converges'
    ]
  },
  {
    name: 'a snapshot file omits the outgoing voters',
    modelledOn:
      '[Raft](https://raft.github.io/raft.pdf) §7: a snapshot includes the latest configuration, be it a joint one',
    file: 'lib/store/member/snapshots/file-format.ts',
    replace: [
      [
        '[voters, learners, removed, returning, outgoing, learnersNext]',
        '[voters, learners, removed, returning, [], []]'
      ]
    ],
    workload: 'memberReplacements',
    caught: { seeds: 18, of: 60 },
    seedsMax: 25,
    caughtBy: [
      'no member fails by a fault of its own',
      'once all faults have ended, every member takes writes again within the bound'
    ]
  },
  {
    name: 'a restarted member ignores the membership in its snapshot',
    modelledOn: '[Raft](https://raft.github.io/raft.pdf) §7: a snapshot includes the latest configuration',
    file: 'lib/store/raft/state-and-role-transitions.ts',
    replace: [
      ['    this.membership = snapshot?.membership ?? config.membership\n', '    this.membership = config.membership\n']
    ],
    workload: 'membershipChanges',
    caught: { seeds: 10, of: 20 },
    seedsMax: 20,
    caughtBy: [
      'no member fails by a fault of its own',
      'once all faults have ended, every member takes writes again within the bound'
    ]
  },
  {
    name: 'a removed member is not notified and keeps running',
    modelledOn: '[Raft](https://raft.github.io/raft.pdf) §6, third issue: removed servers go on asking for votes',
    file: 'actors/store.ts',
    replace: [
      ['if (member.removal.isRemoved(ctx.from)) return member.removal.notify(ctx, ctx.from)', ''],
      ['member.removal.remindNext(ctx)', ''],
      ['if (!member.removal.isRemoved(ctx.self)) return', 'if (true) return']
    ],
    workload: 'membershipChanges',
    caught: { seeds: 16, of: 20 },
    seedsMax: 20,
    caughtBy: ['a member that was removed hears of it, stops, and leads no more']
  }
]
