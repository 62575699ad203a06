import { spawnSync } from 'node:child_process'
import { readFileSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { checkout, pathPattern } from '../../../build/paths.js'
import { testdir } from '../../support/testdir.js'

const smallBuild = `import { mkdirSync, readdirSync, rmSync } from 'node:fs'
  rmSync('dist/bundle', { recursive: true, force: true })
  for (const name of ['bundle', 'resources', 'types']) mkdirSync('dist/' + name, { recursive: true })
  if (readdirSync('lib').includes('broken.ts')) throw new Error('broken')
  process.stdout.write('built')`

t.test('the package is built again exactly when its sources changed or its last build is incomplete', async t => {
  const folder = testdir(t, {
    'package.json': '{"type":"module"}',
    actors: {},
    bin: {},
    examples: { chaos: {}, incidents: {} },
    lib: { 'a.ts': '1' },
    build: { 'build.ts': smallBuild, 'ensure-built.mjs': readFileSync(join(checkout, 'build/ensure-built.mjs')) }
  })
  const ensureBuilt = (): string => {
    const { status, stdout } = spawnSync(process.execPath, [join(folder, 'build/ensure-built.mjs')], {
      encoding: 'utf8'
    })
    return status === 0 ? stdout : 'failed'
  }
  const [source, broken] = [join(folder, 'lib/a.ts'), join(folder, 'lib/broken.ts')]
  t.strictSame([ensureBuilt(), ensureBuilt()], ['built', ''])
  const { atime, mtime } = statSync(source)
  writeFileSync(source, '2')
  utimesSync(source, atime, mtime)
  t.equal(ensureBuilt(), 'built', 'a change is noticed even if the size and time are the same')
  renameSync(source, broken)
  t.equal(ensureBuilt(), 'failed')
  renameSync(broken, source)
  t.equal(ensureBuilt(), 'built', 'the output of a failed build is not used')
  rmSync(join(folder, 'dist/types'), { recursive: true })
  t.equal(ensureBuilt(), 'built')
})

t.test('a path pattern matches both kinds of separator', async t => {
  const paths = ['/src/bin/up.ts', 'C:\\src\\bin\\up.ts', '/src/cabin/up.ts']
  t.strictSame(
    paths.map(path => pathPattern('/bin/up[.]ts').test(path)),
    [true, true, false]
  )
})
