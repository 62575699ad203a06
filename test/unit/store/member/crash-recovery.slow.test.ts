import t from 'tap'
import { FakeDisk, MemberHarness, peers, self, startSingleMember } from './member-harness.js'

/** A disk that records its write operations, so that a test can simulate a crash at any point. */
class RecordingDisk extends FakeDisk {
  readonly operations: (
    | { readonly save: Uint8Array; readonly segment: number }
    | { readonly type: string; readonly body: any }
  )[] = []

  override save(bytes: Uint8Array, segment: number): void {
    this.operations.push({ save: bytes, segment })
    super.save(bytes, segment)
  }

  override handleRequest(type: string, body: any): unknown {
    if (['commitFile', 'beginFile', 'appendFile', 'removeFile', 'release'].includes(type))
      this.operations.push({ type, body })
    return super.handleRequest(type, body)
  }
}

const sectorBytes = 512
const hasBecomeLeader = (harness: MemberHarness): boolean =>
  harness.effects.some(effect => effect.kind === 'show' && effect.facts.role === 'leader')

/**
 * Returns the disk as it would be after a crash during operation `at`. `tear` returns the bytes of that write that
 * reached the disk.
 */
function diskAfterCrash(
  record: RecordingDisk['operations'],
  at: number,
  tear: (bytes: Uint8Array) => Uint8Array
): FakeDisk {
  const disk = new FakeDisk()
  for (const step of record.slice(0, at))
    'save' in step ? disk.save(step.save, step.segment) : disk.handleRequest(step.type, step.body)
  const last = record[at]
  if (last !== undefined && 'save' in last) disk.save(tear(last.save), last.segment)
  disk.uncommittedFiles.clear()
  return disk
}

t.test('a crash at any byte of a log or snapshot write loses no acknowledged write', async t => {
  const disk = new RecordingDisk()
  const args = { snapshots: { entriesMax: 4, bytesMax: 1 << 20 }, segmentBytesMax: 700 }
  const harness = startSingleMember(disk, args)
  const acknowledged: { readonly steps: number; readonly revision: number }[] = []
  for (let i = 0; i < 9; i++) {
    const id = harness.write(`key-${i % 3}`, String(i).repeat(1 + (i % 4) * 30))
    harness.settle()
    acknowledged.push({ steps: disk.operations.length, revision: harness.responseTo(id).revision })
  }
  const kinds = new Set(disk.operations.map(step => ('save' in step ? 'save' : step.type)))
  t.strictSame([...kinds].sort(), ['appendFile', 'beginFile', 'commitFile', 'release', 'removeFile', 'save'])
  let crashes = 0
  const check = (at: number, label: string, tear: (bytes: Uint8Array) => Uint8Array): boolean => {
    crashes++
    const restarted = new MemberHarness([self], diskAfterCrash(disk.operations, at, tear), args, 2 + crashes)
    const [recovered] = restarted.logs('recovered')
    const acknowledgedRevision = acknowledged.filter(({ steps }) => steps <= at).at(-1)?.revision ?? 1
    if (recovered === undefined || restarted.logs('log damaged').length > 0) {
      t.fail(
        `the member did not recover from a crash at step ${at}, ${label}: ${JSON.stringify([restarted.logs('cannot begin'), restarted.logs('log damaged'), restarted.logs('snapshot damaged')])}`
      )
      return false
    }
    for (let i = 0; i < 12 && !hasBecomeLeader(restarted); i++) restarted.tick(5)
    const read = restarted.deliver('revision', undefined)
    restarted.settle()
    const { revision } = restarted.responseTo(read)
    if (revision < acknowledgedRevision || revision > acknowledgedRevision + 1)
      t.fail(
        `step ${at}, ${label}: the member recovered revision ${revision}, but had acknowledged ${acknowledgedRevision}`
      )
    return revision >= acknowledgedRevision && revision <= acknowledgedRevision + 1
  }
  for (const [at, step] of disk.operations.entries()) {
    const length = 'save' in step ? step.save.length : 0
    for (let writtenBytes = 0; writtenBytes <= length; writtenBytes++)
      if (!check(at, `${writtenBytes} of ${length} bytes`, bytes => bytes.slice(0, writtenBytes))) return
    const offset =
      'save' in step
        ? (diskAfterCrash(disk.operations, at, () => new Uint8Array(0)).segments.find(
            ({ sequence }) => sequence === step.segment
          )?.bytes.length ?? 0)
        : 0
    const sectors = Math.ceil((offset + length) / sectorBytes) - Math.floor(offset / sectorBytes)
    for (let lostSectorMask = 1; lostSectorMask < 1 << sectors; lostSectorMask++) {
      const tear = (bytes: Uint8Array): Uint8Array =>
        bytes.map((byte, i) =>
          (lostSectorMask >> (Math.floor((offset + i) / sectorBytes) - Math.floor(offset / sectorBytes))) & 1 ? 0 : byte
        )
      if (!check(at, `sectors ${lostSectorMask.toString(2)} lost of ${sectors}`, tear)) return
    }
  }
  t.pass(`the member recovered from all ${crashes} crashes`)
})

t.test('a member reports a flipped bit in its log or snapshot as damage, not as a torn write', async t => {
  const disk = new FakeDisk()
  const args = { snapshots: { entriesMax: 4, bytesMax: 1 << 20 }, segmentBytesMax: 700 }
  const harness = startSingleMember(disk, args)
  for (let i = 0; i < 14; i++) {
    harness.write(`key-${i % 3}`, 'x'.repeat(60))
    harness.settle()
  }
  const fileContents = [...disk.segments.map(({ bytes }) => bytes), ...disk.files.values()]
  let flips = 0
  for (const bytes of fileContents) {
    for (let at = 0; at < bytes.length; at += 3) {
      const before = bytes[at] as number
      bytes[at] = before ^ (1 << (at % 8))
      const copy = new FakeDisk()
      copy.segments = disk.segments.map(({ sequence, bytes: content }) => ({ sequence, bytes: content.slice() }))
      for (const [name, content] of disk.files) copy.files.set(name, content.slice())
      const restarted = new MemberHarness([self, ...peers], copy, args, 2)
      flips++
      const damageReports = restarted.logs('log damaged').length + restarted.logs('snapshot damaged').length
      if (damageReports !== 1 || restarted.logs('recovered').length > 0)
        return t.fail(`a flipped bit in byte ${at} of ${bytes.length} was not reported as damage`)
      bytes[at] = before
    }
  }
  t.pass(`all ${flips} bit flips were detected`)
})
