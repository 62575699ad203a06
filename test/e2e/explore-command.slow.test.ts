// Tests `kabuki explore` on the example operator: reports, the steps module from the docs, accepted findings, bad input
// and Ctrl-C.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { TraceReader } from '../../lib/runtime/trace/index.js'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { command } from './cli-cluster-harness.js'

const skip = skipUnlessLong

const { NODE_OPTIONS: _, npm_lifecycle_script: __, ...env } = process.env
const killPlan = 'kill:2-change:patch:configmaps:shop:1'
/**
 * In a run without faults, each step waits for the `--patience` time. 500 ms is enough, because the example retries
 * after 0.2 s and a busy process does not count as idle.
 */
const quickFlags = ['--crds', 'crd.yaml', '--patience', '500ms', '--jobs', '2']
const operator = ['--', 'node', 'operator.mjs']

function createProject(t: Test, files: Record<string, string> = {}): string {
  const folder = testdir(t, { node_modules: {}, ...files })
  symlinkSync(process.cwd(), join(folder, 'node_modules/kabuki'), 'junction')
  cpSync('examples/explore', folder, { recursive: true })
  return folder
}

function start(cwd: string, args: readonly string[]) {
  const child = spawn(process.execPath, [command, 'explore', ...args], {
    cwd,
    env: { ...env, XDG_CACHE_HOME: join(cwd, 'cache') }
  })
  const output = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', text => {
      output[name] += text
    })
  return { child, output, ended: once(child, 'close').then(([code]) => ({ code, ...output })) }
}

const explore = (cwd: string, ...args: string[]) => start(cwd, args).ended

t.test('the bundled command substitutes {port}, and prints the last output of an operator that exits', async t => {
  const args = [
    'steps',
    ...quickFlags,
    '--',
    'node',
    '-e',
    'console.log("listening on", process.argv[1]); process.exitCode = 3',
    '{port}'
  ]
  const { code, stderr } = await explore(createProject(t), ...args)
  t.equal(code, 2)
  t.match(stderr, /exited with code 3 at startup.*\| listening on \d{5}/s)
})

t.test('an invalid command line exits with code 2, because code 1 means findings', async t => {
  const folder = testdir(t, { 'old.xml': '<testsuites tests="9"/>' })
  t.equal((await explore(folder, 'steps', '--for', 'ever', '--', 'true')).code, 2)
  const { code, stdout, stderr } = await explore(folder, '--junit', 'old.xml', '-o', 'json', '--', 'true')
  t.strictSame([code, JSON.parse(stdout).result], [2, 'error'])
  t.match(stderr, /^kabuki: put the steps before --/)
  t.match(readFileSync(join(folder, 'old.xml'), 'utf8'), 'tests="1" failures="0" errors="1"')
})

t.test('`explore` gives no verdict if it times out during the baseline runs', async t => {
  const { code, stdout } = await explore(createProject(t), 'steps', ...quickFlags, '--for', '1s', ...operator)
  t.equal(code, 2)
  t.match(stdout, /^no verdict: stopped before learning/m)
})

t.test('a finding comes with a log, a trace and a working replay command, and can be accepted', { skip }, async t => {
  const folder = createProject(t)
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8')
  const first = await explore(
    folder,
    'steps',
    ...quickFlags,
    '--plan=kill:2-*',
    '-ojson',
    '--junit',
    'report.xml',
    ...operator
  )
  const { findings } = JSON.parse(first.stdout)
  t.strictSame([first.code, findings.map(({ plan }) => plan.id)], [1, [killPlan]])
  const [{ id, log, trace, replay }] = findings
  t.match(read('report.xml'), `name="${id}"><failure`)
  t.match(read(log), /Step 2-change begins\n.*\nreconciled default\/shop\n/s)
  t.ok(new TraceReader().parseChunk(read(trace)).some(({ key }) => key === 'configmaps/default/shop'))
  t.equal(replay, ['kabuki explore steps', ...quickFlags, '--plan', killPlan, ...operator].join(' '))
  writeFileSync(join(folder, 'accepted.txt'), `${id} # We know.\r\n`)
  const again = await explore(folder, '--accept', 'accepted.txt', ...replay.split(' ').slice(2))
  t.equal(again.code, 0)
  t.match(again.stdout, 'passed: no findings, 1 accepted')
})

t.test(
  '`explore` runs the example steps.mjs from the docs, and reports a failing invariant that is added to it',
  { skip },
  async t => {
    const [, module] = /```js\n(const site .*?)```/s.exec(readFileSync('docs/reference/explore.md', 'utf8'))
    const failingInvariant =
      "export const eventually = { 'no site says Good day': now => now.find(site)?.spec.greeting === 'Good day' && 'one does' }"
    const folder = createProject(t, { 'steps.mjs': module, 'strict.mjs': `${module}steps.pop()\n${failingInvariant}` })
    const listed = await explore(folder, 'steps.mjs', ...quickFlags, '--list', ...operator)
    t.equal(listed.code, 0)
    t.match(
      listed.stdout,
      /\nSteps: start, 1-create, greet, lose-config, delete, again\n.*\n {2}kill:lose-config:patch:configmaps:shop:1\n/s
    )
    const strict = await explore(folder, 'strict.mjs', ...quickFlags, '--plan', 'none', ...operator)
    t.equal(strict.code, 1)
    t.match(strict.stdout, 'no site says Good day')
  }
)

t.test('a setup that fails without any fault is reported with a suggested fix', { skip }, async t => {
  const site = 'apiVersion: example.com/v1\nkind: Site\nmetadata: { name: shop }\n'
  const watchLoopSource = `import { Client } from 'kabuki'
    const client = new Client(process.env.KUBECONFIG)
    for await (const { type } of client.watch('example.com/v1', 'Site', { namespace: 'default' })) if (type === 'ADDED')`
  const folder = createProject(t, {
    'idle.mjs': `${watchLoopSource} console.log('seen')`,
    'typo.yaml': `${site}spec: { greting: Hello }`,
    'other.yaml': 'apiVersion: v1\nkind: Secret\nmetadata: { name: a, namespace: unmade }',
    'typo.mjs': 'export const step = []'
  })
  const cases: [string[], RegExp][] = [
    [['steps', '--jobs', '2', ...operator], /no kind Site in example\.com\/v1.*--crds/s],
    [['typo.yaml', ...quickFlags, ...operator], /step typo failed.*greting/s],
    [['other.yaml', ...quickFlags, ...operator], /changes nothing in any step.*sites\.example\.com/s],
    [
      ['steps', ...quickFlags, '--', 'node', 'idle.mjs'],
      /in case it polls.*changes nothing in any step.*sites\.example\.com in default/s
    ],
    [['typo.mjs', ...operator], /exports step; /]
  ]
  for (const [args, expectedError] of cases) {
    const { code, stdout, stderr } = await explore(folder, ...args)
    t.strictSame([code, stdout], [2, ''])
    t.match(stderr.replace(/(?<=\S)\n *(?=\S)/g, ' '), expectedError)
    t.equal(
      stderr.includes('changed nothing so far'),
      args.includes('idle.mjs'),
      'explore only waits longer for an operator that watches the objects of the steps'
    )
  }
})

t.test(
  '`explore --upgrade-from` passes if the new operator takes over, and gives no verdict if the old one does not work',
  { skip },
  async t => {
    const folder = createProject(t)
    const upgradeFrom = (old: string) =>
      explore(folder, 'steps', ...quickFlags, '--plan', 'upgrade:1-*', '--upgrade-from', old, ...operator)
    const passed = await upgradeFrom(`sh -c 'exec node operator.mjs'`)
    t.strictSame([passed.code, /1 plan: 1 passed/.test(passed.stdout)], [0, true], passed.stdout)
    const broken = await upgradeFrom(`sh -c 'echo "no such flag"; exit 1'`)
    t.equal(broken.code, 2)
    t.match(
      broken.stdout.replace(/\s+/g, ' '),
      'the old version exits in step start; its last output was: no such flag'
    )
    t.match(await upgradeFrom('./gone'), { code: 2, stderr: /program \.\/gone not found/ })
  }
)

t.test('a replay reuses the cached baseline runs until the code of the operator changes', { skip }, async t => {
  const folder = createProject(t, { 'main.mjs': "await import('./operator.mjs')" })
  const replay = (...extraArgs: string[]) =>
    explore(folder, 'steps', ...quickFlags, '--plan', killPlan, ...extraArgs, '--', 'node', 'main.mjs')
  const outcomeOf = ({ code, stderr }) => [code, /earlier run/.test(stderr), /learning again/.test(stderr)]
  t.strictSame(outcomeOf(await replay()), [1, false, false])
  const cacheDir = join(folder, 'cache/kabuki/explore')
  t.strictSame(
    readdirSync(cacheDir)
      .filter(name => name !== '.gitignore')
      .map(name => statSync(join(cacheDir, name)).mode & 0o777),
    [0o600]
  )
  t.strictSame(outcomeOf(await replay()), [1, true, false])
  // The fixed operator also labels its children, so with the old reference every run would differ.
  const source = readFileSync(join(folder, 'operator.mjs'), 'utf8').replace("process.argv.includes('--mended')", 'true')
  writeFileSync(
    join(folder, 'operator.mjs'),
    source.replace('ownerReferences', "labels: { fixed: 'yes' }, ownerReferences")
  )
  t.strictSame(outcomeOf(await replay()), [0, true, true])
  t.strictSame(outcomeOf(await replay('--no-cache')), [0, false, false])
})

t.test('Ctrl-C reports the findings so far, and leaves no operator process running', { skip }, async t => {
  const folder = createProject(t)
  const pidLoggingOperator = ['--', 'sh', '-c', `echo $$ >> pids; exec node operator.mjs`]
  const { child, output, ended } = start(folder, ['steps', ...quickFlags, ...pidLoggingOperator])
  child.stderr.on('data', () => /^found: /m.test(output.stderr) && !child.killed && child.kill('SIGINT'))
  const { code, stdout } = await ended
  t.equal(code, 1)
  t.match(stdout, /^FINDING 1 .*not run.*Interrupted\./ms)
  const isAlive = (pid: string): boolean => {
    try {
      return process.kill(Number(pid), 0)
    } catch {
      return false
    }
  }
  t.strictSame(readFileSync(join(folder, 'pids'), 'utf8').match(/\d+/g).filter(isAlive), [])
})

t.test('the exported explore() function finds no bug in the corrected example operator', { skip }, async t => {
  const report = await createRequire(import.meta.url)('kabuki').explore({
    ...{
      steps: 'examples/explore/steps',
      crds: 'examples/explore/crd.yaml',
      plans: [killPlan],
      patienceMs: 500,
      jobs: 2
    },
    command: [process.execPath, 'examples/explore/operator.mjs', '--mended']
  })
  t.ok(report.ok, report.text)
  t.hasStrict(report.plans[0], { id: killPlan, outcome: 'passed' })
})
