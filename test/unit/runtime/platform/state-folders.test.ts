// Tests which files git ignores in the folders that kabuki writes to, and the mode of its output files.

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t from 'tap'
import { ignoreStateFolder, makeStateFolder, writePrivateOutput } from '../../../../lib/runtime/platform/index.js'
import { assertMode } from '../../../support/host.js'
import { skipUnlessLinux } from '../../../support/prerequisites.js'
import { testdir } from '../../../support/testdir.js'

/** Adds the files, and returns all that `git add .` would stage. */
function stagedWith(project: string, ...files: string[]): string[] {
  for (const file of files) {
    mkdirSync(dirname(join(project, file)), { recursive: true })
    writeFileSync(join(project, file), '')
  }
  const git = (...args: string[]) => execFileSync('git', args, { cwd: project, encoding: 'utf8' })
  git('init', '--quiet')
  return git('ls-files', '--others', '--exclude-standard').split('\n').filter(Boolean)
}

t.test('a new folder ignores itself, but not the parents that were created for it', async t => {
  const project = testdir(t)
  makeStateFolder(join(project, 'build/traces'))
  t.strictSame(stagedWith(project, 'build/traces/run.trace', 'build/Makefile'), ['build/Makefile'])
})

t.test('the default folder is ignored as a whole, with the files of an earlier release', async t => {
  const project = testdir(t, { '.kabuki': { kubeconfig: '' } })
  makeStateFolder(join(project, '.kabuki/chaos/run'))
  t.strictSame(stagedWith(project), [])
})

t.test("an existing folder that has only kabuki's entries ignores itself", async t => {
  const project = testdir(t, { data: { pki: { 'ca.key': '' }, chaos: { 'report.txt': '' } } })
  ignoreStateFolder(join(project, 'data'), ['pki'], ['chaos'])
  t.strictSame(stagedWith(project), [])
})

t.test("among the user's files, only kabuki's entries are ignored, and the user's rules stay", async t => {
  const project = testdir(t, { '.gitignore': 'bin', 'main.go': '', controllers: { 'web.go': '' } })
  for (const _ of [1, 2]) ignoreStateFolder(project, ['pki', 'kubeconfig'], ['controllers'])
  t.strictSame(stagedWith(project, 'bin/app', 'pki/ca.key', 'kubeconfig', 'hack/kubeconfig'), [
    '.gitignore',
    'controllers/web.go',
    'hack/kubeconfig',
    'main.go'
  ])
  t.equal(readFileSync(join(project, '.gitignore'), 'utf8').match(/pki/g).length, 1)
})

t.test('the working directory is never ignored as a whole, even if it is empty', async t => {
  const project = testdir(t)
  const before = process.cwd()
  process.chdir(project)
  try {
    ignoreStateFolder('.', ['pki'])
  } finally {
    process.chdir(before)
  }
  t.strictSame(stagedWith(project, 'pki/ca.key', 'main.go'), ['.gitignore', 'main.go'])
})

t.test('an output file becomes private even if it existed, and is not replaced', async t => {
  const file = join(testdir(t, { 'report.xml': 'an older report' }), 'report.xml')
  const { ino } = statSync(file)
  writePrivateOutput(file, 'new')
  t.strictSame([readFileSync(file, 'utf8'), statSync(file).ino], ['new', ino])
  assertMode(t, file, 0o600)
})

t.test('a deleted working directory does not make kabuki hang', { skip: skipUnlessLinux }, async t => {
  const module = new URL('../../../../lib/runtime/platform/state-folders.js', import.meta.url)
  const script = `const { makeStateFolder } = await import('${module}'); fs.rmdirSync(process.cwd()); makeStateFolder('a/b')`
  const options = { cwd: testdir(t), encoding: 'utf8', timeout: 60_000, killSignal: 'SIGKILL' } as const
  const { status } = spawnSync(process.execPath, ['--input-type=module', '-e', script], options)
  t.equal(status, 0)
})
