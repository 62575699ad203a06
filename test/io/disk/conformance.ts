// Tests the guarantees of lib/io/disk/protocol.ts, as one suite that runs against every implementation.

import t from 'tap'
import { type DiskProtocol, invalid, ioError, noSpace } from '../../../lib/io/disk/index.js'
import type { DiskCondition, Outcome } from '../../../lib/runtime/actor/index.js'
import { filePartBytesMax } from '../../../lib/runtime/actor/index.js'

/** Drives the test actor of `keeper.ts`, which has its own, initially empty disk. */
export interface DiskHarness {
  call<K extends keyof DiskProtocol>(type: K, body?: Parameters<DiskProtocol[K]>[0]): Promise<Outcome<ReturnType<DiskProtocol[K]>>>
  /** Resolves once the bytes are durable, and rejects if the save killed the actor. `segment` is passed to `ctx.save`. */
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
const overFull = 20 << 20

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

async function must<V>(outcome: Promise<Outcome<V>>): Promise<V> {
  const settled = await outcome
  if (!settled.ok) throw new Error(JSON.stringify(settled.error))
  return settled.value
}

/** Returns the text of each non-empty segment, without the preallocated zeros. */
async function journal(h: DiskHarness): Promise<Record<number, string>> {
  const { segments } = await must(h.call('recover'))
  const sequences = segments.map(segment => segment.sequence)
  if (sequences.some((sequence, i) => i > 0 && sequence <= (sequences[i - 1] as number))) throw new Error(`not ascending: ${sequences}`)
  const text: [number, string][] = []
  for (const { sequence } of segments) {
    const content = (await must(h.call('readSegment', { sequence }))) as Uint8Array
    const end = content.findLastIndex(byte => byte !== 0) + 1
    text.push([sequence, new TextDecoder().decode(content.subarray(0, end))])
  }
  return Object.fromEntries(text.filter(([, content]) => content !== ''))
}

/** Runs the sequence that every owner must run at startup, which is to recover, find the end of the data, and repair. */
async function reopen(h: DiskHarness): Promise<Record<number, string>> {
  const found = await journal(h)
  const { segments } = await must(h.call('recover'))
  const last = segments.at(-1)
  if (last !== undefined) await must(h.call('repair', { sequence: last.sequence, length: bytes(found[last.sequence] ?? '').length }))
  return found
}

type Case = (t: import('tap').Test, h: DiskHarness) => Promise<void>

const cases: Readonly<Record<string, Case>> = {
  async 'the mark records where the last save or repair ended'(t, h) {
    const mark = async () => (await must(h.call('recover'))).mark
    t.equal(await mark(), undefined)
    await h.save(bytes('one'))
    await h.save(bytes('two'))
    await h.crash(false)
    t.strictSame(await mark(), { sequence: 1, length: 6 })
    await must(h.call('repair', { sequence: 1, length: 3 }))
    await must(h.call('rotate'))
    t.strictSame(await mark(), { sequence: 1, length: 3 }, 'an empty segment does not move the mark')
    await h.save(bytes('four'))
    t.strictSame(await mark(), { sequence: 2, length: 4 })
  },

  async 'a disk can be filled, failed or slowed by a fault, and works again after healing'(t, h) {
    const file = { name: 'meta', bytes: bytes('x') }
    const room = { bytes: 1000 }
    await h.save(bytes('one '))
    await must(h.call('reserve', room))
    await h.setCondition({ isFull: true })
    await h.save(bytes('two '))
    t.ok((await must(h.call('reserve', room))).bytes < room.bytes, 'a full disk uses up its reservation and cannot extend it')
    t.hasStrict(await h.call('writeFile', file), { error: { code: noSpace } })
    await h.setCondition({ delayMs: 50 })
    const beganMs = h.nowMs()
    await h.save(bytes('three'))
    t.strictSame(await must(h.call('reserve', room)), room)
    t.ok(h.nowMs() - beganMs >= 95, 'both the save and the reservation were delayed')
    await h.setCondition({ failShare: 1 })
    t.hasStrict(await h.call('writeFile', file), { error: { code: ioError } })
    await t.rejects(h.save(bytes('!')))
    await h.setCondition({})
    await h.crash(false)
    t.match((await reopen(h))[1], /^one two three!?$/)
    await must(h.call('writeFile', file))
  },

  async 'an empty disk has no journal and no files'(t, h) {
    t.strictSame(await journal(h), {})
    t.strictSame((await must(h.call('recover'))).files, [])
    t.equal(await must(h.call('readFile', { name: 'meta' })), null)
    await must(h.call('removeFile', { name: 'meta' }))
  },
  async 'saves are appended, and survive every crash'(t, h) {
    await reopen(h)
    await h.save(bytes('one '))
    await h.save(bytes('two '))
    t.strictSame(await journal(h), { 1: 'one two ' })
    for (const power of [false, true]) {
      await h.crash(power)
      t.strictSame(await reopen(h), { 1: power ? 'one two three-false ' : 'one two ' })
      await h.save(bytes(`three-${power} `))
    }
    t.strictSame(await journal(h), { 1: 'one two three-false three-true ' })
  },
  async 'repair truncates the last segment, and later saves append there'(t, h) {
    await reopen(h)
    await h.save(bytes('good torn'))
    await h.crash(true)
    await must(h.call('recover'))
    await must(h.call('repair', { sequence: 1, length: 5 }))
    await h.save(bytes('new'))
    t.strictSame(await journal(h), { 1: 'good new' })
    await h.crash(true)
    t.strictSame(await reopen(h), { 1: 'good new' })
  },
  async 'repair is rejected for other segments and for lengths beyond the end'(t, h) {
    await reopen(h)
    await h.save(bytes('x'))
    await must(h.call('rotate'))
    await h.save(bytes('y'))
    for (const at of [
      { sequence: 1, length: 0 },
      { sequence: 3, length: 0 },
      { sequence: 2, length: -1 },
      { sequence: 2, length: 1 << 30 }
    ]) {
      t.hasStrict(await h.call('repair', at), { ok: false, error: { code: invalid, definite: true } }, JSON.stringify(at))
    }
    t.strictSame(await journal(h), { 1: 'x', 2: 'y' })
  },
  async 'rotate starts a new segment, and release deletes old segments but never the last'(t, h) {
    await reopen(h)
    await h.save(bytes('a'))
    t.strictSame(await must(h.call('rotate')), { sequence: 2 })
    await h.save(bytes('b'))
    t.strictSame(await must(h.call('rotate')), { sequence: 3 })
    await h.save(bytes('c'))
    await h.crash(true)
    t.strictSame(await reopen(h), { 1: 'a', 2: 'b', 3: 'c' })
    await must(h.call('release', { before: 3 }))
    t.strictSame(await journal(h), { 3: 'c' })
    await must(h.call('release', { before: 99 }))
    await h.save(bytes('d'))
    await h.crash(true)
    t.strictSame(await reopen(h), { 3: 'cd' })
    t.strictSame(await must(h.call('rotate')), { sequence: 4 })
  },
  async 'a save that specifies a newer segment starts it, and other saves go to the last segment'(t, h) {
    await reopen(h)
    await h.save(bytes('a'), 1)
    await h.save(bytes('b'), 2)
    await h.save(bytes('c'), 1)
    await h.save(bytes('d'))
    t.strictSame(await journal(h), { 1: 'a', 2: 'bcd' })
    await h.crash(true)
    t.strictSame(await reopen(h), { 1: 'a', 2: 'bcd' })
    await h.save(bytes('e'), 3)
    t.strictSame(await journal(h), { 1: 'a', 2: 'bcd', 3: 'e' })
  },
  async 'files are written whole, replaced, read and removed, durably'(t, h) {
    const big = new Uint8Array(100_000).map((_, i) => i * 7)
    await must(h.call('writeFile', { name: 'snapshot-1.db', bytes: big }))
    await must(h.call('writeFile', { name: 'meta', bytes: bytes('old') }))
    await must(h.call('writeFile', { name: 'meta', bytes: bytes('new') }))
    await must(h.call('writeFile', { name: 'empty', bytes: bytes('') }))
    await h.crash(true)
    const names = (await must(h.call('recover'))).files.map(file => file.name).sort()
    t.strictSame(names, ['empty', 'meta', 'snapshot-1.db'])
    t.strictSame((await must(h.call('files'))).files.map(file => file.name).sort(), names)
    t.strictSame(Buffer.from((await must(h.call('readFile', { name: 'meta' }))) as Uint8Array).toString(), 'new')
    t.equal(Buffer.compare(Buffer.from((await must(h.call('readFile', { name: 'snapshot-1.db' }))) as Uint8Array), Buffer.from(big)), 0)
    t.equal((await must(h.call('readFile', { name: 'empty' })))?.length, 0)
    await must(h.call('removeFile', { name: 'meta' }))
    await h.crash(true)
    t.equal(await must(h.call('readFile', { name: 'meta' })), null)
  },
  async 'a file written in chunks becomes visible and durable when it is committed'(t, h) {
    const name = 'snapshot-2'
    const parts = Array.from({ length: 5 }, (_, i) => new Uint8Array(70_000).map((_, at) => i + at * 7))
    const begin = (): Promise<void> => must(h.call('beginFile', { name }))
    const append = (i: number): Promise<Outcome<void>> => h.call('appendFile', { name, offset: i * 70_000, bytes: parts[i] as Uint8Array })
    await must(h.call('writeFile', { name, bytes: bytes('old') }))
    t.hasStrict(await append(0), { ok: false, error: { code: invalid, definite: true } }, 'appending before beginFile is rejected')
    await begin()
    for (let i = 0; i < 3; i++) await must(append(i))
    t.hasStrict(await append(4), { ok: false, error: { code: invalid } }, 'skipping a chunk is rejected')
    t.hasStrict(await append(1), { ok: false, error: { code: invalid } }, 'repeating a chunk is rejected')
    t.hasStrict(
      await h.call('commitFile', { name, length: 350_000 }),
      { ok: false, error: { code: invalid } },
      'committing an incomplete file is rejected'
    )
    t.strictSame(Buffer.from((await must(h.call('readFile', { name }))) as Uint8Array).toString(), 'old')
    await h.crash(false)
    t.strictSame((await must(h.call('recover'))).files, [{ name }], 'a crash discards the uncommitted file')
    t.hasStrict(await append(3), { ok: false, error: { code: invalid } })
    await begin()
    await must(append(0))
    await begin()
    for (let i = 0; i < 5; i++) await must(append(i))
    await must(h.call('commitFile', { name, length: 350_000 }))
    await h.crash(true)
    await must(h.call('recover'))
    const whole = Buffer.concat(parts)
    t.ok(whole.equals(Buffer.from((await must(h.call('readFile', { name }))) as Uint8Array)), 'the committed file replaces the old one')
    const part = await must(h.call('readPart', { name, offset: 340_000, length: 20_000 }))
    t.equal(part?.fileBytes, 350_000)
    t.ok(whole.subarray(340_000).equals(Buffer.from(part?.bytes ?? [])), 'a read stops at the end of the file')
    t.equal((await must(h.call('readPart', { name, offset: 350_000, length: 10 })))?.bytes.length, 0)
    t.equal(await must(h.call('readPart', { name: 'none', offset: 0, length: 10 })), null)
    t.hasStrict(await h.call('readPart', { name, offset: 0, length: filePartBytesMax + 1 }), { ok: false, error: { code: invalid } })
    await begin()
    await must(append(0))
    await must(h.call('abandonFile', { name }))
    await must(h.call('abandonFile', { name }))
    t.hasStrict(await append(1), { ok: false, error: { code: invalid } })
    t.equal((await must(h.call('readFile', { name })))?.length, 350_000)
  },
  // This also covers the first segment, which is created after the reservation.
  async 'reserved space stays available across a new segment and a crash'(t, h) {
    const room = 3 << 20 // This is more than a journal preallocates by default.
    await reopen(h)
    t.strictSame(await must(h.call('reserve', { bytes: room })), { bytes: room }, 'space can be reserved before any segment exists')
    await h.save(bytes('a'))
    await h.fill?.(true)
    await h.save(new Uint8Array(room / 2).fill(97))
    await h.save(new Uint8Array(room / 2 - 1).fill(97))
    await h.fill?.(false)
    await must(h.call('repair', { sequence: 1, length: 1 }))
    t.strictSame(await must(h.call('reserve', { bytes: room })), { bytes: room })
    await h.fill?.(true)
    await h.save(new Uint8Array(room / 4).fill(98))
    await h.crash(false)
    t.equal((await reopen(h))[1]?.length, 1 + room / 4)
    await h.save(new Uint8Array(room / 4).fill(99), 2)
    await h.save(new Uint8Array(room / 4).fill(100))
    const left = await must(h.call('reserve', { bytes: room }))
    if (h.fill !== undefined) {
      t.ok(left.bytes >= room / 4, 'a full disk retains the unused part of the reservation')
      await t.rejects(h.save(new Uint8Array(overFull)))
      await h.fill(false)
      await h.crash(false)
      t.equal((await reopen(h))[2]?.length, room / 2)
    }
    t.strictSame(await must(h.call('reserve', { bytes: room })), { bytes: room })
    await h.crash(true)
    t.equal((await reopen(h))[2]?.length, room / 2, 'reserved space is not read as journal data')
    t.strictSame((await must(h.call('recover'))).files, [])
  },
  async 'invalid file names are rejected'(t, h) {
    for (const name of ['', '../x', 'a/b', '.hidden', 'UPPER', 'segment-00000001', 'x.tmp', 'a'.repeat(200)]) {
      t.hasStrict(await h.call('writeFile', { name, bytes: bytes('x') }), { ok: false, error: { code: invalid, definite: true } }, name)
      t.hasStrict(await h.call('beginFile', { name }), { ok: false, error: { code: invalid, definite: true } }, name)
    }
    t.strictSame((await must(h.call('recover'))).files, [])
  },
  async 'a full disk rejects file writes and fails saves, but retains existing data'(t, h) {
    if (h.fill === undefined) return void t.pass('a full disk rejects writes', { skip: 'this host cannot fill its disk' })
    await reopen(h)
    await h.save(bytes('kept'))
    await must(h.call('writeFile', { name: 'meta', bytes: bytes('kept') }))
    await h.fill(true)
    t.hasStrict(await h.call('writeFile', { name: 'meta', bytes: bytes('lost') }), { ok: false, error: { code: noSpace } })
    await t.rejects(h.save(new Uint8Array(overFull).fill(120)))
    await h.fill(false)
    await h.crash(false)
    t.match((await reopen(h))[1], /^kept/)
    t.strictSame(Buffer.from((await must(h.call('readFile', { name: 'meta' }))) as Uint8Array).toString(), 'kept')
  }
}

export function diskConformance(name: string, harness: () => Promise<DiskHarness>): void {
  t.test(`${name} conforms to the disk protocol`, async t => {
    for (const [subject, run] of Object.entries(cases)) {
      await t.test(subject, async t => {
        const h = await harness()
        try {
          await run(t, h)
        } finally {
          await h.close()
        }
      })
    }
  })
}
