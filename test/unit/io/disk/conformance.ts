// Tests the guarantees of lib/io/disk/protocol.ts, as one suite that runs against every implementation.

import t from 'tap'
import { type DiskProtocol, invalid, ioError, noSpace } from '../../../../lib/io/disk/index.js'
import type { DiskCondition, Outcome } from '../../../../lib/runtime/actor/index.js'
import { fileChunkBytesMax } from '../../../../lib/runtime/actor/index.js'

/** Drives the test actor of `request-forwarding-actor.ts`, which has its own, initially empty disk. */
export interface DiskHarness {
  call<K extends keyof DiskProtocol>(
    type: K,
    body?: Parameters<DiskProtocol[K]>[0]
  ): Promise<Outcome<ReturnType<DiskProtocol[K]>>>
  /**
   * Resolves once the bytes are durable, and rejects if the save killed the actor. `segment` is passed to `ctx.save`.
   */
  save(bytes: Uint8Array, segment?: number): Promise<void>
  /** Kills the actor, or cuts its machine's power, and then restarts it. */
  crash(power: boolean): Promise<void>
  /** Fills the disk or frees it again. A host that cannot do this omits the function. */
  readonly fill?: (full: boolean) => Promise<void>
  /** Sets the disk's condition, as an injected fault would. */
  setCondition(condition: DiskCondition): Promise<void>
  nowMs(): number
  close(): Promise<void>
}

/** This is more than any disk preallocates for a journal. */
const oversizedBytes = 20 << 20

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

async function unwrap<V>(outcome: Promise<Outcome<V>>): Promise<V> {
  const settled = await outcome
  if (!settled.ok) throw new Error(JSON.stringify(settled.error))
  return settled.value
}

/** Returns the text of each non-empty segment, without the preallocated zeros. */
async function readJournal(disk: DiskHarness): Promise<Record<number, string>> {
  const { segments } = await unwrap(disk.call('recover'))
  const sequences = segments.map(segment => segment.sequence)
  if (sequences.some((sequence, i) => i > 0 && sequence <= (sequences[i - 1] as number)))
    throw new Error(`not ascending: ${sequences}`)
  const text: [number, string][] = []
  for (const { sequence } of segments) {
    const content = (await unwrap(disk.call('readSegment', { sequence }))) as Uint8Array
    const end = content.findLastIndex(byte => byte !== 0) + 1
    text.push([sequence, new TextDecoder().decode(content.subarray(0, end))])
  }
  return Object.fromEntries(text.filter(([, content]) => content !== ''))
}

/**
 * Runs the sequence that every owner must run at startup, which is to recover, find the end of the data, and repair.
 */
async function reopen(disk: DiskHarness): Promise<Record<number, string>> {
  const found = await readJournal(disk)
  const { segments } = await unwrap(disk.call('recover'))
  const last = segments.at(-1)
  if (last !== undefined)
    await unwrap(disk.call('repair', { sequence: last.sequence, length: bytes(found[last.sequence] ?? '').length }))
  return found
}

type Case = (t: import('tap').Test, disk: DiskHarness) => Promise<void>

const cases: Readonly<Record<string, Case>> = {
  async 'the mark records where the last save or repair ended'(t, disk) {
    const mark = async () => (await unwrap(disk.call('recover'))).mark
    t.equal(await mark(), undefined)
    await disk.save(bytes('one'))
    await disk.save(bytes('two'))
    await disk.crash(false)
    t.strictSame(await mark(), { sequence: 1, length: 6 })
    await unwrap(disk.call('repair', { sequence: 1, length: 3 }))
    await unwrap(disk.call('rotate'))
    t.strictSame(await mark(), { sequence: 1, length: 3 }, 'an empty segment does not move the mark')
    await disk.save(bytes('four'))
    t.strictSame(await mark(), { sequence: 2, length: 4 })
  },

  async 'a disk can be filled, failed or slowed by a fault, and works again after healing'(t, disk) {
    const file = { name: 'meta', bytes: bytes('x') }
    const reservation = { bytes: 1000 }
    await disk.save(bytes('one '))
    await unwrap(disk.call('reserve', reservation))
    await disk.setCondition({ isFull: true })
    await disk.save(bytes('two '))
    t.ok(
      (await unwrap(disk.call('reserve', reservation))).bytes < reservation.bytes,
      'a full disk uses up its reservation and cannot extend it'
    )
    t.hasStrict(await disk.call('writeFile', file), { error: { code: noSpace } })
    await disk.setCondition({ delayMs: 50 })
    const startMs = disk.nowMs()
    await disk.save(bytes('three'))
    t.strictSame(await unwrap(disk.call('reserve', reservation)), reservation)
    t.ok(disk.nowMs() - startMs >= 95, 'both the save and the reservation were delayed')
    await disk.setCondition({ failShare: 1 })
    t.hasStrict(await disk.call('writeFile', file), { error: { code: ioError } })
    await t.rejects(disk.save(bytes('!')))
    await disk.setCondition({})
    await disk.crash(false)
    t.match((await reopen(disk))[1], /^one two three!?$/)
    await unwrap(disk.call('writeFile', file))
  },

  async 'an empty disk has no journal and no files'(t, disk) {
    t.strictSame(await readJournal(disk), {})
    t.strictSame((await unwrap(disk.call('recover'))).files, [])
    t.equal(await unwrap(disk.call('readFile', { name: 'meta' })), null)
    await unwrap(disk.call('removeFile', { name: 'meta' }))
  },
  async 'saves are appended, and survive every crash'(t, disk) {
    await reopen(disk)
    await disk.save(bytes('one '))
    await disk.save(bytes('two '))
    t.strictSame(await readJournal(disk), { 1: 'one two ' })
    for (const power of [false, true]) {
      await disk.crash(power)
      t.strictSame(await reopen(disk), { 1: power ? 'one two three-false ' : 'one two ' })
      await disk.save(bytes(`three-${power} `))
    }
    t.strictSame(await readJournal(disk), { 1: 'one two three-false three-true ' })
  },
  async 'repair truncates the last segment, and later saves append there'(t, disk) {
    await reopen(disk)
    await disk.save(bytes('good torn'))
    await disk.crash(true)
    await unwrap(disk.call('recover'))
    await unwrap(disk.call('repair', { sequence: 1, length: 5 }))
    await disk.save(bytes('new'))
    t.strictSame(await readJournal(disk), { 1: 'good new' })
    await disk.crash(true)
    t.strictSame(await reopen(disk), { 1: 'good new' })
  },
  async 'repair is rejected for other segments and for lengths beyond the end'(t, disk) {
    await reopen(disk)
    await disk.save(bytes('x'))
    await unwrap(disk.call('rotate'))
    await disk.save(bytes('y'))
    for (const at of [
      { sequence: 1, length: 0 },
      { sequence: 3, length: 0 },
      { sequence: 2, length: -1 },
      { sequence: 2, length: 1 << 30 }
    ]) {
      t.hasStrict(
        await disk.call('repair', at),
        { ok: false, error: { code: invalid, definite: true } },
        JSON.stringify(at)
      )
    }
    t.strictSame(await readJournal(disk), { 1: 'x', 2: 'y' })
  },
  async 'rotate starts a new segment, and release deletes old segments but never the last'(t, disk) {
    await reopen(disk)
    await disk.save(bytes('a'))
    t.strictSame(await unwrap(disk.call('rotate')), { sequence: 2 })
    await disk.save(bytes('b'))
    t.strictSame(await unwrap(disk.call('rotate')), { sequence: 3 })
    await disk.save(bytes('c'))
    await disk.crash(true)
    t.strictSame(await reopen(disk), { 1: 'a', 2: 'b', 3: 'c' })
    await unwrap(disk.call('release', { before: 3 }))
    t.strictSame(await readJournal(disk), { 3: 'c' })
    await unwrap(disk.call('release', { before: 99 }))
    await disk.save(bytes('d'))
    await disk.crash(true)
    t.strictSame(await reopen(disk), { 3: 'cd' })
    t.strictSame(await unwrap(disk.call('rotate')), { sequence: 4 })
  },
  async 'a save that specifies a newer segment starts it, and other saves go to the last segment'(t, disk) {
    await reopen(disk)
    await disk.save(bytes('a'), 1)
    await disk.save(bytes('b'), 2)
    await disk.save(bytes('c'), 1)
    await disk.save(bytes('d'))
    t.strictSame(await readJournal(disk), { 1: 'a', 2: 'bcd' })
    await disk.crash(true)
    t.strictSame(await reopen(disk), { 1: 'a', 2: 'bcd' })
    await disk.save(bytes('e'), 3)
    t.strictSame(await readJournal(disk), { 1: 'a', 2: 'bcd', 3: 'e' })
  },
  async 'files are written whole, replaced, read and removed, durably'(t, disk) {
    const big = new Uint8Array(100_000).map((_, i) => i * 7)
    await unwrap(disk.call('writeFile', { name: 'snapshot-1.db', bytes: big }))
    await unwrap(disk.call('writeFile', { name: 'meta', bytes: bytes('old') }))
    await unwrap(disk.call('writeFile', { name: 'meta', bytes: bytes('new') }))
    await unwrap(disk.call('writeFile', { name: 'empty', bytes: bytes('') }))
    await disk.crash(true)
    const names = (await unwrap(disk.call('recover'))).files.map(file => file.name).sort()
    t.strictSame(names, ['empty', 'meta', 'snapshot-1.db'])
    t.strictSame((await unwrap(disk.call('files'))).files.map(file => file.name).sort(), names)
    t.strictSame(Buffer.from((await unwrap(disk.call('readFile', { name: 'meta' }))) as Uint8Array).toString(), 'new')
    t.equal(
      Buffer.compare(
        Buffer.from((await unwrap(disk.call('readFile', { name: 'snapshot-1.db' }))) as Uint8Array),
        Buffer.from(big)
      ),
      0
    )
    t.equal((await unwrap(disk.call('readFile', { name: 'empty' })))?.length, 0)
    await unwrap(disk.call('removeFile', { name: 'meta' }))
    await disk.crash(true)
    t.equal(await unwrap(disk.call('readFile', { name: 'meta' })), null)
  },
  async 'a file written in chunks becomes visible and durable when it is committed'(t, disk) {
    const name = 'snapshot-2'
    const parts = Array.from({ length: 5 }, (_, i) => new Uint8Array(70_000).map((_, at) => i + at * 7))
    const begin = (): Promise<void> => unwrap(disk.call('beginFile', { name }))
    const append = (i: number): Promise<Outcome<void>> =>
      disk.call('appendFile', { name, offset: i * 70_000, bytes: parts[i] as Uint8Array })
    await unwrap(disk.call('writeFile', { name, bytes: bytes('old') }))
    t.hasStrict(
      await append(0),
      { ok: false, error: { code: invalid, definite: true } },
      'appending before beginFile is rejected'
    )
    await begin()
    for (let i = 0; i < 3; i++) await unwrap(append(i))
    t.hasStrict(await append(4), { ok: false, error: { code: invalid } }, 'skipping a chunk is rejected')
    t.hasStrict(await append(1), { ok: false, error: { code: invalid } }, 'repeating a chunk is rejected')
    t.hasStrict(
      await disk.call('commitFile', { name, length: 350_000 }),
      { ok: false, error: { code: invalid } },
      'committing an incomplete file is rejected'
    )
    t.strictSame(Buffer.from((await unwrap(disk.call('readFile', { name }))) as Uint8Array).toString(), 'old')
    await disk.crash(false)
    t.strictSame((await unwrap(disk.call('recover'))).files, [{ name }], 'a crash discards the uncommitted file')
    t.hasStrict(await append(3), { ok: false, error: { code: invalid } })
    await begin()
    await unwrap(append(0))
    await begin()
    for (let i = 0; i < 5; i++) await unwrap(append(i))
    await unwrap(disk.call('commitFile', { name, length: 350_000 }))
    await disk.crash(true)
    await unwrap(disk.call('recover'))
    const whole = Buffer.concat(parts)
    t.ok(
      whole.equals(Buffer.from((await unwrap(disk.call('readFile', { name }))) as Uint8Array)),
      'the committed file replaces the old one'
    )
    const part = await unwrap(disk.call('readPart', { name, offset: 340_000, length: 20_000 }))
    t.equal(part?.fileBytes, 350_000)
    t.ok(whole.subarray(340_000).equals(Buffer.from(part?.bytes ?? [])), 'a read stops at the end of the file')
    t.equal((await unwrap(disk.call('readPart', { name, offset: 350_000, length: 10 })))?.bytes.length, 0)
    t.equal(await unwrap(disk.call('readPart', { name: 'none', offset: 0, length: 10 })), null)
    t.hasStrict(await disk.call('readPart', { name, offset: 0, length: fileChunkBytesMax + 1 }), {
      ok: false,
      error: { code: invalid }
    })
    await begin()
    await unwrap(append(0))
    await unwrap(disk.call('abandonFile', { name }))
    await unwrap(disk.call('abandonFile', { name }))
    t.hasStrict(await append(1), { ok: false, error: { code: invalid } })
    t.equal((await unwrap(disk.call('readFile', { name })))?.length, 350_000)
  },
  // This also covers the first segment, which is created after the reservation.
  async 'reserved space stays available across a new segment and a crash'(t, disk) {
    const reservation = 3 << 20 // This is more than a journal preallocates by default.
    await reopen(disk)
    t.strictSame(
      await unwrap(disk.call('reserve', { bytes: reservation })),
      { bytes: reservation },
      'space can be reserved before any segment exists'
    )
    await disk.save(bytes('a'))
    await disk.fill?.(true)
    await disk.save(new Uint8Array(reservation / 2).fill(97))
    await disk.save(new Uint8Array(reservation / 2 - 1).fill(97))
    await disk.fill?.(false)
    await unwrap(disk.call('repair', { sequence: 1, length: 1 }))
    t.strictSame(await unwrap(disk.call('reserve', { bytes: reservation })), { bytes: reservation })
    await disk.fill?.(true)
    await disk.save(new Uint8Array(reservation / 4).fill(98))
    await disk.crash(false)
    t.equal((await reopen(disk))[1]?.length, 1 + reservation / 4)
    await disk.save(new Uint8Array(reservation / 4).fill(99), 2)
    await disk.save(new Uint8Array(reservation / 4).fill(100))
    const remaining = await unwrap(disk.call('reserve', { bytes: reservation }))
    if (disk.fill !== undefined) {
      t.ok(remaining.bytes >= reservation / 4, 'a full disk retains the unused part of the reservation')
      await t.rejects(disk.save(new Uint8Array(oversizedBytes)))
      await disk.fill(false)
      await disk.crash(false)
      t.equal((await reopen(disk))[2]?.length, reservation / 2)
    }
    t.strictSame(await unwrap(disk.call('reserve', { bytes: reservation })), { bytes: reservation })
    await disk.crash(true)
    t.equal((await reopen(disk))[2]?.length, reservation / 2, 'reserved space is not read as journal data')
    t.strictSame((await unwrap(disk.call('recover'))).files, [])
  },
  async 'invalid file names are rejected'(t, disk) {
    for (const name of ['', '../x', 'a/b', '.hidden', 'UPPER', 'segment-00000001', 'x.tmp', 'a'.repeat(200)]) {
      t.hasStrict(
        await disk.call('writeFile', { name, bytes: bytes('x') }),
        { ok: false, error: { code: invalid, definite: true } },
        name
      )
      t.hasStrict(await disk.call('beginFile', { name }), { ok: false, error: { code: invalid, definite: true } }, name)
    }
    t.strictSame((await unwrap(disk.call('recover'))).files, [])
  },
  async 'a full disk rejects file writes and fails saves, but retains existing data'(t, disk) {
    if (disk.fill === undefined)
      return void t.pass('a full disk rejects writes', { skip: 'this host cannot fill its disk' })
    await reopen(disk)
    await disk.save(bytes('kept'))
    await unwrap(disk.call('writeFile', { name: 'meta', bytes: bytes('kept') }))
    await disk.fill(true)
    t.hasStrict(await disk.call('writeFile', { name: 'meta', bytes: bytes('lost') }), {
      ok: false,
      error: { code: noSpace }
    })
    await t.rejects(disk.save(new Uint8Array(oversizedBytes).fill(120)))
    await disk.fill(false)
    await disk.crash(false)
    t.match((await reopen(disk))[1], /^kept/)
    t.strictSame(Buffer.from((await unwrap(disk.call('readFile', { name: 'meta' }))) as Uint8Array).toString(), 'kept')
  }
}

export function diskConformance(name: string, harness: () => Promise<DiskHarness>): void {
  t.test(`${name} conforms to the disk protocol`, async t => {
    for (const [title, run] of Object.entries(cases)) {
      await t.test(title, async t => {
        const disk = await harness()
        try {
          await run(t, disk)
        } finally {
          await disk.close()
        }
      })
    }
  })
}
