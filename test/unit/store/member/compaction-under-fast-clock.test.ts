// Tests that the store's history stays bounded when the cluster's clock runs ahead of real time.

import t from 'tap'
import type { StoreStatus } from '../../../../lib/store/member/index.js'
import { Compactor } from '../../../../lib/store/member/kv/compactor.js'
import { MemberHarness, self } from './member-harness.js'

const hourMs = 3_600_000
const value = 'x'.repeat(500_000)

const cases = [
  { title: 'a large, old history is compacted to its newest 4 MiB', writes: 17, stepMs: hourMs, args: {}, retained: 8 },
  {
    title: 'a small history is not compacted when the clock is advanced',
    writes: 4,
    stepMs: hourMs,
    args: {},
    retained: 4
  },
  {
    title: 'a recent history is not compacted when the clock is advanced',
    writes: 17,
    stepMs: 18_000,
    args: {},
    retained: 17
  },
  {
    title: 'a configured compaction interval only counts real time',
    writes: 17,
    stepMs: hourMs,
    args: { compactEveryMs: hourMs },
    retained: 17
  }
]

for (const { title, writes, stepMs, args, retained } of cases)
  t.test(title, async t => {
    const harness = new MemberHarness([self], undefined, args)
    harness.tick(20)
    harness.settle()
    for (let count = 0; count < writes; count++) {
      harness.write('a', value)
      harness.settle()
      harness.advancedMs += stepMs
      harness.tick(20)
      harness.deliver('status', undefined) // This request wakes the member, which stops ticking while it is idle.
      harness.settle()
    }
    const { revision, compactRevision } = harness.responseTo(harness.deliver('status', undefined)) as StoreStatus
    t.equal(Math.min(writes, revision - compactRevision + 1), retained)
  })

t.test('the next leader proposes a compaction that became due during an election, exactly once', async t => {
  const proposed: object[] = []
  const mvcc = { revision: 7, compactRevision: 0, keyspace: { logBytes: 0 } }
  const raft = { isLeader: false, term: 1 }
  const proposals = { enqueueInternal: (command: object) => proposed.push(command) }
  const compactor = new Compactor({
    config: {},
    raft,
    stateMachine: { mvcc },
    quota: { bytesMax: 0 },
    proposals
  } as any)
  compactor.compactOld()
  mvcc.revision = 9
  compactor.compactOld()
  t.strictSame(proposed, [])
  Object.assign(raft, { isLeader: true, term: 2 })
  compactor.compactExcess(0)
  compactor.compactExcess(0)
  t.strictSame(proposed, [{ type: 'compact', revision: 7 }])
})
