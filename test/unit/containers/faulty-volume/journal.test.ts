// Tests what a power loss leaves of files that are kept in memory.

import t from 'tap'
import { Journal, pageBytes, type Rollback } from '../../../../lib/containers/faulty-volume/index.js'
import { integerBelow, pick, seededRandom } from '../../../../lib/runtime/std/index.js'

const resized = (bytes: Uint8Array, size: number): Buffer => Buffer.concat([bytes], size)
const seeds = Array.from({ length: 300 }, (_, seed) => seed)

class MemoryFile {
  content: Buffer
  references = 0

  constructor(blocks = '') {
    this.content = Buffer.concat([...blocks].map(letter => Buffer.alloc(pageBytes, letter)))
  }

  get size(): number {
    return this.content.length
  }

  after(rollback: Rollback | undefined): Buffer {
    if (rollback === undefined) return this.content
    const bytes = resized(this.content, rollback.dataSize + pageBytes)
    for (const [offset, page] of rollback.pages) bytes.set(page, offset)
    return resized(resized(bytes, rollback.dataSize), rollback.size)
  }
}

class MemoryJournal extends Journal<MemoryFile, string> {
  constructor(limits?: ConstructorParameters<typeof Journal>[1]) {
    const readPage = (file: MemoryFile, offset: number): Buffer => resized(file.content.subarray(offset), pageBytes)
    super(
      { readPage, retain: file => file.references++, release: file => file.references--, onCommitted: () => undefined },
      limits
    )
  }

  fill(file: MemoryFile, value: string | number, from: number, to: number): void {
    const perform = () => (file.content = resized(file.content, Math.max(file.size, to)).fill(value, from, to))
    if (value === 0) this.allocate(file, from, to - from, perform)
    else this.write(file, from, to - from, perform)
  }

  resize(file: MemoryFile, size: number): void {
    this.truncate(file, size, () => (file.content = resized(file.content, size)))
  }
}

/**
 * Runs a script on a file with the two blocks `oo`, and returns all outcomes. An outcome has a letter for each block,
 * and a `+` for each change of a name that survived. `rename` concerns that file, and `other` a different one.
 */
function outcomesOf(script: string): string[] {
  const outcomes = seeds.map(seed => {
    const [journal, file] = [new MemoryJournal(), new MemoryFile('oo')]
    const operations: Record<string, () => void> = {
      overwrite: () => journal.fill(file, 'n', 0, 2 * pageBytes),
      append: () => journal.fill(file, 'n', file.size, file.size + 2 * pageBytes),
      punch: () => journal.fill(file, 0, 0, pageBytes),
      empty: () => journal.resize(file, 0),
      shrink: () => journal.resize(file, pageBytes),
      truncate: () => journal.resize(file, file.size),
      rename: () => journal.add('rename', [file]),
      other: () => journal.add('other', [new MemoryFile()]),
      allocate: () => journal.allocateBlocks(file),
      close: () => journal.close(file),
      fsync: () => journal.sync(file, false),
      fdatasync: () => journal.sync(file, true),
      commit: () => journal.commit(),
      syncfs: () => journal.syncAll()
    }
    for (const word of script.split(' '))
      (operations[word] ?? (() => journal.advanceTo(1000 * Number.parseInt(word, 10))))()
    const { changes, rollbacks } = journal.cutPower(seededRandom(seed))
    const content = file.after(rollbacks.get(file))
    const blocks = Array.from({ length: content.length / pageBytes }, (_, at) =>
      String.fromCharCode(content[at * pageBytes] || 48)
    )
    return (blocks.join('') || '-') + '+'.repeat((script.match(/rename|other/g)?.length ?? 0) - changes.length)
  })
  return [...new Set(outcomes)].sort()
}

const cases = [
  ['a prefix of the names survives, but never all of them', 'other other other', 'oo oo+ oo++'],
  ['the journal has not committed after 4 s', 'other 4s', 'oo'],
  ['the journal commits 5 s after its first change', 'other 4s other 5s other', 'oo++'],
  ['an overwrite keeps any of its blocks', 'overwrite', 'no on oo'],
  ['an append keeps only its start', 'append', 'oo oon'],
  ['an append does not outlive an earlier change of a name', 'other append', 'oo'],
  ['a commit saves no data', 'append rename commit 29s', 'oo+ oon+'],
  ['data is durable after 35 s', 'append 35s', 'oonn'],
  ['fsync of an unchanged file commits nothing', 'other fsync', 'oo'],
  ['fsync of a changed file commits everything', 'other overwrite fsync', 'nn+'],
  ['fsync saves a new name of its file', 'rename fsync', 'oo+'],
  ['fdatasync of an overwrite commits nothing', 'rename overwrite fdatasync', 'nn'],
  ['fdatasync of an append commits everything', 'other append fdatasync', 'oonn+'],
  ['syncfs saves everything', 'other append overwrite syncfs', 'nnnn+'],
  ['a file that replaces another never has its name without its data', 'append allocate rename other', 'oo oonn oonn+'],
  ['a file that is rewritten in place can end up empty', 'empty append close', '- oo'],
  ['a rewritten file commits with its data once it is closed', 'empty append close commit', 'nn'],
  ['a committed truncation does not save earlier writes', 'overwrite shrink commit', 'o'],
  ['a truncation to the current size commits that size without its data', 'append truncate commit', 'oo00 oon0'],
  ['a hole is undone unless it has committed', 'punch other', '0o oo']
] as const

for (const [title, script, expected] of cases) t.test(title, async t => t.equal(outcomesOf(script).join(' '), expected))

for (const limits of [undefined, { savedPagesMax: 3, recordsMax: 4 }])
  t.test(`no byte is older than the last sync of its file${limits ? ', even if memory runs short' : ''}`, async t => {
    const failing = seeds.filter(seed => {
      const [random, journal, files] = [
        seededRandom(seed),
        new MemoryJournal(limits),
        [new MemoryFile('oo'), new MemoryFile()]
      ]
      const versions = new Map(files.map(file => [file, [file.content]]))
      for (let step = 1, nowMs = 0; step < 40; step++) {
        const [file, from] = [pick(random, files), integerBelow(random, 4 * pageBytes)]
        const to = from + 1 + integerBelow(random, 2 * pageBytes)
        const sync = (): void => {
          journal.sync(file, step % 2 === 0)
          versions.set(file, [])
        }
        const writes = [step, step, step, 0].map(value => () => journal.fill(file, value, from, to))
        const resizes = [0, from].map(size => () => journal.resize(file, size))
        pick(random, [...writes, ...resizes, sync, () => journal.writeBack(file), () => (nowMs += from)])()
        versions.get(file)?.push(file.content)
        journal.advanceTo(nowMs)
      }
      const { rollbacks } = journal.cutPower(random)
      const savedPages = [...rollbacks.values()].reduce((sum, { pages }) => sum + pages.size, 0)
      const isIntact = [...versions].every(([file, all]) => {
        const content = file.after(rollbacks.get(file))
        const isKnown = (byte: number, at: number): boolean =>
          at % 61 > 0 || all.some(version => (version[at] ?? 0) === byte)
        return all.some(({ length }) => length <= content.length) && content.every(isKnown)
      })
      return !isIntact || savedPages > (limits?.savedPagesMax ?? savedPages)
    })
    t.strictSame(failing, [])
  })

t.test('a commit releases the files that the journal has retained', async t => {
  const [journal, file] = [new MemoryJournal(), new MemoryFile('o')]
  journal.add('rename', [file])
  journal.resize(file, 0)
  t.equal(file.references, 2)
  journal.commit()
  t.strictSame([file.references, journal.isEmpty], [0, true])
})

t.test('an early save is reported until its data would have been durable anyway', async t => {
  const earlySaveAt = (nowMs: number, blocks: number) => {
    const journal = new MemoryJournal({ savedPagesMax: 1, recordsMax: 10 })
    const file = new MemoryFile('oo')
    for (let block = 0; block < blocks; block++) journal.fill(file, 1, block * pageBytes, block * pageBytes + 1)
    journal.advanceTo(1_000)
    journal.syncAll()
    journal.advanceTo(nowMs)
    return journal.cutPower(seededRandom(0)).earlySave
  }
  t.equal(earlySaveAt(3_000, 0), undefined)
  t.strictSame(earlySaveAt(3_000, 1), { cause: 'sync', agoMs: 2_000 })
  t.strictSame(earlySaveAt(3_000, 2), { cause: 'memory', agoMs: 2_000 })
  t.equal(earlySaveAt(30_000, 1), undefined)
})
