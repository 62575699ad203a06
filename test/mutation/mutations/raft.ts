// Planted bugs in Raft: elections, replication, commitment and reads.

import type { Mutation } from '../mutation.js'

export const raftMutations: readonly Mutation[] = [
  {
    name: 'a leader commits entries from older terms by counting replicas',
    modelledOn: '[Raft](https://raft.github.io/raft.pdf) §5.4.2, figure 8',
    file: 'lib/store/raft/leader.ts',
    replace: [['if (index <= commit || core.log.termAt(index) !== core.term) return', 'if (index <= commit) return']],
    workload: 'raftLeaderFailures',
    caught: { seeds: 15, of: 300 },
    seedsMax: 200,
    caughtBy: ['Leader completeness: a new leader has all that was committed']
  },
  {
    name: 'a vote is sent before it is saved',
    modelledOn:
      '[Raft](https://raft.github.io/raft.pdf) figure 2: persistent state is on stable storage before a response leaves',
    file: 'lib/store/raft/state-and-role-transitions.ts',
    replace: [
      [
        "      case 'readIndexResponse':\n        this.messagesBeforeSave",
        "      case 'readIndexResponse':\n      case 'voteResponse':\n        this.messagesBeforeSave"
      ],
      ["      case 'vote':\n      case 'voteResponse':\n", "      case 'vote':\n"]
    ],
    workload: 'raftElections',
    caught: { seeds: 102, of: 300 },
    seedsMax: 30,
    caughtBy: ['A member votes once a term']
  },
  {
    name: 'a vote is never saved',
    modelledOn: '[Raft](https://raft.github.io/raft.pdf) figure 2: votedFor is persistent',
    file: 'lib/store/raft/raft.ts',
    replace: [
      [
        'hardState: voteChanged || hardState.commit !== this.#syncedCommit ? hardState : null,',
        'hardState: hardState.commit !== this.#syncedCommit ? hardState : null,'
      ],
      ['mustSync = voteChanged || entries.length', 'mustSync = entries.length']
    ],
    workload: 'raftElections',
    caught: { seeds: 227, of: 300 },
    seedsMax: 15,
    caughtBy: ['A member votes once a term']
  },
  {
    name: 'a leader commits with a minority',
    modelledOn: '[Jepsen: Redis-Raft](https://jepsen.io/analyses/redis-raft-1b3fbf6): split brain, and updates lost',
    file: 'lib/store/raft/quorum.ts',
    replace: [
      [
        'return values[majority(values.length) - 1] ?? 0',
        'return values[Math.max(0, majority(values.length) - 2)] ?? 0'
      ]
    ],
    workload: 'leaderFailures',
    caught: { seeds: 7, of: 20 },
    seedsMax: 29,
    caughtBy: [
      'leader completeness: what was committed in a term is in the log of every later leader',
      'state machine safety: what is committed at an index is the same at every member',
      'members tell the same history'
    ]
  },
  {
    name: 'a voter compares logs by length and ignores their terms',
    modelledOn: '[Raft](https://raft.github.io/raft.pdf) §5.4.1: the later last term is more up to date',
    file: 'lib/store/raft/log.ts',
    replace: [
      [
        'return other.term > this.lastTerm || (other.term === this.lastTerm && other.index >= this.lastIndex)',
        'return other.index >= this.lastIndex'
      ]
    ],
    workload: 'raftLeaderFailures',
    caught: { seeds: 21, of: 300 },
    seedsMax: 150,
    caughtBy: ['Leader completeness: a new leader has all that was committed']
  },
  {
    name: 'an append truncates later entries even without a conflict',
    modelledOn:
      '[Raft](https://raft.github.io/raft.pdf) figure 2, AppendEntries step 3: only what conflicts is deleted',
    file: 'lib/store/raft/log.ts',
    replace: [['      if (localTerm === entry.term) continue\n', '']],
    workload: 'raftFaults',
    caught: { seeds: 69, of: 300 },
    seedsMax: 60,
    caughtBy: ['Durability: what is applied is on the disks of a majority', 'only what is in the log is committed']
  },
  {
    name: 'a follower truncates committed entries',
    modelledOn: '[Raft](https://raft.github.io/raft.pdf) figure 3, state machine safety',
    file: 'lib/store/raft/log.ts',
    replace: [
      ['      if (localTerm === entry.term) continue\n', ''],
      [
        "    assert(index > this.#commit, 'what is committed is never truncated', { index, commit: this.#commit })\n",
        ''
      ],
      [
        '  if (append.prevIndex < log.commit) {\n    acknowledge(core, append.from, log.commit)\n    return\n  }\n',
        '',
        'lib/store/raft/follower.ts'
      ]
    ],
    workload: 'raftFaults',
    caught: { seeds: 90, of: 300 },
    seedsMax: 40,
    caughtBy: ['only what is in the log is committed', 'Durability: what is applied is on the disks of a majority']
  },
  {
    name: 'a follower appends after an entry it does not have',
    modelledOn: '[Raft](https://raft.github.io/raft.pdf) §5.3, the consistency check',
    file: 'lib/store/raft/log.ts',
    replace: [
      [
        'if (this.termAt(prev.index) !== prev.term) return undefined',
        'if (prev.index > this.lastIndex) return undefined'
      ]
    ],
    workload: 'raftLeaderFailures',
    caught: { seeds: 222, of: 300 },
    seedsMax: 15,
    caughtBy: ['Log matching: one entry per index and term, one history before it']
  },
  {
    name: 'a follower commits beyond the last entry of an append',
    modelledOn:
      '[Raft](https://raft.github.io/raft.pdf) figure 2, AppendEntries step 5: the index of the last new entry bounds the commit index',
    file: 'lib/store/raft/follower.ts',
    replace: [['log.commitTo(Math.min(append.commit, last))', 'log.commitTo(Math.min(append.commit, log.lastIndex))']],
    workload: 'raftLeaderFailures',
    caught: { seeds: 2, of: 300 },
    seedsMax: 1500,
    caughtBy: ['State machine safety: one entry an index']
  },
  {
    name: 'a heartbeat carries a commit index beyond the follower’s match index',
    modelledOn:
      'TiKV [#994](https://github.com/tikv/tikv/issues/994), a heartbeat’s commit index beyond the log of a follower',
    file: 'lib/store/raft/leader.ts',
    replace: [['const commit = Math.min(progress.match, core.log.commit)', 'const commit = core.log.commit']],
    workload: 'raftFaults',
    caught: { seeds: 178, of: 300 },
    seedsMax: 20,
    caughtBy: ['only what is in the log is committed']
  },
  {
    name: 'a leader serves reads without confirming its leadership',
    modelledOn:
      'd-engine [#381](https://github.com/deventlab/d-engine/issues/381), stale reads of a leader in the minority',
    file: 'lib/store/raft/leader.ts',
    replace: [['  const confirmed = reachedByQuorum(core, roundOf)', '  const confirmed = core.reads.round']],
    workload: 'isolatedLeaders',
    caught: { seeds: 8, of: 20 },
    seedsMax: 34,
    caughtBy: ['an answer is at least as new as every answer given before it was asked']
  },
  {
    name: 'a leader treats one follower’s read request as confirmation by a quorum',
    modelledOn:
      '[Raft thesis](https://github.com/ongardie/dissertation) §6.4: a majority is heard before a read is answered',
    file: 'lib/store/raft/leader.ts',
    replace: [
      [
        "  return voteResult(new Map([core.id, other].map(id => [id, true])), voters, outgoing) === 'won'",
        "  return voteResult(new Map(voters.map(id => [id, true])), voters, outgoing) === 'won' && other !== ''"
      ]
    ],
    workload: 'partitions',
    caught: { seeds: 4, of: 60 },
    seedsMax: 150,
    caughtBy: ['an answer is at least as new as every answer given before it was asked']
  },
  {
    name: 'a new leader serves reads before it commits an entry in its term',
    modelledOn:
      'etcd [#7331](https://github.com/etcd-io/etcd/issues/7331), ReadIndex may read a stale value; [Jepsen: Redis-Raft](https://jepsen.io/analyses/redis-raft-1b3fbf6): stale reads of a new leader',
    file: 'lib/store/raft/state-and-role-transitions.ts',
    replace: [['    return this.log.termAt(this.log.commit) === this.term', '    return this.log.commit >= 0']],
    workload: 'raftLeaderFailures',
    caught: { seeds: 23, of: 300 },
    seedsMax: 150,
    caughtBy: ['Linearizable reads: a read sees what was acknowledged before it']
  }
]
