// Tests that the write-ahead log recovers what was saved, also after old segments are removed.

import t from 'tap'
import { emptyTail, removableSegments, type WalEntry, WalWriter } from '../../../../lib/store/wal/index.js'
import { BatchGenerator, FakeDisk, identity, matchesState, recover, writeRandomLog } from './random-logs.js'

t.test('recovery returns what was saved, and a new writer continues at the end of the log', async t => {
  for (let seed = 0; seed < 60; seed++) {
    const { disk, writer, states } = writeRandomLog(seed, 40, 300, 3000)
    const recovered = recover(disk.list(), identity)
    if (!matchesState(recovered, states.at(-1)) || recovered.verdict !== 'clean')
      return t.fail(`seed ${seed} should recover cleanly`, { recovered })
    t.strictSame(recovered.tail, writer.tail)
    if (seed % 10 > 0) continue
    const next = new WalWriter({ ...identity, segmentBytesMax: 3000 }, recovered.tail, recovered)
    const save = { entries: [{ index: 1000, term: 9, kind: 'normal', data: new Uint8Array(5) }] } as const
    t.strictSame(next.encode(save), writer.encode(save), 'the new writer produces the same bytes as the original one')
  }
})

t.test('an empty log recovers cleanly, and a segment of garbage is reported as corrupted', async t => {
  t.match(recover([], identity), { verdict: 'clean', entries: { length: 0 }, tail: emptyTail })
  t.hasStrict(recover([{ sequence: 1, bytes: new Uint8Array(4096) }], identity), { verdict: 'clean', tail: emptyTail })
  t.hasStrict(recover([{ sequence: 1, bytes: new Uint8Array(4096).fill(7) }], identity), {
    verdict: 'damaged',
    reason: 'not a segment of a log'
  })
})

t.test('segments that a snapshot covers can be removed', async t => {
  const entry = (index: number): WalEntry => ({ index, term: 1, kind: 'normal', data: new Uint8Array(400) })
  const disk = new FakeDisk()
  const writer = new WalWriter({ ...identity, segmentBytesMax: 1000 })
  disk.save(writer.encode({ hardState: { term: 1, vote: 'b', commit: 0 } }))
  for (let index = 1; index <= 20; index++) disk.save(writer.encode({ entries: [entry(index)] }))
  const snapshot = { index: 15, term: 1, fileName: 's15' }
  disk.save(writer.encode({ snapshot }))
  const all = recover(disk.list(), identity)
  if (all.verdict === 'damaged') return t.fail(all.reason)
  const removable = removableSegments(all.segments, 15)
  t.ok(removable.length > 3)
  const kept = disk.list().filter(segment => !removable.includes(segment.sequence))
  const afterRemoval = recover(kept, identity)
  t.hasStrict(
    afterRemoval,
    { verdict: 'clean', snapshot, hardState: { term: 1, vote: 'b', commit: 0 } },
    'the vote is recovered even though its segment was removed'
  )
  t.strictSame(afterRemoval.verdict !== 'damaged' && afterRemoval.entries.map(item => item.index), [16, 17, 18, 19, 20])
  t.match(recover(kept.slice(1), identity), { verdict: 'damaged', reason: /are missing and no snapshot covers them/ })
  t.strictSame(removableSegments(all.segments, 0), [])
  t.strictSame(
    removableSegments(all.segments, 1000),
    all.segments.slice(0, -1).map(item => item.sequence),
    'the last segment is never removable'
  )

  const followerWriter = new WalWriter(identity)
  const followerDisk = new FakeDisk()
  followerDisk.save(followerWriter.encode({ entries: [entry(1), entry(2)] }))
  followerDisk.save(
    followerWriter.encode({
      snapshot: { index: 9, term: 4, fileName: 's9' },
      hardState: { term: 4, vote: null, commit: 9 }
    })
  )
  followerDisk.save(followerWriter.encode({ entries: [{ ...entry(10), term: 4 }] }))
  t.hasStrict(
    recover(followerDisk.list(), identity),
    { verdict: 'clean', entries: [{ index: 10 }], snapshot: { index: 9 } },
    'a snapshot from the leader replaces the log'
  )
})

// The entries that a newer leader overwrote may be in a removed segment. That is not corruption, because a later
// snapshot record covers them.
t.test('a log with overwritten entries still recovers after a snapshot replaces its first segment', async t => {
  const entry = (index: number, term: number): WalEntry => ({ index, term, kind: 'normal', data: new Uint8Array(400) })
  const disk = new FakeDisk()
  const writer = new WalWriter({ ...identity, segmentBytesMax: 1000 })
  for (let index = 1; index <= 3; index++) disk.save(writer.encode({ entries: [entry(index, 1)] }))
  // A new leader overwrites the log from index 2. So the second segment starts with the old entry 3, followed by the
  // new entry 2.
  disk.save(writer.encode({ entries: [2, 3, 4].map(index => entry(index, 2)) }))
  const before = disk.list().filter(({ sequence }) => sequence > 1)
  t.match(recover(before, identity), {
    verdict: 'damaged',
    reason: /entries up to 1 are missing and no snapshot covers them/
  })
  const snapshot = { index: 3, term: 2, fileName: 's3' }
  disk.save(writer.encode({ snapshot, hardState: { term: 2, vote: null, commit: 3 } }))
  const all = recover(disk.list(), identity)
  if (all.verdict === 'damaged') return t.fail(all.reason)
  t.hasStrict(all.segments[1], { sequence: 2, firstIndex: 3 })
  t.strictSame(removableSegments(all.segments, snapshot.index), [1])
  const kept = disk.list().filter(({ sequence }) => sequence > 1)
  t.hasStrict(recover(kept, identity), { verdict: 'clean', snapshot, entries: [{ index: 4, term: 2 }] })
})

t.test('removing segments after each snapshot does not change the recovered state', async t => {
  let removed = 0
  for (let seed = 0; seed < 60; seed++) {
    const generator = new BatchGenerator(seed)
    const disk = new FakeDisk(4096)
    const writer = new WalWriter({ ...identity, segmentBytesMax: 300 })
    for (let batch = 0; batch < 60; batch++) {
      disk.save(writer.encode(generator.batch(80)))
      const recovered = recover(disk.list(), identity)
      if (!matchesState(recovered, generator.state))
        return t.fail(
          `seed ${seed} should recover the state after batch ${batch}: ${JSON.stringify(recovered).slice(0, 300)}`
        )
      if (recovered.verdict === 'damaged') return
      for (const sequence of removableSegments(recovered.segments, generator.state.snapshot?.index ?? 0)) {
        disk.segments.delete(sequence)
        removed++
      }
    }
  }
  t.ok(removed > 200, `enough segments are removed (${removed})`)
})

// This is a power loss right after a segment was created. The log must continue in that empty segment, because the
// previous one can no longer be truncated.
t.test('the log continues in a segment that was created but never written', async t => {
  const disk = new FakeDisk()
  const writer = new WalWriter({ ...identity, segmentBytesMax: 300 })
  const entry = (index: number): WalEntry => ({ index, term: 1, kind: 'normal', data: new Uint8Array(400) })
  disk.save(writer.encode({ entries: [entry(1)], hardState: { term: 1, vote: 'b', commit: 0 } }))
  disk.segments.set(2, new Uint8Array(4096))
  const recovered = recover(disk.list(), identity)
  t.hasStrict(recovered, { verdict: 'clean', tail: { sequence: 2, length: 0 }, segments: [{ sequence: 1 }] })
  if (recovered.verdict === 'damaged') return
  disk.save(new WalWriter(identity, recovered.tail, recovered).encode({ entries: [entry(2)] }))
  t.hasStrict(recover(disk.list(), identity), {
    verdict: 'clean',
    entries: [{ index: 1 }, { index: 2 }],
    hardState: { vote: 'b' }
  })
})
