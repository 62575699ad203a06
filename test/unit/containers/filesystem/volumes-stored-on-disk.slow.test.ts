// Tests that on-disk volumes survive restarts and crashes, detect damage, and cannot be escaped.

import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import * as path from 'node:path'
import { pack } from 'msgpackr'
import t, { type Test } from 'tap'
import { contentOf, FileTree, walkTree } from '../../../../lib/containers/filesystem/in-memory-filesystem.js'
import { rootViewOf } from '../../../../lib/containers/filesystem/mount-points.js'
import { Mount } from '../../../../lib/containers/filesystem/mounts.js'
import type { FileView } from '../../../../lib/containers/filesystem/process-filesystem-view.js'
import { VolumeDisk } from '../../../../lib/containers/filesystem/volumes/persistent-volume-storage.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { skipUnlessLinux, skipUnlessSymlinks } from '../../../support/prerequisites.js'
import { testdir } from '../../../support/testdir.js'

const nowMs = (): number => 1_700_000_000_123
const viewIn = (tree: FileTree): FileView => rootViewOf(Mount.of({ tree, type: 'ext4', source: 'test' }))
const empty = (): FileTree => new FileTree(2 ** 30, nowMs, 0o777)

const folderOf = (t: Test): string => path.join(testdir(t), 'volumes')

async function open(folder: string, bytesMax = 2 ** 30) {
  const disk = new VolumeDisk({ volumes: folder, marks: `${folder}-marks` }, 'host/claim')
  const opened = await disk.open(bytesMax, nowMs, empty)
  const index = path.join(folder, fs.readdirSync(folder).find(name => /^volume-\w+$/.test(name)) as string)
  return { ...opened, disk, index, files: viewIn(opened.tree) }
}

const listOf = (tree: FileTree): string[] =>
  Array.from(walkTree(tree.root), ([at, node]) => {
    const content =
      node.kind === 'file'
        ? `${node.special ?? ''}${Buffer.from(contentOf(node))}`
        : node.kind === 'link'
          ? node.target
          : ''
    return `${at || '/'} ${node.kind} ${node.mode.toString(8)} ${node.uid}:${node.gid} ${content}`.trim()
  }).sort()

type Call = (...args: never[]) => unknown

/**
 * Replaces the named `node:fs` functions with `replacement`, until the returned function is called or the test ends.
 */
function intercept(
  t: Test,
  names: readonly string[],
  replacement: (name: string, call: () => unknown, args: unknown[]) => unknown
): () => void {
  const functions = fs as unknown as Record<string, Call>
  const real = Object.fromEntries(names.map(name => [name, functions[name] as Call]))
  for (const [name, call] of Object.entries(real))
    functions[name] = (...args) => replacement(name, () => call(...args), args)
  syncBuiltinESMExports()
  const restore = (): void => {
    Object.assign(fs, real)
    syncBuiltinESMExports()
  }
  t.teardown(restore)
  return restore
}

const mutatingFunctions = [
  'writeSync',
  'writeFileSync',
  'renameSync',
  'linkSync',
  'symlinkSync',
  'mkdirSync',
  'unlinkSync',
  'rmdirSync',
  'rmSync'
]

/**
 * Simulates a crash by failing every disk change after the first `count`. Returns false if `work` finished before that.
 */
async function crashAt(t: Test, count: number, work: () => Promise<unknown>): Promise<boolean> {
  let remaining = count
  const restore = intercept(t, mutatingFunctions, (_, call) => {
    if (--remaining < 0) throw new Error('crashed')
    return call()
  })
  await work().catch(() => undefined)
  restore()
  return remaining < 0
}

t.test('random changes give the same result on disk as in memory, including after restarts', async t => {
  const [folder, model, random] = [folderOf(t), empty(), seededRandom(7)]
  const pick = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)] as T
  const files = ['/a', '/b', '/d/a', '/d/b\n"ü', '/e/a', '/d/e/a']
  const directories = ['/d', '/e', '/d/e']
  const changes: readonly (() => (view: FileView) => Promise<void>)[] = [
    (at = pick(files)) =>
      view =>
        view.writeFile(at, at),
    (at = pick(files)) =>
      view =>
        view.appendFile(at, 'more'),
    (at = pick(files), offset = pick([0, 3, 20])) =>
      view =>
        view.writeAt(at, offset, Buffer.from('at')),
    (at = pick(files), size = pick([0, 2, 9])) =>
      view =>
        view.truncate(at, size),
    (at = pick(directories)) =>
      view =>
        view.mkdir(at),
    (at = pick([...files, ...directories])) =>
      view =>
        view.rm(at, { recursive: true }),
    (from = pick(files), to = pick(files)) =>
      view =>
        view.mv(from, to),
    (from = pick(directories), to = pick(directories)) =>
      view =>
        view.mv(from, to),
    (from = pick(files), to = pick(files)) =>
      view =>
        view.link(from, to),
    (from = pick(files), to = pick(files)) =>
      view =>
        view.symlink(from, to),
    (at = pick([...files, ...directories, '/']), mode = pick([0, 0o640, 0o6755])) =>
      view =>
        view.chmod(at, mode),
    (at = pick([...files, ...directories]), uid = pick([0, 7, 999])) =>
      view =>
        view.chown(at, { uid, gid: uid + 1 })
  ]
  let volume = await open(folder)
  for (let round = 0; round < 12; round++) {
    for (let step = 0; step < 60; step++) {
      const change = pick(changes)()
      const [real, expected] = [
        await change(volume.files).catch(({ code }) => code),
        await change(viewIn(model)).catch(({ code }) => code)
      ]
      if (real !== expected) t.equal(real, expected, String(change))
    }
    t.equal(volume.tree.bytes, model.bytes)
    volume = await open(folder)
    t.strictSame([listOf(volume.tree), volume.tree.bytes, volume.missing], [listOf(model), model.bytes, []])
  }
})

t.test('a full index is compacted', async t => {
  const folder = folderOf(t)
  const { files, tree, index } = await open(folder)
  await files.writeFile('/a', 'kept')
  await files.link('/a', '/b')
  for (let uid = 1; uid <= 1000; uid++) await files.chown('/a', { uid })
  t.equal(fs.statSync(index).size, 65_536)
  const reopened = await open(folder)
  t.strictSame(listOf(reopened.tree), listOf(tree))
  await reopened.files.chmod('/b', 0o600)
  t.equal((await reopened.files.stat('/a')).mode, 0o600, 'the hard links still share one inode')
})

t.test('a change is atomic wherever a crash interrupts it', async t => {
  const changes: Readonly<Record<string, (view: FileView) => Promise<void>>> = {
    mkdir: view => view.mkdir('/new'),
    link: view => view.link('/d/a', '/c'),
    replace: view => view.mv('/d/a', '/b'),
    move: view => view.mv('/d', '/e'),
    remove: view => view.rm('/b'),
    chown: view => view.chown('/b', { uid: 5 })
  }
  const fill = async (view: FileView): Promise<void> => {
    await view.mkdir('/d')
    for (const [uid, at] of ['/b', '/d/a'].entries())
      await view.writeFile(at, at).then(() => view.chown(at, { uid: uid + 7 }))
  }
  const top = testdir(t)
  for (const [name, change] of Object.entries(changes)) {
    const model = empty()
    await fill(viewIn(model))
    const states = [listOf(model).join(), await change(viewIn(model)).then(() => listOf(model).join())]
    for (let count = 0, hasCrashed = true; hasCrashed; count++) {
      const folder = path.join(top, `${name}-${count}`)
      const { files } = await open(folder)
      await fill(files)
      hasCrashed = await crashAt(t, count, () => change(files))
      const { tree, missing } = await open(folder)
      t.ok(
        states.slice(hasCrashed ? 0 : 1).includes(listOf(tree).join()) && missing.length === 0,
        `${name} is atomic with a crash after ${count} steps`
      )
    }
  }
})

t.test('an append writes only the new bytes, and a volume enforces its size limit', async t => {
  const { files } = await open(folderOf(t), 2 ** 30)
  await files.truncate('/large', 2 ** 30 - 10)
  let bytesWritten = 0
  const restore = intercept(t, ['writeSync'], (_, call) => {
    const bytes = call() as number
    bytesWritten += bytes
    return bytes
  })
  await files.appendFile('/large', '0123456789')
  restore()
  t.equal(bytesWritten, 10)
  t.equal(Buffer.from(await files.readAt('/large', 2 ** 30 - 4, 100)).toString(), '6789')
  await t.rejects(files.writeFile('/more', 'x'), { code: 'ENOSPC' })
  await t.rejects(files.readFile('/large'), { code: 'EFBIG' })
  await files.rm('/large')
  await t.resolves(files.writeFile('/more', 'x'))
})

t.test('sync flushes only the changed files, and reports disk errors', async t => {
  const { files, disk, index } = await open(folderOf(t))
  await files.writeFile('/old', 'x')
  await files.sync()
  await files.mkdir('/d')
  await files.writeFile('/d/new', 'x')
  const synced: number[] = []
  let syncError: Error | null = Object.assign(new Error('broken'), { code: 'EIO' })
  intercept(t, ['fsync'], (_, __, [descriptor, done]) => {
    if (syncError === null) synced.push(fs.fstatSync(descriptor as number).ino)
    ;(done as (error: Error | null) => void)(syncError)
  })
  await t.rejects(files.sync(), { code: 'EIO' })
  syncError = null
  await files.sync()
  const directories = process.platform === 'win32' ? [] : ['', 'd'] // Windows cannot sync them.
  const expected = [index, ...[...directories, 'd/new'].map(at => path.join(disk.directory, at))]
  t.strictSame(synced.sort(), expected.map(at => fs.statSync(at).ino).sort())
})

const hasMounts = spawnSync('unshare', ['-Urm', 'mount', '-t', 'tmpfs', 'x', '/tmp']).status === 0

t.test(
  'writes to a full disk fail, and succeed again after files are removed',
  { skip: skipUnlessLinux || (!hasMounts && 'needs user namespaces') },
  async t => {
    const folder = testdir(t)
    const ports = new URL('../../../../lib/containers/filesystem/', import.meta.url)
    const script = `
    const { ShellVolumes } = await import('${ports}volumes/volumes.js'), { rootViewOf } = await import('${ports}mount-points.js')
    const open = () => new ShellVolumes({ nowMs: Date.now, folders: () => ({ volumes: process.argv[1], marks: process.argv[1] + '/marks' }) }).set({ name: 'claim', files: {}, lasts: true }).then(rootViewOf)
    const tried = work => work.then(() => 'ok', error => error.code), files = await open()
    await files.writeFile('/kept', 'precious')
    const said = [await tried(files.writeFile('/large', new Uint8Array(2 << 20)))]
    let last = 'ok'
    for (let uid = 1; last === 'ok'; uid++) last = await tried(files.chown('/kept', { uid }))
    said.push(last, await tried(open()), await tried(files.rm('/large')), await tried(files.writeFile('/new', 'x')), await tried(files.sync()))
    console.log(...said, await (await open()).readFile('/kept'))`
    const inside = 'mount -t tmpfs -o size=1m x "$2" && exec "$0" --input-type=module -e "$1" "$2"'
    const { stdout, stderr } = spawnSync('unshare', ['-Urm', 'sh', '-c', inside, process.execPath, script, folder], {
      encoding: 'utf8'
    })
    t.equal(stdout, 'ENOSPC ENOSPC ok ok ok ok precious\n', stderr)
  }
)

t.test('no operation can reach a file outside the volume', { skip: skipUnlessSymlinks }, async t => {
  const top = testdir(t, { outside: { secret: 'not yours' } })
  const outside = path.join(top, 'outside')
  const before = fs.statSync(path.join(outside, 'secret'))
  const { files, tree, disk } = await open(path.join(top, 'volumes'))
  await files.mkdir('/d')
  await files.writeFile('/d/secret', 'mine')
  const [directory, file] = ['/d', '/d/secret'].map(at => rootViewOf(Mount.copy(files.locate(at) as never))) as [
    FileView,
    FileView
  ]
  await files.symlink(outside, '/whole')
  await files.symlink('../../outside', '/up')
  // Replace a mounted directory with a symlink on the host. Existing mounts must not follow it.
  fs.rmSync(path.join(disk.directory, 'd'), { recursive: true })
  fs.symlinkSync(outside, path.join(disk.directory, 'd'))
  const targets = [
    ...['/whole/secret', '/up/secret', '/d/secret', '/../../outside/secret'].map(at => [files, at] as const),
    ...[[directory, '/secret'] as const, [file, '/'] as const]
  ]
  for (const [view, at] of targets) {
    const tries = [
      view.readFile(at),
      view.writeFile(at, 'x'),
      view.truncate(at, 0),
      view.chmod(at, 0o777),
      view.link(at, '/hard')
    ]
    const more = [
      view.utimes(at, new Date(0), new Date(0)),
      view.mv(at, '/taken'),
      view.rm(at),
      view.mkdir(`${at}-new`)
    ]
    t.strictSame(
      new Set((await Promise.allSettled([...tries, ...more])).map(({ status }) => status)),
      new Set(['rejected']),
      at
    )
  }
  for (const name of ['..', 'a/b', ''])
    t.throws(() => tree.enter(tree.root, name, tree.newFile(tree.root, 0o644)), { code: 'EINVAL' })
  await files.writeFile('/tool', 'x')
  await files.chmod('/tool', 0o6055)
  t.equal(fs.statSync(path.join(disk.directory, 'tool')).mode & 0o7777, 0o655, 'the file on the host has no setuid bit')
  await disk.remove()
  t.strictSame(fs.readdirSync(path.join(top, 'volumes')), [])
  t.strictSame(fs.readdirSync(outside), ['secret'])
  t.equal(fs.statSync(path.join(outside, 'secret')).ctimeMs, before.ctimeMs)
})

t.test('a move is rejected if the resulting path would be too deep for the host', async t => {
  const { files } = await open(folderOf(t))
  // Paths have at most 4096 bytes on Linux, and 1024 on macOS. On Windows, the limit on depth applies first.
  const longNames = { linux: 9, darwin: 2 }[process.platform]
  const paths = { a: '/n'.repeat(70), ...(longNames && { b: `/${'n'.repeat(250)}`.repeat(longNames) }) }
  for (const [top, levels] of Object.entries(paths)) {
    for (const item of ['1', '2']) await files.mkdir(`/${top}${item}${levels}`, { recursive: true })
    await t.rejects(files.mv(`/${top}1`, `/${top}2${levels}/in`), { code: 'ENAMETOOLONG' })
  }
})

t.test('a damaged volume is rejected with advice, and is left unchanged', async t => {
  const top = testdir(t)
  const edit = (file: string, change: (bytes: Buffer) => Uint8Array): void =>
    fs.writeFileSync(file, change(fs.readFileSync(file)))
  const rows: readonly (readonly [damage: (index: string, directory: string) => void, said: RegExp])[] = [
    [
      index => edit(index, bytes => bytes.subarray(0, -100)),
      /is damaged: it has 65436 bytes instead of 65536\. Restore a copy, or move/
    ],
    [index => edit(index, bytes => bytes.subarray(0, 0)), /is damaged: it is truncated/],
    [index => edit(index, bytes => bytes.fill('X', 60, 61)), /is damaged: the checksum of line 2 is wrong/],
    [
      index => edit(index, bytes => bytes.fill('X', 50_000, 50_001)),
      /is damaged: it has extra bytes after its last line/
    ],
    [index => edit(index, bytes => bytes.fill('3', 14, 15)), /has format 3: use the later release/],
    [index => fs.rmSync(index), /damaged: .*volume-\w+ is missing/],
    [(_, directory) => fs.rmSync(directory, { recursive: true }), /damaged: .*claim-\w+ is missing/]
  ]
  for (const [number, [damage, expectedError]] of rows.entries()) {
    const folder = path.join(top, String(number))
    const { files, index, disk } = await open(folder)
    await files.writeFile('/a', 'precious')
    damage(index, disk.directory)
    const remaining = fs.readdirSync(folder, { recursive: true })
    await t.rejects(open(folder), expectedError)
    t.strictSame(fs.readdirSync(folder, { recursive: true }), remaining)
  }
  const folder = path.join(top, 'emptied')
  const { files, disk, was } = await open(folder)
  await files.writeFile('/a', 'precious')
  fs.rmSync(path.join(disk.directory, 'a'))
  const reopened = await open(folder)
  t.strictSame([was, reopened.was, reopened.missing], ['new', 'there', ['/a']])
  fs.rmSync(disk.directory, { recursive: true })
  await t.rejects(
    reopened.files.readdir('/'),
    { code: 'EIO' },
    'reads fail with EIO if the directory disappears while it is mounted'
  )
  fs.rmSync(folder, { recursive: true })
  t.equal((await open(folder)).was, 'lost')
  await disk.remove()
  t.equal((await open(folder)).was, 'new', 'a deliberately removed volume is not reported as lost')
})

t.test('a volume in the legacy single-file format is migrated', async t => {
  const top = testdir(t)
  const { index } = await open(path.join(top, 'named'))
  const attributes = { mode: 0o640, uid: 7, gid: 8, mtimeMs: 1_600_000_000_001 }
  const saved = [
    { ...attributes, path: '', kind: 'directory', mode: 0o2770 },
    { ...attributes, path: '/d', kind: 'directory' },
    { ...attributes, path: '/d/a', kind: 'file', content: Buffer.from('precious') },
    { ...attributes, path: '/b', kind: 'file', sameAs: '/d/a' },
    { ...attributes, path: '/l', kind: 'link', content: '/etc/passwd' },
    { ...attributes, path: '/x', kind: 'file', content: Buffer.from('raw'), special: 'block device', deviceBytes: 8192 }
  ]
  const writeLegacyVolume = (name: string, bytes: Uint8Array): string => {
    fs.mkdirSync(path.join(top, name))
    fs.writeFileSync(path.join(top, name, path.basename(index)), bytes)
    return path.join(top, name)
  }
  const expectedListing = [
    ...['/ directory 2770 7:8', '/b file 640 7:8 precious', '/d directory 640 7:8', '/d/a file 640 7:8 precious'],
    ...['/l link 640 7:8 /etc/passwd', '/x file 640 7:8 block deviceraw']
  ]
  for (let count = 0, hasCrashed = true; hasCrashed; count++) {
    const folder = writeLegacyVolume(`crash-${count}`, pack(saved))
    hasCrashed = await crashAt(t, count, () => open(folder))
    const { tree, files, was } = await open(folder)
    const [{ links }, { deviceBytes }] = [await files.stat('/b'), await files.stat('/x')]
    const times = new Set(Array.from(walkTree(tree.root), ([, node]) => node.mtimeMs))
    t.strictSame(
      [listOf(tree), [...times], links, deviceBytes, was],
      [expectedListing, [attributes.mtimeMs], 2, 8192, 'there'],
      `the migration survives a crash after ${count} steps`
    )
  }
  const bytes = pack(saved)
  const truncated = [0, 1, 100, bytes.indexOf('precious') + 3, bytes.length - 1].map(length =>
    bytes.subarray(0, length)
  )
  const malformed = [
    {},
    [],
    [...saved, { ...attributes, path: '/../out', kind: 'directory' }],
    [...saved, { ...attributes, path: '/l/x', kind: 'directory' }]
  ]
  for (const [number, damaged] of [...truncated, ...malformed.map(item => pack(item))].entries()) {
    const folder = writeLegacyVolume(`damaged-${number}`, damaged)
    await t.rejects(open(folder), /is damaged: .* Restore a copy/)
    t.strictSame(fs.readdirSync(folder), [path.basename(index)])
  }
})
