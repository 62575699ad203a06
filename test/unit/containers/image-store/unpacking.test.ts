// Tests unpacking layers and loading archives. An entry that escapes the root must be rejected without leaving any
// files.

import { execFileSync, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { gzipSync } from 'node:zlib'
import t, { type Test } from 'tap'
import { digestOf } from '../../../../lib/containers/registry/node/index.js'
import {
  chunksOf,
  createTestStore,
  imageOf,
  json,
  layoutOf,
  skip,
  type TarEntrySpec,
  tarOf,
  treeOf
} from './samples.js'

async function unpacked(t: Test, ...image: Parameters<typeof imageOf>) {
  const { store } = createTestStore(t)
  await store.load(chunksOf(layoutOf(imageOf(...image), 'app:1')))
  return store.use('app:1')
}

t.test('layers are applied in order', { skip }, async t => {
  const cases: Record<string, readonly [lower: TarEntrySpec[], upper: TarEntrySpec[], tree: string[]]> = {
    whiteouts: [['a/b/c', 'd', 'e'], ['.wh.a', '.wh.d', '.wh.none'], ['e']],
    'a whiteout does not remove files of its own layer': [['a/old'], ['a/new', '.wh.a'], ['a/', 'a/new']],
    'an opaque whiteout applies regardless of its position in the layer': [
      ['a/b/old', 'a/old', 'z'],
      ['a/b/new', 'a/.wh..wh..opq'],
      ['a/', 'a/b/', 'a/b/new', 'z']
    ],
    'a whiteout of a symlink does not remove its target': [['a/f', 'l -> a'], ['.wh.l'], ['a/', 'a/f']],
    'an entry replaces one of another type': [
      ['a/f', 'b', 'c -> a', 'd'],
      ['a', 'b/', 'c/', 'd/f'],
      ['a', 'b/', 'c/', 'd/', 'd/f']
    ],
    'symlinks are resolved within the root': [
      ['v/r -> /r', 'l -> v/../r'],
      ['v/r/a', '/l/b'],
      ['l -> v/../r', 'r/', 'r/a', 'r/b', 'v/', 'v/r -> /r']
    ],
    'a symlink may point outside if nothing is written through it': [['./', 'l -> ../../x'], [], ['l -> ../../x']],
    'devices are left out': [[{ name: 'null', flag: '3' }], ['\xff\xfe'], ['\xff\xfe']]
  }
  for (const [name, [lower, upper, tree]] of Object.entries(cases))
    t.strictSame(treeOf((await unpacked(t, [tarOf(...lower), tarOf(...upper)])).root), tree, name)
})

t.test(
  'unpacking preserves hard links, modes, times and FIFOs, and warns about lost capabilities',
  { skip },
  async t => {
    const capability = { name: 'pax', flag: 'x', body: '38 SCHILY.xattr.security.capability=\x01\n' }
    const lower = tarOf(
      { name: 'ro/', mode: 0o555 },
      { name: 'ro/a', body: 'old', mode: 0o4711 },
      'b => ro/a',
      'c => b',
      capability,
      'ping'
    )
    const { root, notes } = await unpacked(t, [
      lower,
      tarOf({ name: 'ro/a', body: 'new' }, { name: 'pipe', flag: '6' })
    ])
    const stat = (name: string) => fs.lstatSync(`${root}/${name}`)
    t.strictSame(
      ['ro/a', 'b'].map(name => fs.readFileSync(`${root}/${name}`, 'utf8')),
      ['new', 'old']
    )
    t.strictSame(
      [stat('c').ino, stat('b').mode, stat('ro').mode, stat('ro').mtimeMs],
      [stat('b').ino, 0o104711, 0o40555, 1e12]
    )
    t.ok(stat('pipe').isFIFO())
    t.match(notes, [/lost their capabilities.*"\/ping"/])
  }
)

t.test('a layer without its final padding is unpacked', { skip }, async t => {
  const { root } = await unpacked(t, [tarOf({ name: 'f', body: 'text' }).subarray(0, 516)])
  t.equal(fs.readFileSync(`${root}/f`, 'utf8'), 'text')
})

t.test('long names are read in the ustar, GNU and PAX formats', { skip }, async t => {
  const { home } = createTestStore(t)
  const deep = `${'d'.repeat(90)}/${'é'.repeat(45)}`
  fs.mkdirSync(`${home}/${deep}`, { recursive: true })
  for (const format of ['ustar', 'gnu', 'pax']) {
    if (format === 'gnu') fs.symlinkSync(deep, `${home}/${deep}/${'l'.repeat(200)}`)
    const { root } = await unpacked(t, [execFileSync('tar', ['-cC', home, `--format=${format}`, '.'])])
    t.strictSame(treeOf(root), treeOf(home), format)
  }
})

t.test(
  'a zstd layer with several frames is unpacked',
  { skip: skip || (spawnSync('zstd', ['-V']).status !== 0 && 'NO ZSTD ON THE PATH') },
  async t => {
    const body = Buffer.concat([randomBytes(200_000), Buffer.alloc(400_000), Buffer.from('text '.repeat(50_000))])
    const zstd = (input: Buffer, ...flags: string[]) => execFileSync('zstd', flags, { input })
    const skippable = Buffer.from('502a4d1802000000ffff', 'hex')
    const frames = (tar: Buffer) =>
      Buffer.concat([
        zstd(tar.subarray(0, 1), '--stream-size=1'),
        skippable,
        zstd(tar.subarray(1, 600), '--no-check'),
        zstd(tar.subarray(600)),
        skippable
      ])
    const layers = [tarOf({ name: 'f', body })]
    t.ok(fs.readFileSync(`${(await unpacked(t, layers, {}, frames)).root}/f`).equals(body))
    await t.rejects(
      unpacked(t, layers, {}, tar => zstd(tar, '--long=28')),
      /Frame requires too much memory/
    )
  }
)

t.test('invalid images are rejected without leaving any files behind', { skip }, async t => {
  const { store, home, filesIn } = createTestStore(t, { limits: { bytesMax: 2 ** 20, filesMax: 20 } })
  fs.writeFileSync(`${home}/outside`, 'mine')
  const up = '../'.repeat(8)
  const cases: readonly (readonly [Parameters<typeof imageOf>, RegExp])[] = [
    [[[tarOf(`a/../${up}outside`)]], /leads out of the image/],
    [[[tarOf(`l => ${up}outside`)]], /leads out of the image/],
    [[[tarOf(`l -> ${up}`), tarOf('l/outside')]], /through a link that leads out/],
    [[[tarOf(`l -> ${up}`, 'm => l', 'm/.wh.outside')]], /through a link that leads out/],
    [[[tarOf(`l -> ${home}`, 'h => l/outside')]], /is not a directory/],
    [[[tarOf('l -> l', 'l/f')]], /too many links/],
    [[[tarOf('a/.wh...')]], /invalid whiteout name/],
    [[[tarOf({ name: 'zeros', body: Buffer.alloc(2 ** 21) })]], /the limit for an image/],
    [[[tarOf('a/'.repeat(30))]], /more than 20 files/],
    [[[tarOf({ name: 'f', body: 'text' }).subarray(0, 514)]], /unexpected EOF/],
    [[[tarOf({ name: 'f', body: Buffer.alloc(2000) }).subarray(0, 1024)]], /unexpected EOF/],
    [[[tarOf({ name: 'f', flag: 'S' })]], /is a sparse file/],
    [[[Buffer.from('no tar'.repeat(100))]], /invalid tar header/],
    [[[tarOf('a')], {}, () => tarOf('b')], /wrong diff id calculated on extraction/],
    [[[tarOf('a')], {}, tar => gzipSync(tar).subarray(0, 40)], /unexpected end of file/],
    [[[tarOf('a')], { architecture: 'mips' }], /the image is for linux\/mips/]
  ]
  for (const [image, error] of cases) await t.rejects(store.load(chunksOf(layoutOf(imageOf(...image), 'bad:1'))), error)
  t.strictSame(['images', 'names', 'work', 'holds'].flatMap(filesIn), [])
  await store.load(
    chunksOf(layoutOf(imageOf([tarOf(`l -> ${home}`, `f -> ${home}/outside`), tarOf('l/outside', 'f')]), 'inside:1'))
  )
  t.strictSame([fs.readdirSync(home), fs.readFileSync(`${home}/outside`, 'utf8')], [['.cache', 'outside'], 'mine'])
})

t.test('Docker archives are loaded, and invalid Docker or OCI archives are rejected', { skip }, async t => {
  const { store } = createTestStore(t)
  const layer = tarOf('f')
  const { id, blobs } = imageOf([layer, layer])
  const [Config, config] = [`${id.slice(7)}.json`, blobs.get(id) ?? '']
  const saved = (RepoTags: string[] | null, body = config) =>
    tarOf(
      { name: Config, body },
      'b/layer.tar -> ../a/layer.tar',
      { name: 'a/layer.tar', body: layer },
      {
        name: 'manifest.json',
        body: json([{ Config, RepoTags, Layers: ['a/layer.tar', 'b/layer.tar'] }])
      }
    )
  const names = async (archive: Buffer, tag?: string) =>
    (await store.load(chunksOf(archive), { tag })).map(({ name }) => name)
  t.strictSame(await names(gzipSync(saved(['app:1', 'r.example/app']))), [
    'docker.io/library/app:1',
    'r.example/app:latest'
  ])
  t.strictSame(await names(saved(null), 'mine:2'), ['docker.io/library/mine:2'])
  t.hasStrict(store.status('mine:2'), { id, imageRef: id, config: { cmd: ['sh'] } })
  await t.rejects(names(saved(null)), /has no name/)
  await t.rejects(names(layoutOf(imageOf([]), 'latest')), /has no name/)
  await t.rejects(names(saved([`nginx@${digestOf('')}`])), /is not a valid image name/)
  await t.rejects(names(saved(['a:1'], `${config} `)), /unexpected commit digest/)
  await t.rejects(names(saved(['a:1']).subarray(0, 2000)), /it is truncated/)
  for (const archive of [Buffer.alloc(0), Buffer.from('text'), tarOf('bin/sh')])
    await t.rejects(names(archive), /not an image archive/)
})

t.test("removing an image's last name deletes its files, unless a container is using it", { skip }, async t => {
  const { store, filesIn } = createTestStore(t)
  const [first, second] = [imageOf([tarOf('first')]), imageOf([tarOf('second')])]
  for (const name of ['a:1', 'b:1']) await store.load(chunksOf(layoutOf(first, name)))
  const used = await store.use('a:1')
  await t.rejects(store.remove(['a:1', 'none']), /there is no image none/)
  t.strictSame((await store.remove(['a:1'])).removed, [
    { id: first.id, names: ['docker.io/library/a:1'], keptFor: 'names' }
  ])
  t.equal((await store.remove([first.id.slice(7, 19)])).removed[0]?.keptFor, 'containers')
  t.strictSame([store.status('b:1'), treeOf(used.root)], [undefined, ['first']])
  used.release()
  for (const image of [first, second]) await store.load(chunksOf(layoutOf(image, 'a:1')))
  t.strictSame(filesIn('images'), [second.id.replace(':', '-')])
})
