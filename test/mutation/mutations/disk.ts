// Planted bugs in disk durability and space accounting.

import type { Mutation } from '../mutation.js'

const crashConsistencyPaper =
  '[Pillai et al., OSDI 2014](https://www.usenix.org/conference/osdi14/technical-sessions/presentation/pillai): a file is named before its bytes are durable'
const corruptionPaper =
  '[Alagappan et al., FAST 2018](https://www.usenix.org/conference/fast18/presentation/alagappan): a corrupt snapshot is accepted as valid'
const fsyncFailurePaper =
  '[Rebello et al., ATC 2020](https://www.usenix.org/conference/atc20/presentation/rebello): what could not be written is acknowledged'
const etcdQuotaDocs =
  '[etcd](https://etcd.io/docs/v3.5/op-guide/maintenance/#space-quota), space quota: a member that runs out of space does not keep going as if it had some'

const etcdAlarmDocs =
  'etcd [maintenance](https://etcd.io/docs/v3.5/op-guide/maintenance/#space-quota): the alarm of one member stops the writes of all, and outlives its cause'

export const diskMutations: readonly Mutation[] = [
  {
    name: 'a snapshot is recorded in the log before its file is durable',
    modelledOn: crashConsistencyPaper,
    file: 'lib/store/member/snapshots/snapshotter.ts',
    replace: [
      [
        '    const failure = yield* writeInChunks(',
        '    log.save(ctx, { snapshot: { index, term, fileName } })\n    const failure = yield* writeInChunks('
      ]
    ],
    workload: 'snapshotPowerLoss',
    caught: { seeds: 12, of: 20 },
    seedsMax: 13,
    caughtBy: ['a log is found damaged only where its disk decayed']
  },
  {
    name: 'snapshot checksums are not verified',
    modelledOn: corruptionPaper,
    file: 'lib/store/member/snapshots/file-format.ts',
    replace: [["assert(crc32c(bytes, start, end) === view.getUint32(at + 4, true), 'a chunk", "assert(true, 'a chunk"]],
    workload: 'diskCorruption',
    caught: { seeds: 8, of: 60 },
    seedsMax: 38,
    caughtBy: ['members that caught up hold equal states', 'no member fails by a fault of its own']
  },
  {
    name: 'a member with a full disk acknowledges entries that it has not saved',
    modelledOn: fsyncFailurePaper,
    file: 'lib/store/member/consensus/raft-inbox.ts',
    replace: [
      ['this.#held.length === 0 && reserve.checkSpace(bytes)', 'reserve.isDiskFull || reserve.checkSpace(bytes)'],
      [
        'if (!mustSync) return',
        'if (!mustSync || this.#deps.reserve.isDiskFull) return',
        'lib/store/member/disk/durable-log.ts'
      ]
    ],
    workload: 'fullDisks',
    caught: { seeds: 17, of: 20 },
    seedsMax: 12,
    caughtBy: ['a log is found damaged only where its disk decayed', 'no member fails by a fault of its own']
  },
  {
    name: 'writes are not deducted from the disk reserve',
    modelledOn: etcdQuotaDocs,
    file: 'lib/store/member/disk/disk-reserve.ts',
    replace: [['    this.#availableBytes -= bytes\n', '']],
    workload: 'fullDisks',
    caught: { seeds: 18, of: 20 },
    seedsMax: 12,
    caughtBy: ['no member fails by a fault of its own']
  },
  {
    name: 'a member’s full-disk status is never cleared',
    modelledOn: etcdAlarmDocs,
    file: 'lib/store/member/disk/full-disks.ts',
    replace: [
      ['    else this.#reports.delete(member)\n', ''],
      ['const reportTtlMs = 5_000', 'const reportTtlMs = Number.POSITIVE_INFINITY']
    ],
    workload: 'manyFullDisks',
    caught: { seeds: 13, of: 20 },
    seedsMax: 10,
    caughtBy: ['once a majority has healed, its members take writes again within the bound, whatever the others do']
  }
]
