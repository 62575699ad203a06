// Planted bugs in the on-disk log: what is accepted after a crash, and what is released.

import type { Mutation } from '../mutation.js'

const skipDurablePositionCheck = [
  'if (durable !== undefined && isBefore(lastBatchEnd, durable))',
  'if (durable === null)'
] as const

export const logMutations: readonly Mutation[] = [
  {
    name: 'a torn record is accepted',
    modelledOn: 'etcd [#5230](https://github.com/etcd-io/etcd/issues/5230), writes torn at a page’s end',
    file: 'lib/store/wal/recover.ts',
    replace: [
      [
        '  if (end > bytes.length || crc32c(bytes, at + batchHeaderBytes, end) !== header.bodyChecksum) {',
        '  if (end > bytes.length) {'
      ]
    ],
    workload: 'largeWritePowerLoss',
    caught: { seeds: 5, of: 20 },
    seedsMax: 29,
    caughtBy: [
      'a log is found damaged only where its disk decayed',
      'log matching: entries of one index and term are the same in every log, and so is all before them',
      'whatever is seen was written by somebody'
    ]
  },
  {
    name: 'a corrupt record is treated as a torn write',
    modelledOn:
      'etcd [#6191](https://github.com/etcd-io/etcd/issues/6191), a checksum that does not fit: data was lost, and cutting it off would lose acknowledged entries',
    file: 'lib/store/wal/recover.ts',
    replace: [
      ['const isTorn = last < end && isTornBody(bytes, at, end)', 'const isTorn = last < bytes.length'],
      skipDurablePositionCheck
    ],
    workload: 'diskCorruption',
    caught: { seeds: 12, of: 30 },
    seedsMax: 50,
    caughtBy: ['no member fails by a fault of its own']
  },
  {
    name: 'a truncated or missing log is accepted as complete',
    modelledOn:
      '[Raft thesis](https://github.com/ongardie/dissertation) §3.8: a server that lost its persistent state may not rejoin as it was',
    file: 'lib/store/wal/recover.ts',
    replace: [skipDurablePositionCheck],
    workload: 'lostFiles',
    caught: { seeds: 27, of: 30 },
    seedsMax: 10,
    caughtBy: ['no member fails by a fault of its own', 'a term has at most one leader']
  },
  {
    name: 'log segments are released before the snapshot is recorded in the log',
    modelledOn:
      'etcd [#10219](https://github.com/etcd-io/etcd/issues/10219), a crash between the log and its snapshot; [#11888](https://github.com/etcd-io/etcd/pull/11888) releases last',
    file: 'lib/store/member/snapshots/snapshotter.ts',
    replace: [
      ['    log.save(ctx, { snapshot: { index, term, fileName } })\n', ''],
      [
        "    ctx.log('snapshot taken'",
        "    log.save(ctx, { snapshot: { index, term, fileName } })\n    ctx.log('snapshot taken'"
      ]
    ],
    workload: 'snapshotPowerLoss',
    caught: { seeds: 12, of: 20 },
    seedsMax: 13,
    caughtBy: [
      'a log is found damaged only where its disk decayed',
      'once all faults have ended, every member takes writes again within the bound',
      'once a majority has healed, its members take writes again within the bound, whatever the others do'
    ]
  },
  {
    name: 'a segment is released one entry too early',
    modelledOn:
      '[Raft](https://raft.github.io/raft.pdf) §7: the log is discarded up to the snapshot’s last entry, not beyond',
    file: 'lib/store/wal/writer.ts',
    replace: [
      [
        '(segments[firstNeeded] as { firstIndex: number }).firstIndex > snapshotIndex + 1',
        '(segments[firstNeeded] as { firstIndex: number }).firstIndex > snapshotIndex + 2'
      ]
    ],
    workload: 'snapshotPowerLoss',
    caught: { seeds: 10, of: 20 },
    seedsMax: 16,
    caughtBy: [
      'a log is found damaged only where its disk decayed',
      'once all faults have ended, every member takes writes again within the bound',
      'once a majority has healed, its members take writes again within the bound, whatever the others do'
    ]
  }
]
