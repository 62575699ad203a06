// Planted bugs in a store member: what it saves, sends and returns, and when.

import type { Mutation } from '../mutation.js'

export const storeMutations: readonly Mutation[] = [
  {
    name: 'linearizable reads are served from local state without a read index',
    modelledOn:
      '[Jepsen: etcd and Consul](https://aphyr.com/posts/316-call-me-maybe-etcd-and-consul), reads were not linearizable',
    file: 'lib/store/member/kv/key-value-service.ts',
    replace: [['if (query.serializable === true && reads.hasCaughtUp) return', "if (query.key !== '') return"]],
    workload: 'store',
    caught: { seeds: 12, of: 20 },
    seedsMax: 19,
    caughtBy: [
      'an answer is at least as new as every answer given before it was asked',
      'a revision that was acknowledged is never refused as being in the future',
      'serializable reads of one client at one member never go back'
    ]
  },
  {
    name: 'a read is served before its read index is applied',
    modelledOn:
      '[Raft thesis](https://github.com/ongardie/dissertation) §6.4: a read waits until the state machine has reached its index',
    file: 'lib/store/member/consensus/linearizable-reads.ts',
    replace: [
      [
        '    if (batch.index > appliedIndex) waiting.push(batch)',
        '    if (batch.index > appliedIndex + readsMax) waiting.push(batch)'
      ]
    ],
    workload: 'store',
    caught: { seeds: 1, of: 20 },
    seedsMax: 200,
    caughtBy: ['an answer is at least as new as every answer given before it was asked']
  },
  {
    name: 'entries are not saved',
    modelledOn:
      'etcd [#14143](https://github.com/etcd-io/etcd/issues/14143), committed writes lost with data that was not synced',
    file: 'lib/store/raft/raft.ts',
    replace: [
      [
        'mustSync = voteChanged || entries.length > 0 || core.pendingSnapshot !== null',
        'mustSync = voteChanged || core.pendingSnapshot !== null'
      ]
    ],
    workload: 'largeWritePowerLoss',
    caught: { seeds: 20, of: 20 },
    seedsMax: 10,
    caughtBy: [
      'a log is found damaged only where its disk decayed',
      'no member fails by a fault of its own',
      'once all faults have ended, every member takes writes again within the bound'
    ]
  },
  {
    name: 'a member acknowledges entries before it saves them',
    modelledOn: 'TiKV [#994](https://github.com/tikv/tikv/issues/994), a follower acknowledged what it then lost',
    file: 'lib/store/member/raft-loop.ts',
    replace: [
      [
        '      log.saveReady(ctx, ready)\n      outbox.send(ctx, ready.messagesAfterSave)\n',
        '      outbox.send(ctx, ready.messagesAfterSave)\n      log.saveReady(ctx, ready)\n'
      ]
    ],
    workload: 'largeWritePowerLoss',
    caught: { seeds: 6, of: 20 },
    seedsMax: 20,
    caughtBy: [
      'no member fails by a fault of its own',
      'once all faults have ended, every member takes writes again within the bound'
    ]
  },
  {
    name: 'an entry is applied again after a restart',
    modelledOn:
      'etcd [#13766](https://github.com/etcd-io/etcd/issues/13766), the index of what is applied was not saved with what it applied',
    file: 'lib/store/member/snapshots/snapshotter.ts',
    replace: [
      [
        'raft.snapshotMeta(stateMachine.appliedIndex)',
        'raft.snapshotMeta(Math.max(raft.status().firstIndex - 1, stateMachine.appliedIndex - 1))'
      ]
    ],
    workload: 'snapshotPowerLoss',
    caught: { seeds: 17, of: 20 },
    seedsMax: 12,
    caughtBy: [
      'members tell the same history',
      'an answer is at least as new as every answer given before it was asked',
      'members that caught up hold equal states'
    ]
  },
  {
    name: 'an indeterminate write is forwarded to the leader again',
    modelledOn:
      '[Jepsen: jetcd 0.8.2](https://jepsen.io/analyses/jetcd-0.8.2): a transaction that was retried took effect twice',
    file: 'lib/store/member/consensus/forwarding.ts',
    replace: [
      [
        '  const outcome = yield* send(leader as MemberRef)\n',
        '  let outcome = yield* send(leader as MemberRef)\n  if (!outcome.ok && !outcome.error.definite) outcome = yield* send(leader as MemberRef)\n'
      ]
    ],
    workload: 'store',
    caught: { seeds: 5, of: 20 },
    seedsMax: 34,
    caughtBy: ['what is refused definitely takes no effect, ever', 'a write takes effect at most once']
  },
  {
    name: 'the store reports an indeterminate write as a definite failure',
    modelledOn:
      '[Jepsen: jetcd 0.8.2](https://jepsen.io/analyses/jetcd-0.8.2): a transaction appeared to fail and took effect',
    file: 'lib/store/member/consensus/proposals.ts',
    replace: [["failIndefinitely('leader lost',", "reject('leader lost',"]],
    workload: 'store',
    caught: { seeds: 5, of: 20 },
    seedsMax: 29,
    caughtBy: ['what is refused definitely takes no effect, ever']
  }
]
