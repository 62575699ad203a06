// Tests the verdicts of the test runner and of the `tap` command on small files.

import { spawnSync } from 'node:child_process'
import { dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { skipUnlessUnixShell } from '../prerequisites.js'
import { testdir } from '../testdir.js'
import { testRoot } from './test-files.js'

t.setTimeout(600_000)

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
    ['exits', "t.pass('a'); process.kill(process.pid, 'SIGKILL')", 1, /exits\.mjs ended early/],
    ['skips', "t.test('a', { skip: true }, async () => {})", 1, /skipped without a reason/],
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

t.test('the files of a suite are reported one by one', async t => {
  const { status, stdout } = run(['test/unit/kubernetes/topology'])
  t.equal(status, 0)
  t.match(stdout, /^(ok +\d+\.\d s {2}test\/unit\/kubernetes\/topology\/.*\.test\.ts\n){2,}\nAssertions: [1-9]/)
})

t.test("a file's timeout does not apply to the later files of its suite", async t => {
  const folder = testdir(t, {
    'limited.mjs': withTap("t.setTimeout(2000); t.test('a', async t => t.pass('b'))"),
    'later.mjs': withTap("t.test('a', () => new Promise(resolve => setTimeout(resolve, 2500)))")
  })
  const files = ['limited.mjs', 'later.mjs'].map(name =>
    relative(fileURLToPath(testRoot), join(folder, name)).replaceAll('\\', '/')
  )
  const { status, stdout } = spawnSync(process.execPath, [join(dirname(runner), 'suite.js')], {
    encoding: 'utf8',
    env: { ...env, TEST_FILES: JSON.stringify(files) }
  })
  t.equal(status, 0, 'the suite passes', { stdout })
})

t.test('the time limit applies to each file of a suite, and not to their sum', async t => {
  // Together, the files outlast tap's timeout and the further 30 s after which the runner kills the process.
  const names = Array.from({ length: 24 }, (_, index) => `${index}.mjs`)
  const waits = withTap("t.test('a', () => new Promise(resolve => setTimeout(resolve, 2000)))")
  const folder = testdir(t, Object.fromEntries(names.map(name => [name, waits])))
  const files = names.map(name => relative(fileURLToPath(testRoot), join(folder, name)).replaceAll('\\', '/'))
  const script = `import { Report } from '${import.meta.resolve('./report.js')}'
    import { runSuites } from '${import.meta.resolve('./run-suites.js')}'
    const report = new Report()
    await runSuites([{ files: ${JSON.stringify(files)} }], report)
    process.exitCode = report.finish() ? 0 : 1`
  const { status, stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    encoding: 'utf8',
    env: { ...env, TAP_TIMEOUT: '15' }
  })
  t.equal(status, 0, 'the suite passes', { stdout })
})

t.test('a command that would run no test fails, and says what to do', async t => {
  const rows = [
    [['kubernetes/topology', 'store/none'], /No test file matches "store\/none"/],
    [['e2e/package-install'], /npm run test:long -- e2e\/package-install/],
    [['--root', 'kubernetes/topology'], /None of these files/],
    [['--watch'], /Unknown option '--watch'.*npm test -- PATH/s]
  ]
  for (const [args, expected] of rows) {
    const { status, stderr } = run(args, { KABUKI_LONG: '' })
    t.equal(status, 2, args.join(' '))
    t.match(stderr, expected)
  }
})

t.test('the tap command runs a file, and fails if the file fails', { skip: skipUnlessUnixShell }, async t => {
  const folder = testdir(t, { 'passes.mjs': withTap("t.pass('a')"), 'fails.mjs': withTap("t.fail('a')") })
  // Other tests are running from the build, so this npm builds nothing.
  const variables = { npm_config_script_shell: 'true' }
  const tap = (file: string) =>
    spawnSync(process.execPath, ['node_modules/tap/dist/esm/run.mjs', join(folder, file)], {
      env: { ...env, ...variables }
    })
  t.equal(tap('passes.mjs').status, 0)
  t.equal(tap('fails.mjs').status, 1)
})
