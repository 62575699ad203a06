// Tests the snapshot file format and the transfer of a snapshot to a follower.

import t from 'tap'
import { crc32c } from '../../../../lib/runtime/std/index.js'
import {
  encodeSnapshot,
  isSnapshotError,
  readSnapshot,
  type SnapshotContent,
  type SnapshotError,
  type SnapshotHeader,
  SnapshotReader
} from '../../../../lib/store/member/index.js'
import { hashStore, Mvcc } from '../../../../lib/store/mvcc/index.js'
import type { Membership, Message } from '../../../../lib/store/raft/index.js'
import { FakeDisk, MemberHarness, peers, recipientsOf, self, startSingleMember } from './member-harness.js'

const header: SnapshotHeader = {
  clusterId: 'c',
  index: 2 ** 40,
  term: 7,
  membership: {
    voters: ['control-0/store', 'control-1/store'],
    learners: ['control-2/store'],
    removed: ['control-9/störe']
  }
}

function createFilledMvcc(keys: number, valueBytes: number, from = 0): Mvcc {
  const mvcc = new Mvcc()
  for (let i = 0; i < keys; i++) {
    const value = new Uint8Array(valueBytes).fill(i + from)
    mvcc.apply({ type: 'txn', compares: [], success: [{ type: 'put', key: `k${i}`, value }], failure: [] })
  }
  return mvcc
}

const encodeFile = (mvcc: Mvcc): Uint8Array => Buffer.concat([...encodeSnapshot(header, mvcc)])

function readInChunks(bytes: Uint8Array, chunkBytes: number): SnapshotContent | SnapshotError {
  const reader = new SnapshotReader()
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    const error = reader.add(bytes.subarray(at, at + chunkBytes))
    if (error !== undefined) return error
  }
  return reader.finish()
}

t.test('a snapshot file yields its header and state when it is read in chunks of any size', async t => {
  const mvcc = createFilledMvcc(300, 10_000)
  const bytes = encodeFile(mvcc)
  t.equal(bytes.length % 512, 0, 'the size is a multiple of 512 bytes, so that etcdctl recognizes an appended checksum')
  for (const chunkBytes of [1 << 30, 1 << 20, 65_536, 1000]) {
    const content = readInChunks(bytes, chunkBytes)
    if (isSnapshotError(content)) return t.fail(content.reason)
    t.strictSame(content.header, header)
    t.strictSame(hashStore(content.mvcc), hashStore(mvcc))
    t.ok(
      Buffer.from(encodeFile(content.mvcc)).equals(Buffer.from(bytes)),
      'encoding the decoded state gives identical bytes'
    )
  }
})

t.test('a snapshot file that was changed, truncated, extended or mixed with another is rejected', async t => {
  const bytes = encodeFile(createFilledMvcc(3, 20))
  for (let at = 0; at < bytes.length; at++) {
    const changed = Uint8Array.from(bytes, (byte, i) => (i === at ? byte ^ (1 << (at % 8)) : byte))
    const outcome = readSnapshot(changed)
    if (!isSnapshotError(outcome) || outcome.problem !== 'damaged')
      return t.fail(`a change of byte ${at} was not detected`, { outcome })
    if (!isSnapshotError(readSnapshot(bytes.subarray(0, at))))
      return t.fail(`a truncation at byte ${at} was not detected`)
  }
  t.hasStrict(
    readSnapshot(Buffer.concat([bytes, bytes])),
    { problem: 'damaged' },
    'two concatenated copies of a file are rejected'
  )
  const old = [...encodeSnapshot(header, createFilledMvcc(300, 10_000))]
  const later = [...encodeSnapshot(header, createFilledMvcc(300, 10_000, 1))]
  t.ok(old.length > 6 && old.length === later.length)
  for (let at = 1; at < old.length - 1; at++) {
    const mixed = old.with(at, later[at] as Uint8Array)
    const differs = !Buffer.from(old[at] as Uint8Array).equals(Buffer.from(later[at] as Uint8Array))
    if (isSnapshotError(readSnapshot(Buffer.concat(mixed))) !== differs)
      return t.fail(`a file with chunk ${at} from another snapshot must be rejected exactly if that chunk differs`)
  }
  const swapped = old.with(4, old[5] as Uint8Array).with(5, old[4] as Uint8Array)
  t.match(readSnapshot(Buffer.concat(swapped)), { problem: 'damaged', reason: /in their order/ })
  t.hasStrict(readSnapshot(Buffer.concat(old.toSpliced(4, 1))), { problem: 'damaged' })
})

t.test('a snapshot file from a newer release is distinguished from a damaged one', async t => {
  const bytes = Uint8Array.from(encodeFile(createFilledMvcc(3, 20)))
  const view = new DataView(bytes.buffer)
  view.setUint32(8, 4, true)
  t.hasStrict(
    readSnapshot(bytes),
    { problem: 'damaged' },
    'a newer version number with a bad checksum counts as damage'
  )
  view.setUint32(12, crc32c(bytes, 0, 12), true)
  t.match(readSnapshot(bytes), {
    problem: 'newer',
    reason: /format version 4.*use the kabuki that wrote it, or a later one/
  })
})

t.test('snapshot headers in old and current format versions can be read', async t => {
  const membership = { voters: ['m/a', 'm/d'], learners: ['m/e'], removed: ['m/z'] }
  const headerOf = (overrides: Partial<Membership>) => ({
    ...header,
    clusterId: 'c',
    index: 7,
    term: 2,
    membership: { ...membership, ...overrides }
  })
  const hexPrefixByVersion = {
    1: '6b6162756b69534e0100000003c56081190000006069b10cc80702016302036d2f61036d2f6401036d2f6501036d2f7a00',
    3: Buffer.concat([...encodeSnapshot(headerOf({}), new Mvcc())])
      .subarray(0, 51)
      .toString('hex')
  }
  for (const [version, hex] of Object.entries(hexPrefixByVersion)) {
    const reader = new SnapshotReader()
    t.equal(reader.add(Buffer.from(hex, 'hex')), undefined, version)
    t.strictSame(reader.header, headerOf({}), version)
  }
  for (const overrides of [
    { outgoing: ['m/a', 'm/b'] },
    { outgoing: ['m/a', 'm/b'], learnersNext: ['m/b'], returning: ['m/e'] }
  ]) {
    t.hasStrict(readSnapshot(Buffer.concat([...encodeSnapshot(headerOf(overrides), new Mvcc())])), {
      header: headerOf(overrides)
    })
  }
})

/** Starts a single member, writes `megabytes` values of 1 MiB each, and takes a snapshot. */
function startWithSnapshot(megabytes: number, digit = 0): { index: number; disk: FakeDisk; member: MemberHarness } {
  const member = startSingleMember()
  for (let i = 0; i < megabytes; i++) {
    member.write(`key-${i}`, String((i + digit) % 10).repeat(1 << 20))
    member.settle()
  }
  return { index: takeSnapshot(member), disk: member.disk, member }
}

function takeSnapshot(member: MemberHarness): number {
  const requestId = member.deliver('freshSnapshot', undefined)
  member.tick(10)
  return member.responseTo(requestId).index
}

const requestedChunks = (harness: MemberHarness): { index: number; offset: number }[] =>
  harness.effects.flatMap(effect =>
    effect.kind === 'ask' && effect.type === 'snapshotPart' ? [effect.body as { index: number; offset: number }] : []
  )

const snapshotOffer = (index: number, term = 5, from: string = peers[0]): Message => ({
  type: 'snapshot',
  from,
  to: self,
  term,
  snapshot: { meta: { index, term: 1, membership: { voters: [self, ...peers], learners: [], removed: [] } } }
})

t.test(
  'a member serves all chunks of a download from the same snapshot, even if it takes a newer one meanwhile',
  async t => {
    const { index, disk, member } = startWithSnapshot(4)
    const file = disk.files.get(`snapshot-${String(index).padStart(16, '0')}`) as Uint8Array
    const readChunk = (from: number, offset: number): any => {
      const id = member.deliver('snapshotPart', { index: from, offset })
      return member.responseTo(id) ?? member.failureOf(id)
    }
    const chunks = [readChunk(1, 0)]
    t.hasStrict(chunks[0], { index, fileBytes: file.length }, 'a download starts with the newest snapshot')
    member.write('later')
    t.ok(takeSnapshot(member) > index)
    for (let offset = chunks[0].bytes.length; offset < file.length; offset += chunks.at(-1).bytes.length)
      chunks.push(readChunk(index, offset))
    t.ok(
      chunks.length > 4 && chunks.every(({ bytes }) => bytes.length <= 1 << 20),
      `the file is split into chunks of at most 1 MiB (${chunks.length} chunks)`
    )
    t.ok(Buffer.concat(chunks.map(({ bytes }) => bytes)).equals(Buffer.from(file)))
    t.hasStrict(readChunk(index - 1, 10), { code: 'no snapshot', definite: true })
    member.tick(700)
    member.write('later still')
    t.ok(takeSnapshot(member))
    t.hasStrict(
      readChunk(index, 10),
      { code: 'no snapshot' },
      'the old snapshot is deleted once it is no longer requested'
    )
    t.equal(disk.files.size, 1)
  }
)

t.test('a follower downloads a snapshot one chunk at a time, and requests a lost chunk again', async t => {
  const { index, disk } = startWithSnapshot(3)
  const harness = new MemberHarness([self, ...peers])
  harness.deliverRaft(snapshotOffer(index))
  harness.settle()
  t.strictSame(requestedChunks(harness), [{ index, offset: 0 }], 'only one chunk is requested at a time')
  harness.deliverRaft(snapshotOffer(index))
  harness.settle()
  t.equal(requestedChunks(harness).length, 1, 'a repeated offer does not restart the download')
  harness.tick(100)
  t.equal(requestedChunks(harness).length, 2, 'a lost chunk is requested again')
  harness.deliverRaft(snapshotOffer(index, 6, peers[1]))
  harness.settle()
  harness.serveSnapshot(peers[0], disk)
  harness.settle()
  t.hasStrict(harness.logs('snapshot installed'), [{ index }])
  t.hasStrict(
    harness.sentRaftMessages().at(-1),
    { type: 'appendResponse', to: peers[1], term: 6, index },
    'the follower acknowledges the snapshot to the new leader'
  )
  t.strictSame([...harness.disk.files.keys()], [...disk.files.keys()])
  t.equal(harness.disk.uncommittedFiles.size, 0)
  const restarted = new MemberHarness([self, ...peers], harness.disk, {}, 2)
  t.hasStrict(
    restarted.logs('recovered'),
    [{ index, term: 6 }],
    'the follower recovers from the snapshot after a restart'
  )
})

// The leader has to repeat the newer offer, because Raft must never see a snapshot that was not downloaded.
t.test('a follower discards a downloaded snapshot that is older than its log, and notifies the leader', async t => {
  const { index, disk } = startWithSnapshot(3)
  const harness = new MemberHarness([self, ...peers])
  harness.deliverRaft(snapshotOffer(index))
  harness.settle()
  const entries = Array.from({ length: index + 1 }, (_, i) => ({
    index: i + 1,
    term: 1,
    kind: 'normal' as const,
    data: new Uint8Array(0)
  }))
  harness.deliverRaft({
    type: 'append',
    from: peers[0],
    to: self,
    term: 5,
    prevIndex: 0,
    prevTerm: 0,
    entries,
    commit: index + 1
  })
  harness.settle()
  harness.deliverRaft(snapshotOffer(index + 50))
  harness.serveSnapshot(peers[0], disk)
  harness.settle()
  t.strictSame(harness.logs('snapshot installed'), [])
  t.strictSame(
    recipientsOf(harness, 'snapshotFailed'),
    [peers[0]],
    'the follower reports the failure, so that the leader repeats its offer'
  )
})

t.test(
  'a follower rejects a snapshot that is damaged, truncated, mixed or from another cluster, and notifies the sender',
  async t => {
    const { index, disk } = startWithSnapshot(3)
    const [[name, file]] = [...disk.files] as [[string, Uint8Array]]
    const later = startWithSnapshot(3, 4)
    later.member.write('key-0', 'x'.repeat(1 << 20))
    t.ok(takeSnapshot(later.member))
    const [newer] = [...later.disk.files.values()] as [Uint8Array]
    const otherClusterFile = Buffer.concat([...encodeSnapshot({ ...header, index }, createFilledMvcc(1, 1))])
    const mixed = Uint8Array.from(file)
    mixed.set(newer.subarray(2 << 20, 3 << 20), 2 << 20)
    const cases: [string, Uint8Array, RegExp][] = [
      [
        'a file with a flipped bit is rejected',
        Uint8Array.from(file, (byte, at) => (at === 1_500_000 ? byte ^ 1 : byte)),
        /whole/
      ],
      ['a truncated file is rejected', file.subarray(0, file.length - 512), /ends too early/],
      ['a file with a chunk from another snapshot is rejected', mixed, /whole|order/],
      ['a snapshot of another log index is rejected', newer, /of entry/]
    ]
    for (const [label, bytes, reason] of cases) {
      const harness = new MemberHarness([self, ...peers])
      const from = new FakeDisk()
      from.files.set(name, bytes)
      harness.deliverRaft(snapshotOffer(index))
      harness.serveSnapshot(peers[0], from)
      harness.settle()
      t.match(harness.logs('snapshot not received'), [{ failure: 'damaged', detail: reason }], label)
      t.strictSame(
        [recipientsOf(harness, 'snapshotDamaged'), recipientsOf(harness, 'snapshotFailed')],
        [[peers[0]], [peers[0]]],
        label
      )
      t.strictSame(
        [harness.disk.files.size, harness.disk.uncommittedFiles.size, harness.logs('snapshot installed').length],
        [0, 0, 0],
        label
      )
    }
    const harness = new MemberHarness([self, ...peers], undefined, { clusterId: 'd' })
    harness.deliverRaft(snapshotOffer(index))
    const from = new FakeDisk()
    from.files.set(name, otherClusterFile)
    harness.serveSnapshot(peers[0], from)
    t.hasStrict(harness.logs('snapshot not received'), [{ detail: 'the file is of cluster c' }])
    const { member } = startWithSnapshot(1)
    const before = member.logs('snapshot taken').length
    const newest = member.logs('snapshot taken').at(-1)?.index as number
    const intactFile = [...member.disk.files.values()][0] as Uint8Array
    const damaged = Uint8Array.from(intactFile, (byte, at) => (at === 700 ? byte ^ 1 : byte))
    member.disk.files.set(`snapshot-${String(newest).padStart(16, '0')}`, damaged)
    member.deliver('snapshotDamaged', { index: newest }, peers[0], 'tell')
    member.tick(10)
    t.ok(
      [...member.disk.files.values()].some(bytes => !isSnapshotError(readSnapshot(bytes))),
      'a member whose snapshot is reported as damaged writes a new one'
    )
    t.ok(before > 0)
  }
)

t.test(
  'a member with files from another cluster or a newer release stops, logs the reason, and changes nothing',
  async t => {
    const { disk } = startWithSnapshot(1)
    const before = JSON.stringify([disk.segments, [...disk.files]])
    const wrongClusterMember = new MemberHarness([self, ...peers], disk, { clusterId: 'd' }, 2)
    t.match(wrongClusterMember.logs('cannot begin'), [{ reason: /belongs to cluster c, not d.*its own cluster\.json/ }])
    const exits = wrongClusterMember.effects.filter(effect => effect.kind === 'exit')
    t.equal(exits.length, 1)
    t.equal(JSON.stringify([disk.segments, [...disk.files]]), before)
    const [, file] = [...disk.files][0] as [string, Uint8Array]
    const view = new DataView(file.buffer, file.byteOffset)
    view.setUint32(8, 9, true)
    view.setUint32(12, crc32c(file, 0, 12), true)
    const olderReleaseMember = new MemberHarness([self, ...peers], disk, {}, 3)
    t.match(olderReleaseMember.logs('cannot begin'), [{ reason: /format version 9.*use the kabuki that wrote it/ }])
    t.equal(disk.files.size, 1)
  }
)
