// Tests that no volume operation follows a symlink out of the volume, even while another thread swaps a directory for a
// symlink.

import { once } from 'node:events'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Worker } from 'node:worker_threads'
import t, { type Test } from 'tap'
import { measureDirectory, removeDirectory, setVolumeOwnership } from '../../../../lib/containers/directories/index.js'
import { openSharedTree } from '../../../../lib/containers/filesystem/driver-managed-directory.js'
import type { HostDirectory } from '../../../../lib/containers/filesystem/host-inodes.js'
import { writeAtomically } from '../../../../lib/containers/runc/volumes/atomic-writer.js'
import { withMappedOwners } from '../../../../lib/containers/runc/volumes/owner-id-validation.js'
import {
  prepareHostPath,
  readRegularFile,
  resolveSubPath
} from '../../../../lib/containers/runc/volumes/volume-paths.js'
import { runInUserNamespace } from '../../../../lib/io/namespace/node/index.js'
import { containerSkipReason } from '../../../e2e/containers/host-requirements.js'
import { skipUnlessLinux } from '../../../support/prerequisites.js'

const skip = skipUnlessLinux
const raceRounds = 300

/** Creates a volume, and a folder next to it that represents the host's files. */
function folders(t: Test) {
  const home = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-directories-'))
  t.teardown(() => fs.rmSync(home, { recursive: true }))
  const [volume, outside] = [path.join(home, 'volume'), path.join(home, 'outside')]
  fs.mkdirSync(`${volume}/a/b`, { recursive: true })
  fs.mkdirSync(outside)
  fs.writeFileSync(`${outside}/secret`, Buffer.alloc(1 << 20, 1), { mode: 0o600 })
  const listOutside = () =>
    fs.readdirSync(outside).map(name => `${name} ${fs.statSync(`${outside}/${name}`).mode.toString(8)}`)
  return { volume, outside, assertUntouched: () => t.strictSame(listOutside(), ['secret 100600']) }
}

t.test('an env file cannot be read from outside its volume', { skip }, async t => {
  const { volume, outside } = folders(t)
  fs.writeFileSync(`${volume}/a/env`, 'abc')
  for (const [name, target] of Object.entries({ own: '/a/env', up: '../outside', far: outside }))
    fs.symlinkSync(target, `${volume}/${name}`)
  t.equal((await readRegularFile(volume, 'own', 3))?.length, 3)
  t.equal(await readRegularFile(volume, 'own', 2), null)
  t.equal(await readRegularFile(volume, 'a', 1 << 20), null)
  for (const at of ['up/secret', 'far/secret']) await t.rejects(readRegularFile(volume, at, 1 << 20), /no such file/)
})

t.test('a subPath resolves inside its volume or is rejected', { skip }, async t => {
  const { volume, outside, assertUntouched } = folders(t)
  const links = {
    near: 'a/b',
    up: '../outside',
    far: outside,
    loop: 'loop',
    'a/back': '..',
    'a/own': '/a/b',
    'a/gone': '../new'
  }
  for (const [name, target] of Object.entries(links)) fs.symlinkSync(target, `${volume}/${name}`)
  const node = (at: string) => ({ isNode: true, at })
  const rows: [place: object, subPath: string, leadsTo: string | RegExp][] = [
    [{}, 'near/made', 'a/b/made'],
    [{}, 'a/back/a', 'a'],
    [{}, 'up', /leads out/],
    [{}, 'far/made', /leads out/],
    [{}, 'loop', /too many levels/],
    [node('/a'), 'own', 'a/b'],
    [node('/a'), 'back', /leads out/],
    [node('/a'), 'gone', /leads out/],
    [node('/up'), '', 'outside'],
    [node('/../..'), '', ''],
    [node('/far'), '', outside.slice(1)]
  ]
  for (const [options, subPath, expected] of rows) {
    const follow = (): string => {
      const { handle, names } = resolveSubPath(volume, options, subPath)
      handle.close()
      return names.join('/')
    }
    if (typeof expected === 'string') t.equal(follow(), expected)
    else t.throws(follow, expected, subPath)
  }
  t.notOk(fs.existsSync(`${volume}/new`), 'nothing is created outside the base directory')
  assertUntouched()
})

t.test('hostPath types are checked, and the OrCreate types create the path', { skip }, async t => {
  const { volume } = folders(t)
  const provide = (at: string, type: string) => () => prepareHostPath(volume, { isNode: true, at }, type)
  t.throws(provide('/c/d', 'Directory'), /hostPath type check failed: \/c\/d is not a directory/)
  t.throws(provide('/c/d', 'FileOrCreate'), /open \/c\/d: no such file/)
  t.doesNotThrow(provide('/c/d', 'DirectoryOrCreate'))
  t.doesNotThrow(provide('/c/d/e', 'FileOrCreate'))
  t.throws(provide('/c/d/e', 'Socket'), /is not a socket file/)
})

t.test('a directory can be removed despite non-UTF-8 names and overlong paths', { skip }, async t => {
  const { volume, outside, assertUntouched } = folders(t)
  fs.symlinkSync(outside, Buffer.concat([Buffer.from(`${volume}/a/`), Buffer.of(0xff)]))
  for (let level = 0; level < 1100; level++) {
    fs.mkdirSync(`${volume}/above`)
    fs.renameSync(`${volume}/a`, `${volume}/above/below`)
    fs.renameSync(`${volume}/above`, `${volume}/a`)
  }
  await removeDirectory(volume)
  t.notOk(fs.existsSync(volume))
  assertUntouched()
})

t.test('operations stay inside the volume while a directory is repeatedly swapped for a symlink', { skip }, async t => {
  const { volume, outside, assertUntouched } = folders(t)
  const swap = `const fs = require('node:fs'), { volume, outside } = require('node:worker_threads').workerData
    const steps = [() => fs.mkdirSync(volume + '/d'), () => fs.symlinkSync(outside, volume + '/l'),
      ...['d x', 'x d', 'l x', 'x l'].map(pair => () => fs.renameSync(...pair.split(' ').map(name => volume + '/' + name)))]
    for (;;) for (const step of steps) try { step() } catch {}`
  const swapper = new Worker(swap, { eval: true, workerData: { volume, outside } })
  await once(swapper, 'online')
  const operations = [
    () => resolveSubPath(volume, {}, 'x/made').handle.close(),
    () => setVolumeOwnership(volume, process.getgid?.() ?? 0),
    () => removeDirectory(`${volume}/d`),
    async () => (mostBytes = Math.max(mostBytes, await measureDirectory(volume)))
  ]
  let mostBytes = 0
  for (let round = 0; round < raceRounds; round++) {
    for (const operation of operations) await (async () => operation())().catch(() => undefined)
    await setImmediate()
  }
  await swapper.terminate()
  t.ok(mostBytes < 1 << 20)
  assertUntouched()
})

t.test("replacing a directory with a symlink does not redirect a stand-in's writes", { skip }, async t => {
  const { volume, outside, assertUntouched } = folders(t)
  const at = (openSharedTree(volume, Date.now).root.entries.get('a') as HostDirectory).placeFor(
    'written',
    false
  ).hostPath
  fs.renameSync(`${volume}/a`, `${volume}/moved`)
  fs.symlinkSync(outside, `${volume}/a`)
  fs.writeFileSync(at, '')
  t.ok(fs.existsSync(`${volume}/moved/written`))
  assertUntouched()
})

t.test('projected files are replaced atomically through the ..data symlink', { skip }, async t => {
  const at = `${folders(t).volume}/projected`
  writeAtomically(at, { files: { old: '1', 'in/side': '2', constructor: '3' }, modes: { old: 0o400 } })
  t.equal(fs.statSync(`${at}/old`).mode & 0o777, 0o400)
  fs.mkdirSync(`${at}/mount-point`)
  writeAtomically(at, { files: { 'in/side': '4' } })
  t.strictSame(fs.readdirSync(at), [fs.readlinkSync(`${at}/..data`), '..data', 'in', 'mount-point'])
  t.strictSame([fs.readlinkSync(`${at}/in`), fs.readFileSync(`${at}/in/side`, 'utf8')], ['..data/in', '4'])
})

t.test('an unmapped fsGroup is ignored in a single-ID user namespace, and rejected otherwise', async t => {
  const volume = { name: 'a', files: {}, kept: true, group: 70_000 }
  t.throws(
    () => withMappedOwners(volume, { kind: 'subordinate', uids: 65_537, gids: 65_537 }),
    /fsGroup 70000 is outside .*subgid/
  )
  t.equal(withMappedOwners(volume, { kind: 'single', uids: 1, gids: 1 }).group, undefined)
})

t.test(
  "a pod's volumes are mounted safely in the kernel and removed afterwards",
  { skip: containerSkipReason() ?? false },
  async t => {
    const fixture = fileURLToPath(new URL('fixture-volumes.js', import.meta.url))
    const { seen: output, ...rest } = JSON.parse(
      await runInUserNamespace([process.execPath, fixture, folders(t).volume])
    )
    t.match(output, /^node tmpfs\ntmpfs [12]\n$/)
    t.strictSame(rest, {
      raced:
        'failed to prepare subPath for volumeMount "0" of container "main": it could not be mounted, or was replaced meanwhile',
      rerouted: rest.raced,
      mountsLeft: [],
      kept: 'kept\n',
      isReclaimed: true
    })
  }
)
