// Tests that a volume stores any Linux file name. On Linux, it also runs on an imitation of the other systems'
// filesystems.

import { deepStrictEqual } from 'node:assert'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import * as path from 'node:path'
import * as fc from 'fast-check'
import t, { type Test } from 'tap'
import { contentOf, FileTree, walkTree } from '../../../../lib/containers/filesystem/in-memory-filesystem.js'
import { rootViewOf } from '../../../../lib/containers/filesystem/mount-points.js'
import { Mount } from '../../../../lib/containers/filesystem/mounts.js'
import { VolumeDisk } from '../../../../lib/containers/filesystem/volumes/persistent-volume-storage.js'
import { DiskNames, skipSyncsIn } from '../../../../lib/runtime/platform/index.js'
import { testdir } from '../../../support/testdir.js'

const nowMs = () => 1_700_000_000_000
const emptyTree = () => new FileTree(2 ** 30, nowMs, 0o777)
const viewOf = tree => rootViewOf(Mount.of({ tree, type: 'ext4', source: 'test' }))
const diskIn = folder =>
  new VolumeDisk({ volumes: path.join(folder, 'volumes'), marks: path.join(folder, 'marks') }, 'host/claim')
const open = disk => disk.open(2 ** 30, nowMs, emptyTree)
const listOf = tree =>
  Array.from(walkTree(tree.root), ([at, node]) =>
    [at, node.kind, node.kind === 'file' ? Buffer.from(contentOf(node)) : node.target].join()
  ).sort()

/** The names in one row are easily confused with each other. */
const similarNames = [
  ['file', 'File', 'FILE', 'file.', 'file ', 'file:stream', 'file::$DATA'],
  ['caf\u00e9', 'cafe\u0301', 'CAF\u00c9', 'CAFE\u0301'],
  ['stra\u00dfe', 'STRASSE', 'k', 'K', '\u212a'],
  ['con', 'NUL', 'nul.txt', 'COM1', 'lpt\u00b9', 'aux .c', 'CONIN$'],
  ['..\\..\\x', '..\\x', 'x', 'x\\x', 'C:\\x', 'C:x', '...', '.. '],
  ['a', 'A', '%41', '%=%%41', '%=%a', '%@%a', '%=%'],
  ['a*', 'a?', 'a\n', '<a>', '"a|"', 'longfilename.txt', 'LONGFI~1.TXT']
]

/** Makes `node:fs` ignore case and Unicode normalization below `root`, as APFS does. */
function imitateFolding(t: Test, root: string): void {
  if (process.platform !== 'linux') return
  const real = { ...fs }
  const fold = name => name.toLowerCase().toUpperCase().normalize('NFD')
  const resolve = file => {
    if (!String(file).startsWith(`${root}/`)) return file
    const [parent, name] = [resolve(path.dirname(file)), path.basename(file)]
    const names = real.lstatSync(parent, { throwIfNoEntry: false })?.isDirectory() ? real.readdirSync(parent) : []
    return `${parent}/${names.find(other => fold(other) === fold(name)) ?? name}`
  }
  const calls = 'lstat open mkdir readdir readlink rename link symlink unlink rmdir lutimes'
    .split(' ')
    .map(name => `${name}Sync`)
  for (const call of calls) fs[call] = (...args) => real[call](...args.map(resolve))
  syncBuiltinESMExports()
  t.teardown(() => {
    for (const call of calls) fs[call] = real[call]
    syncBuiltinESMExports()
  })
}

const operations = {
  write: (view, a, b) => view.writeFile(`/${a}`, b),
  writeBelow: (view, a, b) => view.writeFile(`/${a}/${b}`, a),
  mkdir: (view, a) => view.mkdir(`/${a}`),
  remove: (view, a) => view.rm(`/${a}`, { recursive: true }),
  move: (view, a, b) => view.mv(`/${a}`, `/${b}`),
  link: (view, a, b) => view.link(`/${a}`, `/${b}`),
  symlink: (view, a, b) => view.symlink(b, `/${a}`)
}

t.test('random operations on awkward names give the same result as in memory, and stay inside the volume', async t => {
  const root = fs.realpathSync(testdir(t))
  imitateFolding(t, root)
  t.teardown(skipSyncsIn(root))
  const steps = fc.constantFrom(...similarNames).chain(names => {
    const name = fc.constantFrom(...names)
    return fc.array(fc.tuple(fc.constantFrom(...Object.keys(operations)), name, name), { maxLength: 40, size: 'max' })
  })
  const property = fc.property(steps, async steps => {
    const [disk, model] = [diskIn(root), emptyTree()]
    await disk.remove()
    const { tree } = await open(disk)
    const apply = async target => {
      const codes = []
      for (const [operation, a, b] of steps)
        codes.push(await operations[operation](viewOf(target), a, b).catch(({ code }) => code))
      return codes
    }
    deepStrictEqual(await apply(tree), await apply(model))
    const reopened = await open(disk)
    deepStrictEqual([listOf(tree), listOf(reopened.tree), reopened.missing], [listOf(model), listOf(model), []])
    deepStrictEqual([fs.readdirSync(root).length, fs.readdirSync(path.dirname(disk.directory)).length], [2, 2])
  })
  await t.resolves(fc.assert(property, { seed: 1, numRuns: 25 }))
})

t.test('ordinary names are stored unchanged, as earlier releases and host programs store them', async t => {
  const root = fs.realpathSync(testdir(t))
  imitateFolding(t, root)
  const disk = diskIn(root)
  const files = viewOf((await open(disk)).tree)
  fs.writeFileSync(path.join(disk.directory, 'README %41'), 'old')
  await files.writeFile('/Caf\u00e9', '')
  await files.writeFile('/readme %41', 'new')
  t.equal(await files.readFile('/README %41'), 'old')
  t.strictSame(fs.readdirSync(disk.directory).sort(), ['%=%readme%20%2541', 'Caf\u00e9', 'README %41'])
})

t.test('under the rules of Windows, every name becomes one ordinary file and is listed again', async t => {
  const directory = testdir(t)
  const random = await fc.sample(
    fc.string({ unit: fc.constantFrom(...'aA.\\: %=@\u00e9', 'nul', 'Com1'), minLength: 3 }),
    {
      seed: 1,
      numRuns: 200
    }
  )
  const names = [...new Set([...similarNames.flat(), ...random])]
  const diskNames = new DiskNames('windows')
  for (const [at, name] of names.entries())
    fs.writeFileSync(path.join(directory, diskNames.choose(directory, name, at % 5 === 4)), '')
  const isSpecial = name =>
    /[\\:*?"<>|\n]|[. ]$/.test(name) || /^(con|conin\$|nul|aux|com1|lpt.)$/i.test(name.split('.')[0].trimEnd())
  t.strictSame(fs.readdirSync(directory).filter(isSpecial), [])
  t.strictSame(diskNames.list(directory).toSorted(), names.toSorted())
  t.ok(names.every((name, at) => diskNames.find(directory, name).stats.isSymbolicLink() === (at % 5 === 4)))
  t.throws(() => diskNames.choose(directory, ':'.repeat(100), false), { code: 'ENAMETOOLONG' })
})
