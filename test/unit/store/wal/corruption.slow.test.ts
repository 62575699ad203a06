// Tests that recovery detects corruption of the write-ahead log, and does not mistake a torn write for corruption.

import t from 'tap'
import { crc32c, integerBelow, seededRandom } from '../../../../lib/runtime/std/index.js'
import {
  sectorBytes,
  type WalBatch,
  type WalEntry,
  type WalSegment,
  WalWriter
} from '../../../../lib/store/wal/index.js'
import { FakeDisk, identity, matchesState, recover, verdictOf, writeRandomLog } from './random-logs.js'

t.test('after a crash at any byte of the last save, recovery returns exactly the earlier batches', async t => {
  const { disk, states } = writeRandomLog(5, 16, 70, 800, 1536)
  let done = 0
  let checked = 0
  let segment = 1
  for (const [sequence, bytes] of disk.segments) {
    const ends = disk.ends.filter(end => end.sequence === sequence).map(end => end.end)
    const last = ends.at(-1) as number
    for (let cut = 0; cut <= last; cut++) {
      const count = done + ends.filter(end => end <= cut).length
      const isAtBatchEnd = cut === 0 || ends.includes(cut)
      for (const crash of [(b: Uint8Array) => b.slice(0, cut), (b: Uint8Array) => b.fill(0, cut)]) {
        const recovered = recover(disk.with(sequence, crash, false), identity)
        checked++
        if (recovered.verdict === (isAtBatchEnd ? 'clean' : 'torn') && matchesState(recovered, states[count])) continue
        return t.fail(`segment ${sequence} should be recovered when truncated at ${cut}`, {
          recovered,
          ends,
          bytes: bytes.length
        })
      }
    }
    done += ends.length
    segment = sequence
  }
  t.ok(segment > 2, 'the test covers several segments')
  t.pass(`all ${checked} crashes are recovered`)
})

t.test(
  'after a crash that loses any sectors of the last save, recovery returns the earlier batches and the log can be continued',
  async t => {
    const random = seededRandom(11)
    let torn = 0
    for (let round = 0; round < 250; round++) {
      const { disk, states } = writeRandomLog(round, 1 + integerBelow(random, 8), 1500, 1 << 20)
      const end = (disk.ends.at(-1) as { end: number }).end
      const start = disk.ends.at(-2)?.end ?? 0
      const lost = (bytes: Uint8Array): Uint8Array => {
        for (let from = start; from < end;) {
          const to = (Math.floor(from / sectorBytes) + 1) * sectorBytes
          if (random() < 0.4) bytes.fill(0, from, Math.min(to, end))
          from = to
        }
        return bytes
      }
      const segments = disk.with(1, lost)
      const recovered = recover(segments, identity)
      const intact = segments[0]?.bytes.every((byte, at) => byte === disk.segments.get(1)?.[at])
      if (!matchesState(recovered, states.at(intact ? -1 : -2)))
        return t.fail(`round ${round} should recover the expected state`, { recovered })
      if (recovered.verdict !== 'torn') continue
      torn++
      if (recovered.tail.length !== start)
        return t.fail('the tail should be where the last save started', { recovered, start })
      const repaired = new FakeDisk()
      repaired.segments.set(1, (segments[0] as WalSegment).bytes.fill(0, recovered.tail.length))
      const member = new WalWriter(identity, recovered.tail, recovered)
      const next = (recovered.entries.at(-1)?.index ?? recovered.snapshot?.index ?? 0) + 1
      repaired.save(member.encode({ entries: [{ index: next, term: 99, kind: 'normal', data: new Uint8Array(700) }] }))
      const after = recover(repaired.list(), identity)
      if (after.verdict !== 'clean' || after.entries.at(-1)?.term !== 99)
        return t.fail('the repaired log should accept and recover a new entry', { after })
    }
    t.ok(torn > 120, `enough saves are torn (${torn})`)
  }
)

t.test('a flipped bit in any byte of the log is detected as corruption', async t => {
  const { disk, states } = writeRandomLog(5, 16, 70, 800, 1536)
  let flips = 0
  for (const [sequence] of disk.segments) {
    const end = disk.ends.filter(at => at.sequence === sequence).at(-1)?.end as number
    for (let at = 0; at < end; at++) {
      const bit = (at * 5 + sequence) % 8
      const recovered = recover(
        disk.with(sequence, bytes => flip(bytes, at, bit)),
        identity
      )
      flips++
      if (recovered.verdict !== 'damaged')
        return t.fail(`flipping bit ${bit} of byte ${at} in segment ${sequence} should be detected`, { recovered })
    }
    // The bytes after the last batch are not part of the log.
    const afterEnd = recover(
      disk.with(sequence, bytes => flip(bytes, end, 3)),
      identity
    )
    if (afterEnd.verdict !== 'damaged' && !matchesState(afterEnd, states.at(-1)))
      return t.fail(`a flipped bit after the end of segment ${sequence} should not change the recovered state`)
  }
  t.pass(`all ${flips} flipped bits are detected`)
})

const flip = (bytes: Uint8Array, at: number, bit: number): Uint8Array => {
  bytes[at] = (bytes[at] as number) ^ (1 << bit)
  return bytes
}

t.test('any change to a batch other than the last is detected as corruption', async t => {
  const random = seededRandom(77)
  for (let round = 0; round < 300; round++) {
    const { disk } = writeRandomLog(round % 20, 24, 400, 4000, 16384)
    const victim = disk.ends[integerBelow(random, disk.ends.length - 1)] as { sequence: number; end: number }
    const original = disk.segments.get(victim.sequence) as Uint8Array
    const from = integerBelow(random, victim.end)
    const to = Math.min(victim.end, from + 1 + integerBelow(random, random() < 0.5 ? 8 : 2000))
    const fill = random() < 0.5 ? () => 0 : () => integerBelow(random, 256)
    const segments = disk.with(victim.sequence, bytes => {
      for (let at = from; at < to; at++) bytes[at] = fill()
      return bytes
    })
    const same = segments.every(segment =>
      segment.bytes.every((byte, at) => segment.sequence !== victim.sequence || byte === original[at])
    )
    const recovered = recover(segments, identity)
    if ((recovered.verdict === 'damaged') === same)
      return t.fail(
        `in round ${round}, overwriting bytes ${from} to ${to} should be detected exactly if they changed`,
        {
          recovered,
          victim
        }
      )
  }
  t.pass('all 300 rounds get the right verdict')
})

t.test('a lost sector before the last batch is detected as corruption', async t => {
  let lost = 0
  for (let seed = 0; seed < 15; seed++) {
    const { disk } = writeRandomLog(seed, 12, 250, 3000, 8192)
    const last = disk.ends.at(-1) as { sequence: number; end: number }
    for (const [sequence, original] of disk.segments) {
      const ends = disk.ends.filter(end => end.sequence === sequence)
      // Exclude the last batch of the last segment. If that is its only batch, this also excludes the header, which was
      // written with it.
      const until = (sequence === last.sequence ? ends.at(-2)?.end : ends.at(-1)?.end) ?? 0
      for (let from = 0; from < until; from += sectorBytes) {
        const to = Math.min(from + sectorBytes, until)
        const recovered = recover(
          disk.with(sequence, bytes => bytes.fill(0, from, to)),
          identity
        )
        lost++
        const same = original.subarray(from, to).every(byte => byte === 0)
        if ((recovered.verdict === 'damaged') === same)
          return t.fail(
            `with seed ${seed}, zeroing the sector at ${from} of segment ${sequence} should be detected exactly if it held data`,
            { recovered }
          )
      }
    }
  }
  t.pass(`all ${lost} lost sectors get the right verdict`)
})

t.test('batches from a different log are detected as corruption', async t => {
  const log = (fill: number, segmentBytesMax: number): FakeDisk => {
    const disk = new FakeDisk(4096)
    const writer = new WalWriter({ ...identity, segmentBytesMax })
    for (let index = 1; index <= 4; index++) {
      disk.save(writer.encode({ entries: [{ index, term: 1, kind: 'normal', data: new Uint8Array(100).fill(fill) }] }))
    }
    return disk
  }
  const [ours, theirs] = [log(1, 1), log(2, 1)]
  const swapped = ours
    .list()
    .map(one => (one.sequence === 2 ? { sequence: 2, bytes: theirs.segments.get(2) as Uint8Array } : one))
  t.hasStrict(recover(swapped, identity), {
    verdict: 'damaged',
    sequence: 2,
    reason: 'the segment does not continue the one before'
  })
  const [one, other] = [log(1, 1 << 20), log(2, 1 << 20)]
  const [, from = 0, to = 0] = one.ends.map(end => end.end)
  for (const end of [to, one.ends.at(-1)?.end ?? 0]) {
    const mixed = one.with(1, bytes => {
      bytes.set((other.segments.get(1) as Uint8Array).subarray(from, end), from)
      return bytes
    })
    t.hasStrict(recover(mixed, identity), {
      verdict: 'damaged',
      offset: from,
      reason: 'batch 3 does not continue the one before'
    })
  }
})

t.test('an entry that contains a copy of a log is not mistaken for log batches', async t => {
  const copy = writeRandomLog(3, 12, 60, 1 << 20)
    .disk.segments.get(1)
    ?.slice(192, 192 + 2048) as Uint8Array
  const disk = new FakeDisk()
  const writer = new WalWriter(identity)
  disk.save(writer.encode({ entries: [{ index: 1, term: 1, kind: 'normal', data: new Uint8Array(100) }] }))
  const start = disk.ends[0]?.end as number
  for (let shift = 0; shift < 8; shift++) {
    const data = new Uint8Array(700 + shift + copy.length)
    data.set(copy, 700 + shift)
    const { offset, bytes } = new WalWriter(identity, writer.tail).encode({
      entries: [{ index: 2, term: 1, kind: 'normal', data }]
    })
    const segment = new Uint8Array(8192)
    segment.set(disk.segments.get(1)?.subarray(0, start) as Uint8Array)
    segment.set(bytes, offset)
    segment.fill(0, start, 512)
    t.hasStrict(recover([{ sequence: 1, bytes: segment }], identity), {
      verdict: 'torn',
      tail: { length: start },
      entries: [{ index: 1 }]
    })
  }
})

t.test('recovery never returns corrupted data from the last batch', async t => {
  const random = seededRandom(78)
  const verdicts = { clean: 0, torn: 0, damaged: 0 }
  for (let round = 0; round < 300; round++) {
    const { disk, states } = writeRandomLog(round % 20, 9, 900, 1 << 20)
    const end = (disk.ends.at(-1) as { end: number }).end
    const start = disk.ends.at(-2)?.end as number
    const from = start + integerBelow(random, end - start)
    const to = Math.min(end, from + 1 + integerBelow(random, random() < 0.5 ? 4 : 2000))
    const fill = random() < 0.5 ? () => 0 : () => integerBelow(random, 256)
    const segments = disk.with(1, bytes => {
      for (let at = from; at < to; at++) bytes[at] = fill()
      return bytes
    })
    const recovered = recover(segments, identity)
    verdicts[recovered.verdict]++
    if (recovered.verdict === 'torn' && !matchesState(recovered, states.at(-2)))
      return t.fail(`in round ${round}, a torn log should recover the state before the last batch`, { recovered })
    if (
      recovered.verdict === 'clean' &&
      !matchesState(recovered, states.at(-1)) &&
      !matchesState(recovered, states.at(-2))
    )
      return t.fail(`in round ${round}, a clean log should recover the state before or after the last batch`)
  }
  t.ok(verdicts.torn > 30 && verdicts.damaged > 30, JSON.stringify(verdicts))
})

t.test('a missing, swapped or zeroed segment, or one from another log, is detected as corruption', async t => {
  const { disk } = writeRandomLog(5, 24, 90, 1000, 2048)
  const segments = disk.list()
  const other = writeRandomLog(6, 24, 90, 1000, 2048).disk.list()
  const [one, , three] = segments as [WalSegment, WalSegment, WalSegment]
  const cases: readonly [string, readonly WalSegment[], RegExp][] = [
    ['a missing segment', [one, three], /segment 2 is missing/],
    ['a swapped segment', [one, { sequence: 2, bytes: three.bytes }, three], /says that it is segment 3/],
    ['a zeroed segment', [one, { sequence: 2, bytes: new Uint8Array(2048) }, three], /empty and segment 3 is not/],
    [
      'a segment from another log',
      [one, other[1] as WalSegment, three],
      /does not continue|are missing|end of the segment/
    ]
  ]
  for (const [name, list, reason] of cases) t.match(recover(list, identity), { verdict: 'damaged', reason }, name)
  const lastOfFirst = disk.ends.filter(end => end.sequence === 1).at(-2)?.end as number
  t.match(
    recover(
      disk.with(1, bytes => bytes.fill(0, lastOfFirst)),
      identity
    ),
    { verdict: 'damaged', reason: /missing at the end/ }
  )
})

t.test(
  'segments of another cluster, another member or a newer format are reported as foreign, not as corrupted',
  async t => {
    const segments = writeRandomLog(5, 24, 90, 1000, 2048).disk.list()
    t.hasStrict(verdictOf(segments, { ...identity, clusterId: 'b' }), {
      verdict: 'foreign',
      reason: 'it belongs to cluster cluster-a, not b'
    })
    t.hasStrict(verdictOf(segments, { ...identity, memberId: 'b' }), {
      verdict: 'foreign',
      reason: 'it belongs to member control-0, not b'
    })
    const later = segments.map(({ sequence, bytes }) => ({ sequence, bytes: bytes.slice() }))
    const { bytes } = later[2] as WalSegment
    const view = new DataView(bytes.buffer)
    view.setUint32(8, 3, true)
    t.hasStrict(
      verdictOf(later),
      { verdict: 'damaged', sequence: 3 },
      'a changed version with a bad checksum is corruption'
    )
    view.setUint32(184, crc32c(bytes, 0, 184), true)
    t.match(verdictOf(later), { verdict: 'foreign', sequence: 3, reason: /format version 3/ })
    const first = later[0] as WalSegment
    first.bytes[400] = (first.bytes[400] as number) ^ 1
    t.hasStrict(
      verdictOf(later),
      { verdict: 'foreign', sequence: 3 },
      'a foreign segment is reported even if another segment is corrupted'
    )
  }
)

t.test('a log with contradictory records is reported as corrupted, even if its checksums are valid', async t => {
  const entry = (index: number): WalEntry => ({ index, term: 1, kind: 'normal', data: new Uint8Array(4) })
  const cases: readonly [string, readonly WalBatch[], RegExp][] = [
    ['gap', [{ entries: [entry(1)] }, { entries: [entry(3)] }], /entries up to 2 are missing/],
    [
      'a commit index beyond the last entry',
      [{ entries: [entry(1)], hardState: { term: 1, vote: null, commit: 2 } }],
      /before the committed entry 2/
    ],
    [
      'an entry that a snapshot already covers',
      [{ entries: [entry(1)] }, { snapshot: { index: 1, term: 1, fileName: 's' } }, { entries: [entry(1)] }],
      /a snapshot that covers it/
    ]
  ]
  for (const [name, batches, reason] of cases) {
    const disk = new FakeDisk()
    const writer = new WalWriter(identity)
    for (const batch of batches) disk.save(writer.encode(batch))
    t.match(recover(disk.list(), identity), { verdict: 'damaged', reason }, name)
  }
})
