// Compares what a power loss leaves with a model that copies a whole file whenever it becomes durable.

import t from 'tap'
import { pageBytes, type Rollback, UnsyncedData, VolumeSpace } from '../../../lib/containers/faulty-volume/index.js'
import { integerBelow, seededRandom } from '../../../lib/runtime/std/index.js'

const resized = (bytes: Uint8Array, size: number): Buffer => Buffer.concat([bytes], size)

class ModelFile {
  content: Buffer = Buffer.alloc(0)
  durable = this.content
  /** Every content since the file was last durable. */
  versions = [this.content]
  dueMs = Number.POSITIVE_INFINITY
  isTruncated = false

  get size(): number {
    return this.content.length
  }

  change(content: Buffer, dueMs: number): void {
    this.content = content
    this.versions.push(content)
    this.dueMs = Math.min(this.dueMs, dueMs)
  }

  save(): void {
    Object.assign(this, { durable: this.content, versions: [this.content], dueMs: Number.POSITIVE_INFINITY, isTruncated: false })
  }

  after(rollback: Rollback | undefined): Buffer {
    if (rollback === undefined) return this.content
    const bytes = resized(this.content, rollback.dataSize + pageBytes)
    for (const [offset, page] of rollback.pages) bytes.set(page, offset)
    return resized(resized(bytes, rollback.dataSize), rollback.size)
  }
}

const operations = ['write', 'write', 'write', 'write', 'truncate', 'sync', 'commit', 'wait', 'extend'] as const

function runUntilPowerLoss(seed: number, choices: readonly (typeof operations)[number][], pagesMax?: number) {
  const random = seededRandom(seed)
  const below = (limit: number): number => integerBelow(random, limit)
  const unsynced = new UnsyncedData<ModelFile>((file, offset) => resized(file.content.subarray(offset), pageBytes), pagesMax)
  const files = [new ModelFile(), new ModelFile(), new ModelFile()]
  for (let step = 1, nowMs = 0; ; step++) {
    if (step === 60) return { files, rollbacks: unsynced.takeRollbacks(nowMs) }
    const [file, offset, length] = [files[below(3)], below(4 * pageBytes), 1 + below(2 * pageBytes)]
    const operation = choices[below(choices.length)]
    if (operation === 'write') {
      unsynced.beforeWrite(file, offset, length, nowMs)
      file.change(resized(file.content, Math.max(file.size, offset + length)).fill(step, offset, offset + length), nowMs + 30_000)
    } else if (operation === 'truncate' && offset < file.size) {
      unsynced.beforeDiscard(file, offset, file.size - offset, nowMs)
      file.change(resized(file.content, offset), nowMs + 5_000)
      file.isTruncated = true
    } else if (operation === 'extend') {
      file.change(resized(file.content, file.size + length), file.dueMs)
      if (!file.isTruncated) file.durable = resized(file.durable, file.size)
      unsynced.afterExtend(file)
    } else if (operation === 'sync') {
      unsynced.writeBack(file)
      file.save()
    } else if (operation === 'commit') unsynced.commitJournal()
    else if (operation === 'wait') nowMs += below(20_000)
    for (const other of files) if (other.dueMs <= nowMs || (operation === 'commit' && other.isTruncated)) other.save()
  }
}

const seeds = Array.from({ length: 500 }, (_, seed) => seed)

t.test('a power loss leaves exactly the durable content of each file', async t => {
  const failing = seeds.filter(seed => {
    const { files, rollbacks } = runUntilPowerLoss(seed, operations)
    return files.some(file => !file.after(rollbacks.get(file)).equals(file.durable))
  })
  t.strictSame(failing, [])
})

t.test('when memory runs short, files become durable early, and none is left older or damaged', async t => {
  const failing = seeds.filter(seed => {
    const { files, rollbacks } = runUntilPowerLoss(seed, ['write', 'write', 'truncate', 'sync'], 3)
    const savedPages = [...rollbacks.values()].reduce((sum, { pages }) => sum + pages.size, 0)
    return savedPages > 3 || files.some(file => !file.versions.some(version => version.equals(file.after(rollbacks.get(file)))))
  })
  t.strictSame(failing, [])
})

t.test('a full volume takes overwrites, but no writes that need a new block', async t => {
  const space = new VolumeSpace(3 * pageBytes, { bytes: 2 * pageBytes, files: 1 })
  const dense = { size: 5000, allocatedBytes: 2 * pageBytes, isZero: () => true }
  t.equal(space.fittingBytes(dense, 5000, 1e6), 3 * pageBytes - 5000)
  space.isFilled = true
  t.equal(space.fittingBytes(dense, 0, 1e6), 2 * pageBytes)
  t.equal(space.fittingBytes({ size: 1e9, allocatedBytes: pageBytes, isZero: offset => offset > 0 }, 0, 1e6), pageBytes)
})

t.test('an early save is reported until its data would have been durable anyway', async t => {
  const [unsynced, file] = [new UnsyncedData(() => new Uint8Array(pageBytes), 1), { size: 2 * pageBytes }]
  unsynced.syncAll(0)
  t.equal(unsynced.recentEarlySave(0), undefined)
  unsynced.beforeWrite(file, 0, 1, 0)
  unsynced.syncAll(1_000)
  t.strictSame(unsynced.recentEarlySave(3_000), { cause: 'sync', agoMs: 2_000 })
  t.equal(unsynced.recentEarlySave(30_000), undefined)
  for (const offset of [0, pageBytes]) unsynced.beforeWrite(file, offset, 1, 40_000)
  t.strictSame(unsynced.recentEarlySave(41_000), { cause: 'memory', agoMs: 1_000 })
})
