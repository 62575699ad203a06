// Tests the verdicts of the test runner and of the `tap` command on small files.

import { spawnSync } from 'node:child_process'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { skipUnlessLinux } from '../prerequisites.js'
import { testdir } from '../testdir.js'
import { testRoot } from './test-files.js'

const runner = fileURLToPath(new URL('main.js', import.meta.url))
const env = { ...process.env, CI: '', INIT_CWD: process.cwd() }
const run = (args: string[], variables = {}) =>
  spawnSync(process.execPath, [runner, ...args], { encoding: 'utf8', env: { ...env, ...variables } })
const withTap = (code: string): string => `import t from '${import.meta.resolve('tap')}'\n${code}`

t.test('a file passes only if it ends normally, and no assertion fails or is skipped without a reason', async t => {
  const rows = [
    ['passes', "t.pass('a')", 0, /^ok +\d+\.\d s .*passes\.mjs\n\nAssertions: 1 passed, 0 failed/],
    [
      'fails',
      "t.test('a', async t => t.equal(1, 2, 'b'))",
      1,
      /^FAIL .*What failed:\n\n.*fails\.mjs > a > b\n.*-2\n.* 1 failed/s
    ],
    ['exits', "t.pass('a'); process.kill(process.pid, 'SIGKILL')", 1, /exits\.mjs > its process ended early/],
    ['skips', "t.test('a', { skip: true }, async () => {})", 1, /skipped without a reason/],
    ['long', "t.test('a', { skip: 'only in test:long' }, async () => {})", 1, /must end in \.long\.test\.ts/],
    [
      'lacks',
      "t.test('a', { skip: 'there is no wine' }, async () => {})",
      0,
      /missing prerequisites:\n- there is no wine\n/
    ]
  ]
  const folder = testdir(t, Object.fromEntries(rows.map(([name, code]) => [`${name}.mjs`, withTap(code)])))
  for (const [name, , expectedStatus, expectedOutput] of rows) {
    const { status, stdout } = run([join(folder, `${name}.mjs`)])
    t.equal(status, expectedStatus, name)
    t.match(stdout, expectedOutput, name)
  }
  t.equal(
    run([join(folder, 'lacks.mjs')], { CI: 'true', KABUKI_MAY_SKIP: 'root' }).status,
    1,
    'CI requires the prerequisite'
  )
  t.equal(run([join(folder, 'lacks.mjs')], { CI: 'true', KABUKI_MAY_SKIP: 'wine' }).status, 0, 'CI can allow the skip')
})

/** Runs the files of a folder in one process. */
function runSuite(folder: string, names: string[], variables = {}) {
  const files = names.map(name => relative(fileURLToPath(testRoot), join(folder, name)).replaceAll('\\', '/'))
  const script = `import { Report } from '${import.meta.resolve('./report.js')}'
    import { runSuites } from '${import.meta.resolve('./run-suites.js')}'
    const report = new Report()
    await runSuites([{ files: ${JSON.stringify(files)} }], report)
    process.exitCode = report.finish() ? 0 : 1`
  return spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    encoding: 'utf8',
    env: { ...env, ...variables }
  })
}

t.test('each file of a suite gets its own verdict, and cleans up before the next one starts', async t => {
  const afterFile = `import { afterFile } from '${import.meta.resolve('../after-file.js')}'\n`
  const files = {
    'a.mjs': withTap(`${afterFile}globalThis.left = 1; afterFile(() => delete globalThis.left)
      t.test('uses', async t => t.equal(globalThis.left, 1))`),
    'b.mjs': withTap("t.test('fails', async t => t.fail('here'))"),
    'c.mjs': withTap("throw new Error('broken')"),
    'd.mjs': withTap(`${afterFile}afterFile(() => { throw new Error('stuck') })`),
    'e.mjs': withTap('t.equal(globalThis.left, undefined)')
  }
  const { status, stdout } = runSuite(testdir(t, files), Object.keys(files))
  t.equal(status, 1)
  const verdicts = stdout.matchAll(/^(ok|FAIL) .*\/(\w)\.mjs$/gm).map(([, verdict, name]) => `${name} ${verdict}`)
  t.strictSame([...verdicts], ['a ok', 'b FAIL', 'c FAIL', 'd FAIL', 'e ok'])
  t.match(stdout, /b\.mjs > fails > here\n.*c\.mjs > broken.*d\.mjs > .*stuck/s)
})

t.test("a file's CPU time includes its child processes", { skip: skipUnlessLinux }, async t => {
  const spin = 'while (process.cpuUsage().user < 1e6);'
  const files = {
    'spins.mjs': withTap(`import { spawnSync } from 'node:child_process'
      t.equal(spawnSync(process.execPath, ['-e', '${spin}']).status, 0)`),
    'last.mjs': withTap("t.pass('a')")
  }
  const { stdout } = runSuite(testdir(t, files), Object.keys(files))
  t.match(stdout, /^ok .* [1-9]\d*\.\d s CPU .*spins\.mjs$/m)
})

t.test('the time limit applies to each file of a suite, and not to their sum', async t => {
  // Together, the files outlast tap's timeout and the further 30 s after which the runner kills the process.
  const names = Array.from({ length: 24 }, (_, index) => `${index}.mjs`)
  const waits = withTap("t.test('a', () => new Promise(resolve => setTimeout(resolve, 2000)))")
  const folder = testdir(t, Object.fromEntries(names.map(name => [name, waits])))
  const { status, stdout } = runSuite(folder, names, { TAP_TIMEOUT: '15' })
  t.equal(status, 0, 'the suite passes', { stdout })
})

t.test('a command that would run no test fails, and says what to do', async t => {
  const rows = [
    [['kubernetes/topology', 'store/none'], /No test file matches "store\/none"/],
    [['e2e/package-install'], /npm run test:long -- e2e\/package-install/],
    [['--root', 'kubernetes/topology'], /None of these files/],
    [['--shard', '5/4'], /--shard takes/],
    [['--watch'], /Unknown option '--watch'.*npm test -- PATH/s]
  ]
  for (const [args, expected] of rows) {
    const { status, stderr } = run(args, { KABUKI_LONG: '' })
    t.equal(status, 2, args.join(' '))
    t.match(stderr, expected)
  }
})

t.test('the tap command runs a source file with its own options, and fails if a file fails', async t => {
  const folder = testdir(t, { 'fails.mjs': withTap("t.fail('a')") })
  const tap = (...args: string[]) =>
    spawnSync(process.execPath, ['node_modules/tap/dist/esm/run.mjs', ...args], { encoding: 'utf8', env })
  const { status, stdout } = tap('--grep=/one suffix/', 'test/support/runner/select.test.ts')
  t.equal(status, 0)
  t.match(stdout, /^ +ok \d+ - the name of a file has at most one suffix # time/m)
  t.match(stdout, /^ +ok \d+ - each file runs in exactly one process # SKIP filter/m)
  t.match(tap(join(folder, 'fails.mjs')), { status: 1, stdout: /not ok 1 - a/ })
})
