import { existsSync, readdirSync, readFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { ProgramFiles } from '../../../../lib/containers/host-program/node/program-directory.js'
import type { ContainerConfig, Mount } from '../../../../lib/kubernetes/kubelet/index.js'
import { testdir } from '../../../support/testdir.js'

const settings = { name: 'settings', kept: false, files: { a: 'one', 'deep/b': 'two' } }
const volumes = [settings, { name: 'data', kept: true, files: {} }]

function mounted(folder: string, mounts: readonly Mount[]): { files: ProgramFiles; root: string } {
  const config = { mounts, volumes, terminationMessagePath: '/dev/termination-log' } as unknown as ContainerConfig
  const files = new ProgramFiles(path.join(folder, 'scratch'), config)
  files.mount({ data: path.join(folder, 'data') })
  return { files, root: files.variables.KABUKI_ROOT as string }
}

t.test('mounts can be nested, and a volume update does not affect inner mounts or subPaths', async t => {
  const { files, root } = mounted(testdir(t, { data: { c: 'three' } }), [
    { path: '/etc/app/data', volume: 'data' },
    { path: '/etc/app', volume: 'settings' },
    { path: '/one', volume: 'settings', subPath: 'a' }
  ])
  const read = (...names: string[]): string[] => names.map(name => readFileSync(path.join(root, name), 'utf8'))
  t.strictSame(read('etc/app/a', 'etc/app/deep/b', 'etc/app/data/c', 'one'), ['one', 'two', 'three', 'one'])
  files.refresh([{ ...settings, files: { a: 'new' } }])
  t.strictSame(read('etc/app/a', 'etc/app/data/c', 'one'), ['new', 'three', 'one'])
  t.notOk(existsSync(path.join(root, 'etc/app/deep')))
})

t.test("no mount path can escape the program's root", async t => {
  const folder = testdir(t, { data: {} })
  const { files, root } = mounted(folder, [{ path: '/../home', volume: 'settings' }])
  t.ok(existsSync(path.join(root, 'home/a')))
  t.strictSame(readdirSync(files.variables.HOME as string), [])
  t.throws(() => mounted(folder, [{ path: '/..', volume: 'settings' }]), /cannot have a mount at/)
  const nested = [
    { path: '/data', volume: 'data' },
    { path: '/data/x', volume: 'settings' }
  ]
  t.throws(() => mounted(folder, nested), /cannot have a mount at \/data\/x/)
  t.strictSame(readdirSync(path.join(folder, 'data')), [])
})
