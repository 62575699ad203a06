import t from 'tap'
import {
  isSnapshotDue,
  Snapshotter,
  snapshotLimitsDefault
} from '../../../../lib/store/member/snapshots/snapshotter.js'
import { Mvcc } from '../../../../lib/store/mvcc/index.js'
import {
  acknowledgeLastAppend,
  FakeDisk,
  MemberHarness,
  peers,
  self,
  startLeader,
  startSingleMember
} from './member-harness.js'

const range = { key: 'a', end: 'z' }

/** Takes a snapshot on the leader, and returns its index together with a new disk that holds the file. */
function exportSnapshot(leader: MemberHarness): { index: number; from: FakeDisk } {
  const { disk } = leader
  const segments = disk.segments.map(segment => ({ ...segment }))
  const requestId = leader.deliver('freshSnapshot', undefined)
  leader.settle()
  const from = new FakeDisk()
  for (const [name, bytes] of disk.files) from.files.set(name, bytes)
  disk.segments = segments // Restore the log, as if another member had taken the snapshot.
  disk.files.clear()
  return { index: leader.responseTo(requestId).index, from }
}

t.test('a batch of writes becomes one entry and one save, and is sent to followers before it is saved', async t => {
  const harness = startLeader()
  const from = harness.effects.length
  const ids = Array.from({ length: 50 }, (_, at) => harness.write(`k${at}`))
  t.strictSame(harness.summarizeEffects(from), [], 'nothing is sent or saved before the batch ends')
  harness.settle()
  t.strictSame(
    harness.summarizeEffects(from),
    [`append ${peers[0]}`, 'save'],
    'only the first peer gets the append, because the second has not responded to its probe'
  )
  const effectCountBefore = harness.effects.length
  acknowledgeLastAppend(harness)
  const summaries = harness.summarizeEffects(effectCountBefore)
  t.strictSame(
    summaries.filter(summary => summary.startsWith('answer')),
    ids.map(id => `answer ${id}`)
  )
  t.notOk(summaries.includes('save'), 'a new commit index alone does not cause a save')
  t.strictSame(
    ids.map(id => harness.responseTo(id).revision),
    ids.map((_, at) => at + 2)
  )
})

t.test('a single member responds to a write only after saving it', async t => {
  const harness = startSingleMember()
  const from = harness.effects.length
  const id = harness.write('a')
  harness.settle()
  t.strictSame(harness.summarizeEffects(from), ['save', `answer ${id}`])
})

t.test('a single member publishes its log index even if it is never idle', async t => {
  const harness = startSingleMember()
  for (let write = 0; write < 10; write++) {
    harness.write('a')
    harness.tick(10)
  }
  const publishedIndexes = harness.effects.flatMap(effect =>
    effect.kind === 'show' ? [Number(effect.facts.logIndex)] : []
  )
  t.ok((publishedIndexes.at(-1) ?? 0) > 5, `the published log index advances: ${publishedIndexes}`)
})

t.test('the failure branch of a transaction does not see later writes of the same batch', async t => {
  const harness = startSingleMember()
  const value = new Uint8Array([1])
  const creation = {
    compares: [{ key: 'a', target: 'create', result: 'equal', operand: 0 }],
    success: [{ type: 'put', key: 'a', value }],
    failure: [
      { type: 'range', key: 'a' },
      { type: 'range', key: 'b' }
    ]
  }
  const [first, second] = [harness.deliver('txn', creation), harness.deliver('txn', creation)]
  harness.write('a', 'later')
  harness.settle()
  t.hasStrict(harness.responseTo(first), { succeeded: true, revision: 2 })
  const found = { type: 'range', kvs: [{ key: 'a', value, modRevision: 2 }], count: 1 }
  t.match(harness.responseTo(second), {
    succeeded: false,
    revision: 2,
    results: [found, { type: 'range', kvs: { length: 0 }, count: 0 }]
  })
})

t.test('a history with too many revisions is compacted regardless of its age', async t => {
  const harness = startSingleMember()
  for (let batch = 0; batch < 62; batch++) {
    for (let i = 0; i < 1000; i++) harness.write('a')
    harness.settle()
  }
  harness.settle()
  const id = harness.deliver('hash', { revision: 0 })
  const { compactRevision, revision } = harness.responseTo(id) as { compactRevision: number; revision: number }
  t.equal(revision, 62_001)
  t.ok(
    compactRevision > 35_000 && compactRevision < revision - 19_000,
    `about 20,000 revisions are retained (compacted to ${compactRevision})`
  )
})

t.test('a history over its size limit is compacted to its newest quarter', async t => {
  const harness = new MemberHarness([self], undefined, { historyBytesMax: 100_000 })
  harness.tick(20)
  harness.settle()
  const readRevisions = (): { compactRevision: number; revision: number } => {
    const id = harness.deliver('hash', { revision: 0 })
    return harness.responseTo(id) as { compactRevision: number; revision: number }
  }
  const write = (count: number): void => {
    for (let i = 0; i < count; i++) {
      harness.write('a', 'x'.repeat(1000))
      harness.settle()
    }
    harness.settle()
  }
  write(100)
  t.equal(readRevisions().compactRevision, 0, 'a history at the limit is not compacted')
  write(2)
  t.equal(
    readRevisions().revision - readRevisions().compactRevision,
    25,
    `a quarter of the history is retained: ${JSON.stringify(readRevisions())}`
  )
  write(50)
  t.equal(
    readRevisions().revision - readRevisions().compactRevision,
    75,
    'the history is not compacted again below the limit'
  )
  write(100)
  t.ok(
    readRevisions().revision - readRevisions().compactRevision < 101,
    'the history is compacted again above the limit'
  )
})

t.test('a follower acknowledges entries and grants votes only after saving them', async t => {
  const harness = new MemberHarness([self, ...peers])
  harness.settle()
  const from = harness.effects.length
  const entry = { index: 1, term: 1, kind: 'normal', data: new Uint8Array(0) } as const
  harness.deliverRaft({
    type: 'append',
    from: peers[0],
    to: self,
    term: 1,
    prevIndex: 0,
    prevTerm: 0,
    entries: [entry],
    commit: 0
  })
  harness.settle()
  t.strictSame(harness.summarizeEffects(from), ['save', `appendResponse ${peers[0]}`])
  const beforeFirstVote = harness.effects.length
  harness.deliverRaft({ type: 'vote', from: peers[1], to: self, term: 2, campaign: 1, lastIndex: 1, lastTerm: 1 })
  harness.settle()
  t.strictSame(harness.summarizeEffects(beforeFirstVote), [], 'a follower with an active leader ignores a vote request')
  harness.tick(30)
  const beforeSecondVote = harness.effects.length
  harness.deliverRaft({ type: 'vote', from: peers[1], to: self, term: 2, campaign: 9, lastIndex: 1, lastTerm: 1 })
  harness.settle()
  t.strictSame(harness.summarizeEffects(beforeSecondVote), ['save', `voteResponse ${peers[1]}`])
  t.hasStrict(harness.sentRaftMessages().at(-1), { granted: true, campaign: 9 })
})

t.test('the reads of a batch share one heartbeat round, and complete once a majority confirms it', async t => {
  const harness = startLeader()
  const from = harness.effects.length
  const ids = [
    harness.deliver('range', range),
    harness.deliver('range', { ...range, countOnly: true }),
    harness.deliver('revision', undefined)
  ]
  harness.settle()
  t.strictSame(harness.summarizeEffects(from).sort(), [`heartbeat ${peers[0]}`, `heartbeat ${peers[1]}`])
  const heartbeat = harness.sentRaftMessages().at(-1)
  if (heartbeat?.type !== 'heartbeat') return t.fail('the leader sent no heartbeat')
  const { term, round } = heartbeat
  harness.deliverRaft({ type: 'heartbeatResponse', from: peers[1], to: self, term, round: round - 1 })
  harness.settle()
  t.notOk(
    harness.summarizeEffects(from).some(summary => summary.startsWith('answer')),
    'a response to an earlier round does not confirm the reads'
  )
  harness.deliverRaft({ type: 'heartbeatResponse', from: peers[1], to: self, term, round })
  harness.settle()
  t.strictSame(
    harness.summarizeEffects(from).filter(summary => summary.startsWith('answer')),
    ids.map(id => `answer ${id}`)
  )
  const serializableRead = harness.deliver('range', { ...range, serializable: true })
  t.match(
    harness.responseTo(serializableRead),
    { kvs: { length: 0 }, revision: 1 },
    'a serializable read completes immediately'
  )
})

// A restarted member must not serve reads until it has reapplied all entries that it had applied before.
t.test(
  'the first serializable read waits until the member has caught up, and later ones complete immediately',
  async t => {
    const harness = startLeader()
    const from = harness.effects.length
    const first = harness.deliver('range', { ...range, serializable: true })
    harness.settle()
    const heartbeat = harness.sentRaftMessages().at(-1)
    if (heartbeat?.type !== 'heartbeat') return t.fail('the leader sent no heartbeat to confirm the first read')
    t.notOk(harness.summarizeEffects(from).includes(`answer ${first}`))
    harness.deliverRaft({
      type: 'heartbeatResponse',
      from: peers[1],
      to: self,
      term: heartbeat.term,
      round: heartbeat.round
    })
    harness.settle()
    t.match(harness.responseTo(first), { kvs: { length: 0 }, revision: 1 })
    const beforeSecondRead = harness.effects.length
    const second = harness.deliver('range', { ...range, serializable: true })
    t.strictSame(harness.summarizeEffects(beforeSecondRead), [`answer ${second}`])
  }
)

t.test(
  'a request fails with a specific error code if there is no leader, it is too large, or its revision is unavailable',
  async t => {
    const harness = new MemberHarness([self, ...peers])
    harness.settle()
    const noLeader = [
      harness.write('a'),
      harness.deliver('range', range),
      harness.deliver('compact', { revision: 1 }),
      harness.deliver('propose', { type: 'txn', compares: [], success: [], failure: [] })
    ]
    harness.settle()
    for (const id of noLeader) t.hasStrict(harness.failureOf(id), { code: 'no leader', definite: true })
    const singleMember = startSingleMember(undefined, { txnBytesMax: 100 })
    const large = singleMember.write('a', 'x'.repeat(200))
    t.hasStrict(singleMember.failureOf(large), {
      code: 'request too large',
      definite: true,
      detail: 'etcdserver: request is too large'
    })
    const writeId = singleMember.write('a')
    singleMember.settle()
    t.equal(singleMember.responseTo(writeId).revision, 2)
    const future = singleMember.deliver('range', { ...range, revision: 9 })
    singleMember.settle()
    t.hasStrict(singleMember.failureOf(future), { code: 'future revision', definite: true })
    const compacted = singleMember.deliver('compact', { revision: 2 })
    singleMember.settle()
    t.ok(singleMember.responseTo(compacted))
    const past = singleMember.deliver('range', { ...range, revision: 1 })
    const watch = singleMember.deliver('watch', [256, { ...range, startRevision: 1 }], 'root/client', 'open')
    singleMember.settle()
    for (const id of [past, watch]) t.hasStrict(singleMember.failureOf(id), { code: 'compacted' })
  }
)

t.test('a deposed leader reports its pending writes as indeterminate', async t => {
  const harness = startLeader()
  const id = harness.write('a')
  harness.settle()
  harness.deliverRaft({ type: 'heartbeat', from: peers[1], to: self, term: 99, commit: 0, round: 1 })
  harness.settle()
  t.hasStrict(harness.failureOf(id), { code: 'leader lost', definite: false })
  t.equal(harness.deliver('txn', { compares: [], success: [], failure: [] }), id + 1)
  t.hasStrict(
    harness.effects.at(-1),
    { kind: 'ask', to: peers[1], type: 'propose' },
    'the deposed leader forwards new writes'
  )
  harness.reply(peers[1], 'propose', { succeeded: true, revision: 5, results: [] })
  t.strictSame(
    harness.responseTo(id + 1),
    { succeeded: true, revision: 5, results: [] },
    "it relays the new leader's response"
  )
})

// The deleted segments include those that start with a snapshot marker, and those that follow a torn segment.
t.test('a member deletes the log segments that a snapshot covers, and restarts from that snapshot', async t => {
  const disk = new FakeDisk()
  const args = { snapshots: { entriesMax: 10, bytesMax: 1 << 20 }, segmentBytesMax: 500 }
  const harness = startSingleMember(disk, args)
  for (let at = 0; at < 60; at++) {
    harness.write('a', `${at}`)
    harness.settle()
  }
  t.ok(harness.logs('snapshot taken').length >= 5)
  t.equal(disk.files.size, 1, 'one snapshot is kept')
  t.ok(
    disk.segments.length <= 3 && (disk.segments[0]?.sequence ?? 0) > 3,
    `only the latest segments remain: ${disk.segments.map(({ sequence }) => sequence)}`
  )
  const calls = disk.calls.filter(call => ['commitFile', 'release'].includes(call))
  t.equal(calls[0], 'commitFile', 'the snapshot file is committed before the log is deleted')
  const restarted = startSingleMember(disk, args, 2)
  const id = restarted.deliver('range', { key: 'a' })
  restarted.settle()
  t.hasStrict(restarted.responseTo(id), { revision: 61, kvs: [{ modRevision: 61, version: 60 }] })
})

t.test('the interval between snapshots grows with the size of the state, up to a limit', async t => {
  const MiB = 1 << 20
  const table: [stateMiB: number, entries: number, logMiB: number, isDue: boolean][] = [
    [1, 9_999, 31, false],
    [1, 10_000, 1, true],
    [1, 10, 32, true],
    [16, 10_000, 1, true],
    [32, 19_999, 63, false],
    [32, 20_000, 1, true],
    [32, 10, 64, true],
    [2000, 79_999, 255, false],
    [2000, 80_000, 1, true],
    [2000, 10, 256, true]
  ]
  for (const [stateMiB, entries, logMiB, isDue] of table) {
    const title = `a state of ${stateMiB} MiB, ${entries} entries of ${logMiB} MiB`
    t.equal(isSnapshotDue(snapshotLimitsDefault, stateMiB * MiB, entries, logMiB * MiB), isDue, title)
  }
})

t.test('no snapshot starts while another is being written', async t => {
  const snapshotter = new Snapshotter({
    config: { clusterId: 'c' },
    raft: { needsSnapshot: true, snapshotMeta: () => ({ index: 1, term: 1 }) },
    stateMachine: { mvcc: new Mvcc(), appliedIndex: 0 }
  } as any)
  const started: unknown[] = []
  const ctx: any = { port: () => 'disk', run: (flow: Generator) => started.push(flow.next()) }
  snapshotter.takeIfDue(ctx)
  snapshotter.takeIfDue(ctx)
  t.equal(started.length, 1)
})

t.test(
  'a large snapshot captures the state at its start, and the member keeps serving while it is written',
  async t => {
    // A real disk replies immediately, because its port is an actor in the member's own thread.
    for (const slow of [true, false]) {
      const disk = new FakeDisk()
      const args = { snapshots: { entriesMax: 1000, bytesMax: 9 << 20 } }
      disk.slow = slow
      const harness = startSingleMember(disk, args)
      for (let i = 0; i < 9; i++) {
        harness.write(`key-${i}`, String(i).repeat(1 << 20))
        harness.settle()
      }
      harness.settle()
      t.strictSame(harness.logs('snapshot taken'), [])
      const id = harness.write('key-0', 'later')
      harness.settle()
      t.ok(harness.responseTo(id), 'a write completes while the snapshot is being written')
      t.equal(disk.files.size, 0)
      harness.tick(20)
      t.hasStrict(harness.logs('snapshot taken'), [{ index: 10 }])
      t.equal(disk.files.size, 1)
      const restarted = startSingleMember(disk, args, 2)
      const read = restarted.deliver('range', { key: 'key-', end: 'key0' })
      restarted.settle()
      const values = (restarted.responseTo(read) as { kvs: { value: Uint8Array }[] }).kvs.map(({ value }) => value)
      t.strictSame(
        values.map(({ length }) => length),
        [5, ...Array(8).fill(1 << 20)],
        "the restarted member has both the snapshot's values and the later write"
      )
    }
  }
)

// Unless the leader is notified, the follower stays behind.
t.test('a follower that cannot store a snapshot notifies the sender after a delay', async t => {
  const sourceMember = startSingleMember()
  sourceMember.write('a')
  sourceMember.settle()
  const { index, from } = exportSnapshot(sourceMember)

  const disk = new FakeDisk()
  disk.full = true
  const harness = new MemberHarness([self, ...peers], disk)
  const snapshot = { meta: { index, term: 1, membership: { voters: [self, ...peers], learners: [], removed: [] } } }
  const send = (): void => {
    harness.deliverRaft({ type: 'snapshot', from: peers[0], to: self, term: 5, snapshot })
    harness.serveSnapshot(peers[0], from)
  }
  const sentCount = (): number =>
    harness.effects.filter(effect => effect.kind === 'tell' && effect.type === 'snapshotFailed').length
  send()
  harness.tick(10)
  t.equal(sentCount(), 0)
  harness.tick(40)
  t.equal(sentCount(), 1)
  t.strictSame(harness.logs('snapshot installed'), [])
  disk.full = false
  send()
  harness.settle()
  t.hasStrict(harness.logs('snapshot installed'), [{ index }])
  t.hasStrict(harness.sentRaftMessages().at(-1), { type: 'appendResponse', index })
})

// The retry comes after a second, so that a leader with a failing disk does not serialize its whole state in every
// turn.
t.test('a member retries a failed snapshot write after a delay', async t => {
  const disk = new FakeDisk()
  const harness = startSingleMember(disk, { snapshots: { entriesMax: 1, bytesMax: 1 << 20 } })
  const before = harness.logs('snapshot taken').length
  disk.full = true
  harness.write('a')
  harness.settle()
  for (let at = 0; at < 10; at++) harness.settle()
  t.equal(harness.logs('snapshot not written').length, 1)
  disk.full = false
  harness.tick(60)
  t.ok(harness.logs('snapshot taken').length > before)
})

t.test('a member reports its status and streams each leadership change', async t => {
  const harness = new MemberHarness([self, ...peers])
  harness.settle()
  const open = harness.deliver('standing', [256, undefined], 'root/client', 'open')
  const leadershipUpdates = (): unknown[] =>
    harness.effects.flatMap(effect => (effect.kind === 'items' && effect.id === open ? (effect.body as unknown[]) : []))
  harness.settle()
  t.strictSame(leadershipUpdates(), [{ term: 0, leader: null, isLearner: false }])
  harness.deliverRaft({
    type: 'append',
    from: peers[0],
    to: self,
    term: 3,
    prevIndex: 0,
    prevTerm: 0,
    entries: [],
    commit: 0
  })
  harness.settle()
  t.strictSame(leadershipUpdates().at(-1), { term: 3, leader: peers[0], isLearner: false })
  const status = harness.responseTo(harness.deliver('status', undefined))
  t.match(status, { address: self, leader: peers[0], term: 3, revision: 1, isLearner: false, errors: { length: 0 } })
})

/** Summarizes each batch that a watch has received as one string, with its events and its revision. */
function batchesOf(harness: MemberHarness, id: number): string[] {
  return harness.effects
    .filter(effect => effect.kind === 'items' && effect.id === id)
    .flatMap((effect: any) => effect.body as { revision: number; events: { type: string; kv: { key: string } }[] }[])
    .map(({ revision, events }) => [...events.map(({ type, kv }) => `${type} ${kv.key}`), revision].join(', '))
}
const openWatch = (harness: MemberHarness, options: object, window = 256): number =>
  harness.deliver('watch', [window, { ...range, startRevision: 0, ...options }], 'root/client', 'open')

t.test('a watch gets a progress notification only after all earlier events that match its filter', async t => {
  const harness = startSingleMember(undefined, { watchProgressEveryMs: 60_000 })
  const write = (key: string): void => {
    harness.write(key)
    harness.settle()
  }
  write('a')
  const puts = openWatch(harness, { noDelete: true, group: 'g', progressNotify: true })
  const deletes = openWatch(harness, { noPut: true, startRevision: 1, group: 'g' })
  const smallWindowWatch = openWatch(harness, { window: 1, key: 'b', end: undefined, startRevision: 1, group: 'g' }, 1)
  harness.settle()
  write('b')
  harness.deliver('txn', { compares: [], success: [{ type: 'delete', key: 'a' }], failure: [] })
  harness.settle()
  write('b')
  t.strictSame(batchesOf(harness, puts), ['put b, 3', 'put b, 5'])
  t.strictSame(batchesOf(harness, deletes), ['delete a, 4'])
  t.strictSame(
    batchesOf(harness, smallWindowWatch),
    ['put b, 3'],
    'a watch without credit is paused and does not block the others'
  )
  t.strictSame(harness.responseTo(harness.deliver('requestProgress', { group: 'g' })), { watches: 3 })
  harness.settle()
  t.equal(batchesOf(harness, puts).at(-1), '5')
  t.equal(batchesOf(harness, deletes).at(-1), '5', 'progress advances past events that were filtered out')
  t.equal(batchesOf(harness, smallWindowWatch).length, 1, 'a watch that is behind gets no progress notification')
  harness.cell.receive({
    kind: 'credit',
    from: 'root/client',
    to: self,
    incarnation: 7,
    id: smallWindowWatch,
    type: '',
    body: undefined,
    count: 1
  })
  harness.settle()
  t.strictSame(
    batchesOf(harness, smallWindowWatch),
    ['put b, 3', 'put b, 5'],
    'a resumed watch first gets the events that it missed'
  )
  harness.cell.receive({
    kind: 'credit',
    from: 'root/client',
    to: self,
    incarnation: 7,
    id: smallWindowWatch,
    type: '',
    body: undefined,
    count: 2
  })
  harness.settle()
  t.strictSame(batchesOf(harness, smallWindowWatch).at(-1), '5', 'the progress notification follows the missed events')
  const before = batchesOf(harness, puts).length
  harness.tick(2 * 2400 + 10)
  t.ok(batchesOf(harness, puts).length > before, 'the timer sends a progress notification')
  t.equal(
    batchesOf(harness, deletes).filter(summary => summary === '5').length,
    1,
    'a watch that did not request periodic progress gets none'
  )
})

t.test('a throttled watch gets its delayed events in one batch, in order and without duplicates', async t => {
  const harness = startSingleMember()
  const write = (key: string): void => {
    harness.write(key)
    harness.settle()
  }
  const throttledWatch = openWatch(harness, { restMs: 100 })
  const smallWindowWatch = openWatch(harness, { window: 1, restMs: 100 }, 1)
  const other = openWatch(harness, {})
  harness.settle()
  for (const key of ['a', 'b', 'c']) write(key)
  t.strictSame(batchesOf(harness, throttledWatch), ['put a, 2'], 'the first event is not delayed')
  t.equal(batchesOf(harness, other).length, 3, 'an unthrottled watch is not delayed')
  harness.tick(2)
  write('d')
  t.equal(batchesOf(harness, throttledWatch).length, 1, 'no events are sent halfway through the pause')
  harness.tick(3)
  t.strictSame(batchesOf(harness, throttledWatch).slice(1), ['put b, put c, put d, 5'])
  t.equal(batchesOf(harness, smallWindowWatch).length, 1, 'a watch without credit gets no events after the pause')
  write('e')
  harness.tick(5)
  t.strictSame(batchesOf(harness, throttledWatch).slice(2), ['put e, 6'])
  harness.cell.receive({
    kind: 'credit',
    from: 'root/client',
    to: self,
    incarnation: 7,
    id: smallWindowWatch,
    type: '',
    body: undefined,
    count: 1
  })
  harness.settle()
  t.strictSame(batchesOf(harness, smallWindowWatch), ['put a, 2', 'put b, put c, put d, put e, 6'])
  harness.tick(20)
  write('f')
  t.strictSame(
    batchesOf(harness, throttledWatch).slice(3),
    ['put f, 7'],
    'the first event after an idle period is not delayed'
  )
})
