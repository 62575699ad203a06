// Runs each example the way a reader would. An example is skipped, with a reason, if the toolchain for its language is
// missing. Only `npm run test:long` installs packages for other languages and runs the operator's fault tests.

import { spawnSync } from 'node:child_process'
import { cpSync } from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import t, { type Test } from 'tap'
import { isLong, skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { command } from './cli-cluster-harness.js'

const distDir = fileURLToPath(new URL('../../', import.meta.url))
const examples = path.join(distDir, '../examples')
const { NODE_OPTIONS: _, NODE_TEST_CONTEXT: __, NODE_V8_COVERAGE: ___, ...env } = process.env

function assertSucceeds(t: Test, program: string, args: readonly string[], cwd: string): void {
  const { status, stdout, stderr } = spawnSync(program, args, { cwd, env, encoding: 'utf8' })
  t.equal(status, 0, `${program} ${args.join(' ')}`, { output: `${stdout}${stderr}`.slice(-4_000) })
}

/** Runs the program under `kabuki up`, which passes it a cluster through KUBECONFIG. */
const runWithCluster = (t: Test, cwd: string, ...program: readonly string[]): void =>
  assertSucceeds(t, process.execPath, [command, 'up', '--nodes', '1', '--stores', '1', '--', ...program], cwd)

const skipUnlessAvailable = (...program: readonly [string, ...string[]]): string | false => {
  if (!isLong) return skipUnlessLong
  return spawnSync(program[0], program.slice(1)).status === 0 ? false : `there is no ${program[0]}`
}

t.test('the Node example that tests manifests passes', { skip: skipUnlessLong }, async t =>
  assertSucceeds(t, process.execPath, ['--test', path.join(examples, 'node/shop.test.mjs')], examples)
)

t.test('the TypeScript operator example passes', { skip: skipUnlessLong }, async t => {
  cpSync(path.join(examples, 'operator/previews.yaml'), path.join(distDir, 'examples/operator/previews.yaml'))
  assertSucceeds(t, process.execPath, ['--test', path.join(distDir, 'examples/operator/operator.test.js')], distDir)
})

t.test('kabuki up passes KUBECONFIG to a program and exits with its exit code', async t => {
  const program = ['-e', 'process.exit(JSON.parse(fs.readFileSync(process.env.KUBECONFIG)).users.length === 1 ? 7 : 1)']
  const { status, stderr } = spawnSync(
    process.execPath,
    [command, 'up', '--nodes', '0', '--stores', '1', '--', process.execPath, ...program],
    {
      env,
      encoding: 'utf8'
    }
  )
  t.equal(status, 7, stderr)
})

t.test(
  'the Python example passes, connecting through the kubeconfig',
  { skip: skipUnlessAvailable('python3', '-m', 'venv', '--help') },
  async t => {
    const folder = testdir(t)
    assertSucceeds(t, 'python3', ['-m', 'venv', 'venv'], folder)
    assertSucceeds(t, 'venv/bin/pip', ['install', '--quiet', 'kubernetes', 'pytest'], folder)
    runWithCluster(t, folder, 'venv/bin/pytest', '-p', 'no:cacheprovider', path.join(examples, 'python'))
  }
)

t.test(
  'the Java example passes, connecting through the kubeconfig',
  { skip: skipUnlessAvailable('mvn', '--version') },
  async t => {
    const folder = testdir(t)
    cpSync(path.join(examples, 'java'), path.join(folder, 'java'), { recursive: true })
    cpSync(path.join(examples, 'shop.yaml'), path.join(folder, 'shop.yaml'))
    runWithCluster(t, path.join(folder, 'java'), 'mvn', '-q', '-B', 'test')
  }
)
