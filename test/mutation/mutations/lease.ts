// Planted bugs in leases: which member expires them, and what is deleted with them.

import type { Mutation } from '../mutation.js'

const skipLeadershipCheck = '((serve, reply = ctx.defer()) => (serve(reply), reply))('

export const leaseMutations: readonly Mutation[] = [
  {
    name: 'a deposed leader renews leases',
    modelledOn: 'etcd [#12528](https://github.com/etcd-io/etcd/issues/12528), a stale leader keeps managing leases',
    file: 'lib/store/member/leases/lease-service.ts',
    replace: [['reads.confirm(ctx, reply => {', `${skipLeadershipCheck}reply => {`]],
    workload: 'isolatedLeaseLeaders',
    caught: { seeds: 2, of: 20 },
    seedsMax: 50,
    caughtBy: [
      'a lease lives for its time to live from its last acknowledged grant or renewal, less what clocks err, unless it is revoked',
      'a lease that was told gone is never there again'
    ]
  },
  {
    name: 'a deposed leader reports the remaining TTL of leases',
    modelledOn:
      'etcd [#17642](https://github.com/etcd-io/etcd/pull/17642), the remaining TTL was wrong during a leader change',
    file: 'lib/store/member/leases/lease-service.ts',
    replace: [
      [
        'reads.confirm(ctx, reply => ctx.reply(reply, this.#readLease(',
        `${skipLeadershipCheck}reply => ctx.reply(reply, this.#readLease(`
      ]
    ],
    workload: 'isolatedLeaseLeaders',
    caught: { seeds: 7, of: 20 },
    seedsMax: 15,
    caughtBy: [
      'a lease lives for its time to live from its last acknowledged grant or renewal, less what clocks err, unless it is revoked',
      'a lease that was told gone is never there again',
      'the keys that a lease is told to have are those that were attached to it'
    ]
  },
  {
    name: 'a lease renewal does not clear the checkpoint',
    modelledOn:
      'etcd [#9924](https://github.com/etcd-io/etcd/pull/9924): a renewal must clear the checkpoint through the log, or a new leader starts from it',
    file: 'lib/store/member/leases/lessor.ts',
    replace: [['if (checkpoint === 0) return', 'if (checkpoint >= 0) return']],
    workload: 'leaseCheckpoints',
    caught: { seeds: 6, of: 20 },
    seedsMax: 17,
    caughtBy: [
      'a lease lives for its time to live from its last acknowledged grant or renewal, less what clocks err, unless it is revoked'
    ]
  },
  {
    name: 'a lease is reported as expired before its revocation is committed',
    modelledOn:
      'etcd [#15247](https://github.com/etcd-io/etcd/issues/15247): a lease that one leader considers expired may be valid for the next',
    file: 'lib/store/member/leases/lessor.ts',
    replace: [
      [
        "proposals.enqueue({ type: 'leaseRevoke', id }, reply, toExpiredResponse)",
        'ctx.reply(reply, { ttlSeconds: 0, revision: mvcc.revision })'
      ]
    ],
    workload: 'leases',
    caught: { seeds: 6, of: 20 },
    seedsMax: 17,
    caughtBy: ['a lease that was told gone is never there again', 'the keys of a lease are gone once it is']
  },
  {
    name: 'an expired lease can be renewed',
    modelledOn:
      'etcd [#9888](https://github.com/etcd-io/etcd/issues/9888) and its lessor: an expired lease cannot be renewed, because its revocation is pending',
    file: 'lib/store/mvcc/lease-clock.ts',
    replace: [
      [
        'deadline === undefined || deadline.overdue || deadline.atMs <= nowMs',
        'deadline === undefined || (deadline.overdue = false)'
      ],
      // Checkpoints would hide the bug. A renewal that clears a checkpoint enters the log after the revocation, and is
      // still rejected.
      ['const checkpointMsMin = 1_000', 'const checkpointMsMin = 1e9'],
      // Allow one-second leases, so that enough leases expire during a run.
      ['return Math.ceil((ticks * tickMsOf(config)) / 1000)', 'return 1', 'lib/store/member/leases/lessor.ts']
    ],
    workload: 'leases',
    caught: { seeds: 9, of: 20 },
    seedsMax: 15,
    caughtBy: [
      'a lease lives for its time to live from its last acknowledged grant or renewal, less what clocks err, unless it is revoked'
    ]
  },
  {
    name: 'a key is left behind when its lease ends',
    modelledOn:
      'etcd [API](https://etcd.io/docs/v3.5/learning/api/#lease-api): when a lease expires or is revoked, all keys attached to it are deleted',
    file: 'lib/store/mvcc/mvcc.ts',
    replace: [['for (const key of [...lease.keys].sort())', 'for (const key of [...lease.keys].sort().slice(0, 2))']],
    workload: 'leases',
    caught: { seeds: 10, of: 10 },
    seedsMax: 10,
    caughtBy: [
      'the keys of a lease are gone once it is',
      'the keys of a lease go together',
      'a lease that nobody renews is gone within its time to live and the bound, once one leader leads'
    ]
  }
]
