// Commits the built package to the branch `built`, so that npm can install it from git without building it.
//
// If a package has scripts, npm first installs its build dependencies, which are hundreds of packages. So the commit
// has no scripts and no devDependencies. It has no history, and the work tree and the index stay unchanged.

import { execFileSync } from 'node:child_process'
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** `npm run` names its own script here. On Windows, only a shell can run the `npm` command. */
const npm = process.env.npm_execpath
if (npm === undefined) throw new Error('run this script with `npm run branch`')

const branch = 'refs/heads/built'
const checkout = fileURLToPath(new URL('../../', import.meta.url))
using scratch = mkdtempDisposableSync(join(tmpdir(), 'kabuki-branch-'))
const folder = scratch.path
const files = join(folder, 'package')
const run = (command: string, args: readonly string[], env: Readonly<Record<string, string>> = {}): string =>
  execFileSync(command, args, {
    cwd: checkout,
    encoding: 'utf8',
    env: { ...process.env, ...env },
    maxBuffer: 1 << 26
  }).trim()

// npm prints a list before version 12, and a map since.
const [{ filename }] = Object.values(
  JSON.parse(run(process.execPath, [npm, 'pack', '--ignore-scripts', '--json', '--pack-destination', folder]))
) as [{ filename: string }]
run('tar', ['-xzf', join(folder, filename), '-C', folder])
const {
  scripts: _,
  devDependencies: __,
  overrides: ___,
  allowScripts: ____,
  ...manifest
} = JSON.parse(readFileSync(join(files, 'package.json'), 'utf8'))
writeFileSync(join(files, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`)
const git = (...args: string[]): string =>
  run('git', args, {
    GIT_DIR: run('git', ['rev-parse', '--absolute-git-dir']),
    GIT_WORK_TREE: files,
    GIT_INDEX_FILE: join(folder, 'index')
  })
git('add', '--all', '--force', files)
const commit = git('commit-tree', git('write-tree'), '-m', `Built of ${run('git', ['rev-parse', '--short', 'HEAD'])}`)
run('git', ['update-ref', branch, commit])
console.log(`${branch} is ${commit.slice(0, 7)}: \`git push --force origin built\``)
