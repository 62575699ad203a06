// Tests the `kabuki sim` command as a child process.

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { withJunit } from '../../../bin/commands/sim/junit.js'
import { replayCommandOf } from '../../../lib/tools/sim-command/workloads/index.js'
import { skipUnlessLong } from '../../support/long.js'
import { testdir } from '../../support/testdir.js'
import { registerSource, writeSystemFile } from '../tools/user-actors/fixture-run-user-files.js'

const command = fileURLToPath(new URL('../../../bundle/kabuki.js', import.meta.url))
const sim = (...args: string[]): { status: number | null; stdout: string; stderr: string } =>
  spawnSync(process.execPath, [command, 'sim', ...args], { encoding: 'utf8' })

t.test('an unknown fault or workload is rejected with a list of valid names', async t => {
  const fault = sim('--workload', 'kv', '--faults', 'isolate,earthquake')
  t.equal(fault.status, 2)
  t.match(fault.stderr, /there is no fault "earthquake"\. Use a list of kill, pause, partition, cut, .*, strand/)
  const workload = sim('--workload', 'sql')
  t.not(workload.status, 0)
  t.match(workload.stderr, /one of kv, txn, watch, membership, lease, auth, kubernetes, all/)
})

t.test('the same command line produces the same simulation', async t => {
  const args = [
    '--workload',
    'txn',
    '--seed',
    '5',
    '--for',
    '2s',
    '--faults',
    'isolate,powerLoss',
    '--clients',
    '3',
    '-o',
    'json'
  ]
  const [first, second] = [sim(...args), sim(...args)]
  t.equal(first.status, 0, first.stderr)
  const resultOf = ({ stdout }: { stdout: string }): { clients: number; troubles: string[]; traceHash: string } =>
    JSON.parse(stdout).workloads[0].results[0]
  t.equal(resultOf(first).traceHash, resultOf(second).traceHash)
  t.strictSame(resultOf(first).troubles, ['cut', 'kill'])
  t.equal(resultOf(first).clients, 3)
})

t.test('--faults takes a fault with a flag, and the report uses the names of the catalogue', async t => {
  const { status, stdout, stderr } = sim(
    '--workload',
    'kv',
    '--for',
    '1s',
    '--faults',
    'kill --power,cut',
    '-o',
    'json'
  )
  t.equal(status, 0, stderr)
  t.strictSame(JSON.parse(stdout).workloads[0].results[0].troubles, ['kill', 'cut'])
})

t.test('several seeds run in parallel and are summarized', async t => {
  const { status, stdout } = sim('--workload', 'watch', '--seeds', '4', '--twice', '2', '--for', '1s', '--jobs', '2')
  t.equal(status, 0)
  t.match(stdout, /^4 seeds, .* of virtual time in .*x real time per core\)\n\nwatch: 4 seeds, \d+ operations/)
  t.match(stdout, /\nexercised .*watch resumed \(\d+\)/s)
  t.match(stdout, /\nNo guarantee was violated in 4 seeds/)
})

t.test("a failure in a user's file is shrunk, and the printed command reproduces it", async t => {
  const file = writeSystemFile(registerSource({ saves: false, faults: ['kill'] }))
  const found = sim(file, '--seeds', '6', '--jobs', '1', '-o', 'json')
  t.equal(found.status, 1, found.stderr)
  const [{ repeat, playground, failure, strikes }] = JSON.parse(found.stdout).shrunk
  t.strictSame(
    strikes.map(({ deed }) => deed.action),
    ['kill', 'heal']
  )
  t.ok(playground.includes(`&at=${failure.atUs / 1000}&`), playground)
  const { status, stdout } = sim(file, ...repeat.slice(repeat.indexOf('--seed')).split(' '), '--shrink', '0')
  t.equal(status, 1)
  t.match(
    stdout,
    /s {2}fault: kill a\b.*\nviolated at [\d.]+s: reads and writes are linearizable\n.* read x = null: no order/s
  )
  t.ok(stdout.includes(`\nsee it happen: ${playground}\n`))
})

t.test("workload options and Kubernetes-only faults are rejected for a user's file", async t => {
  const file = writeSystemFile(registerSource({ saves: true, faults: [] }))
  t.match(sim(file, '--clients', '2'), { status: 2, stderr: /--clients only applies to built-in workloads/ })
  t.match(sim(file, '--faults', 'cut,shutdown'), {
    status: 2,
    stderr: /shutdown needs Kubernetes\. Use a list of kill, pause/
  })
})

t.test(
  '--junit reports a failing seed as a failure, with a command that repeats it',
  { skip: skipUnlessLong },
  async t => {
    const report = join(testdir(t), 'report.xml')
    const file = writeSystemFile(registerSource({ saves: false, faults: ['kill'] }))
    t.equal(sim(file, '--seeds', '6', '--jobs', '1', '--junit', report).status, 1)
    const xml = readFileSync(report, 'utf8')
    t.match(xml, /<testsuites tests="6" failures="[1-6]" errors="0"/)
    const failure =
      /name="seed (\d+)"><failure message="reads and writes are linearizable">repeat it: kabuki sim (.*?)&#10;shrunk: /
    const [, seed, repeat] = failure.exec(xml)
    t.equal(repeat, `${file} --seed ${seed}`)
    t.match(sim(...repeat.split(' '), '--shrink', '0'), {
      status: 1,
      stdout: /violated at .*: reads and writes are linearizable/
    })
  }
)

t.test(
  '--junit reports a workload’s seeds, replaces a stale report after bad input, and never overwrites a source file',
  async t => {
    const report = join(testdir(t), 'report.xml')
    t.equal(sim('--workload', 'kv', '--seeds', '2', '--for', '1s', '--jobs', '1', '--junit', report).status, 0)
    t.match(
      readFileSync(report, 'utf8'),
      /tests="2" failures="0" errors="0".*<testcase classname="kv" name="seed 2"><\/testcase>/s
    )
    t.match(sim('--workload', 'kv', '--faults', 'help', '--junit', report), {
      status: 2,
      stderr: /kill, pause, partition/
    })
    t.match(readFileSync(report, 'utf8'), /tests="1" failures="0" errors="1".*<error message="[^"]*help/s)
    const file = writeSystemFile('export default 1')
    t.match(sim('--junit', file), { status: 2, stderr: /something other than XML/ })
    t.equal(readFileSync(file, 'utf8'), 'export default 1')
  }
)

t.test('--junit distinguishes violations, undecided seeds, crashed seeds, low coverage and an early stop', async t => {
  const report = join(testdir(t), 'report.xml')
  const passed = { violations: [], unknown: undefined, virtualMs: 0, traceHash: '' }
  const results = [
    { ...passed, seed: 1, violations: [{ guarantee: 'a < b', excerpt: 'it was not' }] },
    { ...passed, seed: 2, unknown: 'too large' }
  ]
  const batch = { workload: 'kv', seeds: [1, 2, 3, 4], twice: 1, options: { clients: 2 } }
  const batches = [{ batch, results, crashed: [{ seed: 3, error: 'boom' }], rare: ['election'] }]
  await withJunit(report, async () => ({
    searchResult: { batches, virtualMs: 0, processorMs: 0, tookMs: 0 },
    failureReports: [],
    commandOf: replayCommandOf
  }))
  const xml = readFileSync(report, 'utf8')
  t.match(xml, '<failure message="a &#60; b">repeat it: kabuki sim --workload kv --seed 1 --clients 2 --twice 1&#10;')
  t.match(xml, '<error message="undecided: too large">repeat it: kabuki sim --workload kv --seed 2 --clients 2</error>')
  t.match(xml, '<error message="crashed: boom">repeat it: kabuki sim --workload kv --seed 3')
  t.match(xml, 'name="coverage of election"><error')
  t.match(xml, '<skipped message="1 did not run"/>')
})

t.test('the first failure is printed while the search goes on', async t => {
  const child = spawn(process.execPath, [command, 'sim', 'examples/actors/lock.ts', '--seeds', '100000', '--jobs', '1'])
  t.teardown(() => child.kill('SIGKILL'))
  const [first] = await once(child.stdout, 'data', { signal: AbortSignal.timeout(120_000) })
  t.match(String(first), /^Seed \d+ fails, shrunk .*\nid: +violated:always:every-write-adds-one\n\n$/s)
})
