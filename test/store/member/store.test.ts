import t from 'tap'
import { isSnapshotDue, Snapshotter, snapshotLimitsDefault } from '../../../lib/store/member/snapshots/snapshotter.js'
import { Mvcc } from '../../../lib/store/mvcc/index.js'
import { acknowledge, alone, Bench, BenchDisk, leading, peers, self } from './bench.js'

const range = { key: 'a', end: 'z' }

/** Takes a snapshot on the leader, and returns its index together with a new disk that holds the file. */
function stateOf(leader: Bench): { index: number; from: BenchDisk } {
  const { disk } = leader
  const segments = disk.segments.map(segment => ({ ...segment }))
  const asked = leader.put('freshSnapshot', undefined)
  leader.settle()
  const from = new BenchDisk()
  for (const [name, bytes] of disk.files) from.files.set(name, bytes)
  disk.segments = segments // Restore the log, as if another member had taken the snapshot.
  disk.files.clear()
  return { index: leader.answer(asked).index, from }
}

t.test('a batch of writes becomes one entry and one save, and is sent to followers before it is saved', async t => {
  const bench = leading()
  const from = bench.effects.length
  const ids = Array.from({ length: 50 }, (_, at) => bench.write(`k${at}`))
  t.strictSame(bench.words(from), [], 'nothing is sent or saved before the batch ends')
  bench.settle()
  t.strictSame(
    bench.words(from),
    [`append ${peers[0]}`, 'save'],
    'only the first peer gets the append, because the second has not responded to its probe'
  )
  const told = bench.effects.length
  acknowledge(bench)
  const words = bench.words(told)
  t.strictSame(
    words.filter(word => word.startsWith('answer')),
    ids.map(id => `answer ${id}`)
  )
  t.notOk(words.includes('save'), 'a new commit index alone does not cause a save')
  t.strictSame(
    ids.map(id => bench.answer(id).revision),
    ids.map((_, at) => at + 2)
  )
})

t.test('a single member responds to a write only after saving it', async t => {
  const bench = alone()
  const from = bench.effects.length
  const id = bench.write('a')
  bench.settle()
  t.strictSame(bench.words(from), ['save', `answer ${id}`])
})

t.test('a single member publishes its log index even if it is never idle', async t => {
  const bench = alone()
  for (let write = 0; write < 10; write++) {
    bench.write('a')
    bench.tick(10)
  }
  const shown = bench.effects.flatMap(effect => (effect.kind === 'show' ? [Number(effect.facts.logIndex)] : []))
  t.ok((shown.at(-1) ?? 0) > 5, `the published log index advances: ${shown}`)
})

t.test('the failure branch of a transaction does not see later writes of the same batch', async t => {
  const bench = alone()
  const value = new Uint8Array([1])
  const creation = {
    compares: [{ key: 'a', target: 'create', result: 'equal', operand: 0 }],
    success: [{ type: 'put', key: 'a', value }],
    failure: [
      { type: 'range', key: 'a' },
      { type: 'range', key: 'b' }
    ]
  }
  const [first, second] = [bench.put('txn', creation), bench.put('txn', creation)]
  bench.write('a', 'later')
  bench.settle()
  t.hasStrict(bench.answer(first), { succeeded: true, revision: 2 })
  const found = { type: 'range', kvs: [{ key: 'a', value, modRevision: 2 }], count: 1 }
  t.match(bench.answer(second), { succeeded: false, revision: 2, results: [found, { type: 'range', kvs: { length: 0 }, count: 0 }] })
})

t.test('a history with too many revisions is compacted regardless of its age', async t => {
  const bench = alone()
  for (let batch = 0; batch < 62; batch++) {
    for (let i = 0; i < 1000; i++) bench.write('a')
    bench.settle()
  }
  bench.settle()
  const id = bench.put('hash', { revision: 0 })
  const { compactRevision, revision } = bench.answer(id) as { compactRevision: number; revision: number }
  t.equal(revision, 62_001)
  t.ok(
    compactRevision > 35_000 && compactRevision < revision - 19_000,
    `about 20,000 revisions are retained (compacted to ${compactRevision})`
  )
})

t.test('a history over its size limit is compacted to its newest quarter', async t => {
  const bench = new Bench([self], undefined, { historyBytesMax: 100_000 })
  bench.tick(20)
  bench.settle()
  const facts = (): { compactRevision: number; revision: number } => {
    const id = bench.put('hash', { revision: 0 })
    return bench.answer(id) as { compactRevision: number; revision: number }
  }
  const write = (count: number): void => {
    for (let i = 0; i < count; i++) {
      bench.write('a', 'x'.repeat(1000))
      bench.settle()
    }
    bench.settle()
  }
  write(100)
  t.equal(facts().compactRevision, 0, 'a history at the limit is not compacted')
  write(2)
  t.equal(facts().revision - facts().compactRevision, 25, `a quarter of the history is retained: ${JSON.stringify(facts())}`)
  write(50)
  t.equal(facts().revision - facts().compactRevision, 75, 'the history is not compacted again below the limit')
  write(100)
  t.ok(facts().revision - facts().compactRevision < 101, 'the history is compacted again above the limit')
})

t.test('a follower acknowledges entries and grants votes only after saving them', async t => {
  const bench = new Bench([self, ...peers])
  bench.settle()
  const from = bench.effects.length
  const entry = { index: 1, term: 1, kind: 'normal', data: new Uint8Array(0) } as const
  bench.raft({ type: 'append', from: peers[0], to: self, term: 1, prevIndex: 0, prevTerm: 0, entries: [entry], commit: 0 })
  bench.settle()
  t.strictSame(bench.words(from), ['save', `appendResponse ${peers[0]}`])
  const voted = bench.effects.length
  bench.raft({ type: 'vote', from: peers[1], to: self, term: 2, campaign: 1, lastIndex: 1, lastTerm: 1 })
  bench.settle()
  t.strictSame(bench.words(voted), [], 'a follower with an active leader ignores a vote request')
  bench.tick(30)
  const free = bench.effects.length
  bench.raft({ type: 'vote', from: peers[1], to: self, term: 2, campaign: 9, lastIndex: 1, lastTerm: 1 })
  bench.settle()
  t.strictSame(bench.words(free), ['save', `voteResponse ${peers[1]}`])
  t.hasStrict(bench.messages().at(-1), { granted: true, campaign: 9 })
})

t.test('the reads of a batch share one heartbeat round, and complete once a majority confirms it', async t => {
  const bench = leading()
  const from = bench.effects.length
  const ids = [bench.put('range', range), bench.put('range', { ...range, countOnly: true }), bench.put('revision', undefined)]
  bench.settle()
  t.strictSame(bench.words(from).sort(), [`heartbeat ${peers[0]}`, `heartbeat ${peers[1]}`])
  const beat = bench.messages().at(-1)
  if (beat?.type !== 'heartbeat') return t.fail('the leader sent no heartbeat')
  const { term, round } = beat
  bench.raft({ type: 'heartbeatResponse', from: peers[1], to: self, term, round: round - 1 })
  bench.settle()
  t.notOk(
    bench.words(from).some(word => word.startsWith('answer')),
    'a response to an earlier round does not confirm the reads'
  )
  bench.raft({ type: 'heartbeatResponse', from: peers[1], to: self, term, round })
  bench.settle()
  t.strictSame(
    bench.words(from).filter(word => word.startsWith('answer')),
    ids.map(id => `answer ${id}`)
  )
  const old = bench.put('range', { ...range, serializable: true })
  t.match(bench.answer(old), { kvs: { length: 0 }, revision: 1 }, 'a serializable read completes immediately')
})

// A restarted member must not serve reads until it has reapplied all entries that it had applied before.
t.test('the first serializable read waits until the member has caught up, and later ones complete immediately', async t => {
  const bench = leading()
  const from = bench.effects.length
  const first = bench.put('range', { ...range, serializable: true })
  bench.settle()
  const beat = bench.messages().at(-1)
  if (beat?.type !== 'heartbeat') return t.fail('the leader sent no heartbeat to confirm the first read')
  t.notOk(bench.words(from).includes(`answer ${first}`))
  bench.raft({ type: 'heartbeatResponse', from: peers[1], to: self, term: beat.term, round: beat.round })
  bench.settle()
  t.match(bench.answer(first), { kvs: { length: 0 }, revision: 1 })
  const then = bench.effects.length
  const second = bench.put('range', { ...range, serializable: true })
  t.strictSame(bench.words(then), [`answer ${second}`])
})

t.test('a request is rejected definitely if there is no leader, it is too large, or its revision is unavailable', async t => {
  const bench = new Bench([self, ...peers])
  bench.settle()
  const noLeader = [
    bench.write('a'),
    bench.put('range', range),
    bench.put('compact', { revision: 1 }),
    bench.put('propose', { type: 'txn', compares: [], success: [], failure: [] })
  ]
  bench.settle()
  for (const id of noLeader) t.hasStrict(bench.failure(id), { code: 'no leader', definite: true })
  const lone = alone(undefined, { txnBytesMax: 100 })
  const large = lone.write('a', 'x'.repeat(200))
  t.hasStrict(lone.failure(large), { code: 'request too large', definite: true, detail: 'etcdserver: request is too large' })
  const one = lone.write('a')
  lone.settle()
  t.equal(lone.answer(one).revision, 2)
  const future = lone.put('range', { ...range, revision: 9 })
  lone.settle()
  t.hasStrict(lone.failure(future), { code: 'future revision', definite: true })
  const compacted = lone.put('compact', { revision: 2 })
  lone.settle()
  t.ok(lone.answer(compacted))
  const past = lone.put('range', { ...range, revision: 1 })
  const watch = lone.put('watch', [256, { ...range, startRevision: 1 }], 'root/client', 'open')
  lone.settle()
  for (const id of [past, watch]) t.hasStrict(lone.failure(id), { code: 'compacted' })
})

t.test('a deposed leader reports its pending writes as indeterminate', async t => {
  const bench = leading()
  const id = bench.write('a')
  bench.settle()
  bench.raft({ type: 'heartbeat', from: peers[1], to: self, term: 99, commit: 0, round: 1 })
  bench.settle()
  t.hasStrict(bench.failure(id), { code: 'leader lost', definite: false })
  t.equal(bench.put('txn', { compares: [], success: [], failure: [] }), id + 1)
  t.hasStrict(bench.effects.at(-1), { kind: 'ask', to: peers[1], type: 'propose' }, 'the deposed leader forwards new writes')
  bench.reply(peers[1], 'propose', { succeeded: true, revision: 5, results: [] })
  t.strictSame(bench.answer(id + 1), { succeeded: true, revision: 5, results: [], leader: peers[1] }, 'the response names the new leader')
})

// This includes segments that start with a snapshot marker, and segments that follow a torn one.
t.test('a member deletes the log segments that a snapshot covers, and restarts from that snapshot', async t => {
  const disk = new BenchDisk()
  const args = { snapshots: { entriesMax: 10, bytesMax: 1 << 20 }, segmentBytesMax: 500 }
  const bench = alone(disk, args)
  for (let at = 0; at < 60; at++) {
    bench.write('a', `${at}`)
    bench.settle()
  }
  t.ok(bench.logs('snapshot taken').length >= 5)
  t.equal(disk.files.size, 1, 'one snapshot is kept')
  t.ok(
    disk.segments.length <= 3 && (disk.segments[0]?.sequence ?? 0) > 3,
    `only the latest segments remain: ${disk.segments.map(({ sequence }) => sequence)}`
  )
  const calls = disk.calls.filter(call => ['commitFile', 'release'].includes(call))
  t.equal(calls[0], 'commitFile', 'the snapshot file is committed before the log is deleted')
  const next = alone(disk, args, 2)
  const id = next.put('range', { key: 'a' })
  next.settle()
  t.hasStrict(next.answer(id), { revision: 61, kvs: [{ modRevision: 61, version: 60 }] })
})

t.test('the interval between snapshots grows with the size of the state, up to a limit', async t => {
  const MiB = 1 << 20
  const table: [stateMiB: number, entries: number, logMiB: number, isDue: boolean][] = [
    [1, 19_999, 31, false],
    [1, 20_000, 1, true],
    [1, 10, 32, true],
    [16, 20_000, 1, true],
    [32, 39_999, 63, false],
    [32, 40_000, 1, true],
    [32, 10, 64, true],
    [2000, 159_999, 255, false],
    [2000, 160_000, 1, true],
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

t.test('a large snapshot captures the state at its start, and the member keeps serving while it is written', async t => {
  // A real disk replies immediately, because its port is an actor in the member's own thread.
  for (const slow of [true, false]) {
    const disk = new BenchDisk()
    const args = { snapshots: { entriesMax: 1000, bytesMax: 9 << 20 } }
    disk.slow = slow
    const bench = alone(disk, args)
    for (let i = 0; i < 9; i++) {
      bench.write(`key-${i}`, String(i).repeat(1 << 20))
      bench.settle()
    }
    bench.settle()
    t.strictSame(bench.logs('snapshot taken'), [])
    const id = bench.write('key-0', 'later')
    bench.settle()
    t.ok(bench.answer(id), 'a write completes while the snapshot is being written')
    t.equal(disk.files.size, 0)
    bench.tick(20)
    t.hasStrict(bench.logs('snapshot taken'), [{ index: 10 }])
    t.equal(disk.files.size, 1)
    const next = alone(disk, args, 2)
    const read = next.put('range', { key: 'key-', end: 'key0' })
    next.settle()
    const values = (next.answer(read) as { kvs: { value: Uint8Array }[] }).kvs.map(({ value }) => value)
    t.strictSame(
      values.map(({ length }) => length),
      [5, ...Array(8).fill(1 << 20)],
      "the restarted member has both the snapshot's values and the later write"
    )
  }
})

// Unless the leader is notified, the follower stays behind.
t.test('a follower that cannot store a snapshot notifies the sender after a delay', async t => {
  const former = alone()
  former.write('a')
  former.settle()
  const { index, from } = stateOf(former)

  const disk = new BenchDisk()
  disk.full = true
  const bench = new Bench([self, ...peers], disk)
  const snapshot = { meta: { index, term: 1, membership: { voters: [self, ...peers], learners: [], removed: [] } } }
  const send = (): void => {
    bench.raft({ type: 'snapshot', from: peers[0], to: self, term: 5, snapshot })
    bench.send(peers[0], from)
  }
  const told = (): number => bench.effects.filter(effect => effect.kind === 'tell' && effect.type === 'snapshotFailed').length
  send()
  bench.tick(10)
  t.equal(told(), 0)
  bench.tick(40)
  t.equal(told(), 1)
  t.strictSame(bench.logs('snapshot installed'), [])
  disk.full = false
  send()
  bench.settle()
  t.hasStrict(bench.logs('snapshot installed'), [{ index }])
  t.hasStrict(bench.messages().at(-1), { type: 'appendResponse', index })
})

// The retry comes after a second, so that a leader with a failing disk does not serialize its whole state in every turn.
t.test('a member retries a failed snapshot write after a delay', async t => {
  const disk = new BenchDisk()
  const bench = alone(disk, { snapshots: { entriesMax: 1, bytesMax: 1 << 20 } })
  const before = bench.logs('snapshot taken').length
  disk.full = true
  bench.write('a')
  bench.settle()
  for (let at = 0; at < 10; at++) bench.settle()
  t.equal(bench.logs('snapshot not written').length, 1)
  disk.full = false
  bench.tick(60)
  t.ok(bench.logs('snapshot taken').length > before)
})

t.test('a member reports its status and streams each leadership change', async t => {
  const bench = new Bench([self, ...peers])
  bench.settle()
  const open = bench.put('standing', [256, undefined], 'root/client', 'open')
  const standings = (): unknown[] =>
    bench.effects.flatMap(effect => (effect.kind === 'items' && effect.id === open ? (effect.body as unknown[]) : []))
  bench.settle()
  t.strictSame(standings(), [{ term: 0, leader: null, isLearner: false }])
  bench.raft({ type: 'append', from: peers[0], to: self, term: 3, prevIndex: 0, prevTerm: 0, entries: [], commit: 0 })
  bench.settle()
  t.strictSame(standings().at(-1), { term: 3, leader: peers[0], isLearner: false })
  const status = bench.answer(bench.put('status', undefined))
  t.match(status, { address: self, leader: peers[0], term: 3, revision: 1, isLearner: false, errors: { length: 0 } })
})

/** Summarizes each batch that a watch has received as one string, with its events and its revision. */
function batchesOf(bench: Bench, id: number): string[] {
  return bench.effects
    .filter(effect => effect.kind === 'items' && effect.id === id)
    .flatMap((effect: any) => effect.body as { revision: number; events: { type: string; kv: { key: string } }[] }[])
    .map(({ revision, events }) => [...events.map(({ type, kv }) => `${type} ${kv.key}`), revision].join(', '))
}
const watchOf = (bench: Bench, of: object, window = 256): number =>
  bench.put('watch', [window, { ...range, startRevision: 0, ...of }], 'root/client', 'open')

t.test('watches get filtered events, and progress notifications on request and by timer that never run ahead of their events', async t => {
  const bench = alone(undefined, { watchProgressEveryMs: 60_000 })
  const write = (key: string): void => {
    bench.write(key)
    bench.settle()
  }
  write('a')
  const puts = watchOf(bench, { noDelete: true, group: 'g', progressNotify: true })
  const deletes = watchOf(bench, { noPut: true, startRevision: 1, group: 'g' })
  const narrow = watchOf(bench, { window: 1, key: 'b', end: undefined, startRevision: 1, group: 'g' }, 1)
  bench.settle()
  write('b')
  bench.put('txn', { compares: [], success: [{ type: 'delete', key: 'a' }], failure: [] })
  bench.settle()
  write('b')
  t.strictSame(batchesOf(bench, puts), ['put b, 3', 'put b, 5'])
  t.strictSame(batchesOf(bench, deletes), ['delete a, 4'])
  t.strictSame(batchesOf(bench, narrow), ['put b, 3'], 'a watch without credit is paused and does not block the others')
  t.strictSame(bench.answer(bench.put('requestProgress', { group: 'g' })), { watches: 3 })
  bench.settle()
  t.equal(batchesOf(bench, puts).at(-1), '5')
  t.equal(batchesOf(bench, deletes).at(-1), '5', 'progress advances past events that were filtered out')
  t.equal(batchesOf(bench, narrow).length, 1, 'a watch that is behind gets no progress notification')
  bench.cell.receive({ kind: 'credit', from: 'root/client', to: self, life: 7, id: narrow, type: '', body: undefined, count: 1 })
  bench.settle()
  t.strictSame(batchesOf(bench, narrow), ['put b, 3', 'put b, 5'], 'a resumed watch first gets the events that it missed')
  bench.cell.receive({ kind: 'credit', from: 'root/client', to: self, life: 7, id: narrow, type: '', body: undefined, count: 2 })
  bench.settle()
  t.strictSame(batchesOf(bench, narrow).at(-1), '5', 'the progress notification follows the missed events')
  const before = batchesOf(bench, puts).length
  bench.tick(2 * 2400 + 10)
  t.ok(batchesOf(bench, puts).length > before, 'the timer sends a progress notification')
  t.equal(batchesOf(bench, deletes).filter(word => word === '5').length, 1, 'a watch that did not request periodic progress gets none')
})

t.test('a throttled watch gets the events from its pause in one batch, in order and without duplicates', async t => {
  const bench = alone()
  const write = (key: string): void => {
    bench.write(key)
    bench.settle()
  }
  const resting = watchOf(bench, { restMs: 100 })
  const narrow = watchOf(bench, { window: 1, restMs: 100 }, 1)
  const other = watchOf(bench, {})
  bench.settle()
  for (const key of ['a', 'b', 'c']) write(key)
  t.strictSame(batchesOf(bench, resting), ['put a, 2'], 'the first event is not delayed')
  t.equal(batchesOf(bench, other).length, 3, 'an unthrottled watch is not delayed')
  bench.tick(2)
  write('d')
  t.equal(batchesOf(bench, resting).length, 1, 'no events are sent halfway through the pause')
  bench.tick(3)
  t.strictSame(batchesOf(bench, resting).slice(1), ['put b, put c, put d, 5'])
  t.equal(batchesOf(bench, narrow).length, 1, 'a watch without credit gets no events after the pause')
  write('e')
  bench.tick(5)
  t.strictSame(batchesOf(bench, resting).slice(2), ['put e, 6'])
  bench.cell.receive({ kind: 'credit', from: 'root/client', to: self, life: 7, id: narrow, type: '', body: undefined, count: 1 })
  bench.settle()
  t.strictSame(batchesOf(bench, narrow), ['put a, 2', 'put b, put c, put d, put e, 6'])
  bench.tick(20)
  write('f')
  t.strictSame(batchesOf(bench, resting).slice(3), ['put f, 7'], 'the first event after an idle period is not delayed')
})
