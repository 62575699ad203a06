// Runs the documented install commands with the oldest and the newest npm. Only the install from the source builds
// kabuki, from the last commit. The tarball and the built branch reuse the checkout's build.

import { exec } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { promisify } from 'node:util'
import t from 'tap'
import { checkout } from '../../build/paths.js'
import { skipUnlessLong } from '../support/long.js'
import { packInto } from '../support/packed-tarball.js'

const read = (page: string): string => readFileSync(join(checkout, page), 'utf8')
const commands = new Set(
  (read('README.md') + read('docs/getting-started/quick-start.md')).match(/npm install [^`\n]*(git\+|\.tgz)[^`\n]*/g)
)
const branchScript = 'dist/build/branch.js'
const { version } = JSON.parse(read('package.json'))

t.test('the documented commands install kabuki with npm 11 and 12', { skip: skipUnlessLong }, async t => {
  const folder = mkdtempSync(join(tmpdir(), 'kabuki-install-'))
  t.teardown(() => rmSync(folder, { recursive: true, force: true }))
  const PATH = [join(folder, 'npm/node_modules/.bin'), process.env.PATH].join(delimiter)
  const env = { ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('npm_'))), PATH }
  const shell = async (cwd: string, script: string) =>
    (await promisify(exec)(script, { cwd: join(folder, cwd), env })).stdout
  await shell('.', `git clone -q '${checkout}' clone && npm install --prefix npm npm@12`)
  packInto(folder)
  cpSync(join(checkout, branchScript), join(folder, 'clone', branchScript))
  await shell(
    'clone',
    'git config user.name test && git config user.email test@example.com && tar -xzf ../kabuki.tgz --strip-components=1'
  )
  await shell('clone', `npm exec -c 'node ${branchScript}'`)
  t.equal(commands.size, 3)
  for (const npm of [12, 11]) {
    await shell('.', `npm install --prefix npm npm@${npm}`)
    t.match(await shell('.', 'npm --version'), new RegExp(`^${npm}\\.`))
    for (const [at, command] of [...commands].entries()) {
      // An install from the source builds kabuki, which takes minutes. Only the strictest npm does that.
      if (npm !== 12 && command.includes('git+') && !command.includes('#built')) continue
      const app = `app-${npm}-${at}`
      mkdirSync(join(folder, app))
      writeFileSync(join(folder, app, 'package.json'), '{}')
      await shell(app, `cp ../kabuki.tgz kabuki-${version}.tgz`)
      const output = await shell(app, `${command.replace('/path/to', folder)} 2>&1`)
      t.notMatch(output, /warn.*script/i, `npm ${npm} does not warn about a script: ${command}`)
      t.equal(await shell(app, 'npx --no-install kabuki --version'), `${version}\n`, `npm ${npm}: ${command}`)
      t.match(await shell(app, 'npx --no-install kabuki --help'), '  npx --no-install kabuki demo', 'hints use npx')
    }
  }
})
