// Runs `kabuki chaos run` on real threads. Clients and watchers use the API over HTTPS during random faults,
// and the checkers then verify the history.
//
// The tests that start a cluster run only in `test:long`. KABUKI_CHAOS_SECONDS sets the duration, and KABUKI_CHAOS_SEED
// the seed. The release check runs the command for ten minutes.

import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { command, runNode, TestCluster, until } from './cli-cluster-harness.js'

const seconds = Number(process.env.KABUKI_CHAOS_SECONDS ?? 60)
const seed = Number(process.env.KABUKI_CHAOS_SEED ?? 1)
const roundSeconds = 60
/** The time that a round needs besides its chaos, to start and to recover. */
const roundExtraMs = 180_000
const timeoutMs = seconds * 1000 + Math.ceil(seconds / roundSeconds) * roundExtraMs

interface ChaosReport {
  readonly ok: boolean
  readonly seed: number
  readonly operations: number
  readonly acknowledged: number
  readonly exercised: Readonly<Record<string, number>>
  readonly faults: Readonly<Record<string, number>>
  readonly violations: readonly { readonly guarantee: string; readonly excerpt: string }[]
}

t.test('`kabuki chaos run` rejects an unknown fault and lists the valid ones', async t => {
  const { code, stderr } = await runNode([command, 'chaos', 'run', '--faults', 'kill,meteor'])
  t.equal(code, 2)
  t.match(stderr, /there is no fault "meteor"\. Use a list of kill, stop, pause, partition, cut, slow/)
})

const longOnly = { timeout: timeoutMs + 120_000, skip: skipUnlessLong }
t.test(`${seconds} s of chaos violate no guarantee`, longOnly, t => survivesChaos(t, []))
t.test('`kabuki chaos run` finds no violation when each controller has its own thread', longOnly, t =>
  survivesChaos(t, ['--controller-threads', 'each'])
)

async function survivesChaos(t: Test, flags: readonly string[]): Promise<void> {
  const replicaFlags = ['--apiservers', '2', '--controller-managers', '2', '--schedulers', '2']
  const cluster = await TestCluster.up({
    dataDir: testdir(t),
    args: ['--node-grace', '5s', ...replicaFlags, ...flags]
  })
  t.teardown(() => cluster.end('SIGKILL'))
  const args = [
    'chaos',
    'run',
    '--for',
    `${seconds}s`,
    '--seed',
    String(seed),
    '--data-dir',
    cluster.dataDir,
    '-o',
    'json'
  ]
  const { code, stdout, stderr } = await runNode([command, ...args], {}, timeoutMs)
  t.equal(code, 0, `chaos run succeeds with seed ${seed}: ${stderr}${stdout.slice(0, 10_000)}`)
  const report = JSON.parse(stdout) as ChaosReport
  t.ok(report.ok)
  t.equal(report.seed, seed)
  t.ok(
    report.acknowledged > 20,
    `more than 20 writes were acknowledged (${report.acknowledged} of ${report.operations} operations)`
  )
  t.ok(Object.values(report.faults).reduce((sum, count) => sum + count, 0) >= 3, JSON.stringify(report.faults))
  t.comment(JSON.stringify({ ...report, violations: undefined }))
  const { cuts, actors, timeScale } = await cluster.status()
  t.strictSame(cuts, [], 'all cuts are healed')
  t.equal(timeScale, 1)
  t.strictSame(
    actors.filter(({ state }) => state === 'paused' || state === 'held'),
    []
  )
  const hasOwnThreads = actors.some(({ actor, address, thread }) => actor === 'controller' && thread === address)
  t.equal(hasOwnThreads, flags.includes('--controller-threads'))
  await cluster.end('SIGKILL') // tap removes the data directory before it runs the teardown.
}

t.test(
  'a run without a verdict names the failed check and saves the debug files',
  { skip: skipUnlessLong },
  async t => {
    const folder = testdir(t, {
      'stall.cjs': 'setInterval(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1200), 3000).unref()'
    })
    const cluster = await TestCluster.up({ args: ['--nodes', '1', '--stores', '1'] })
    t.teardown(() => cluster.end())
    await cluster.kubectlOk('create', 'deployment', 'web', '--image=nginx')
    await cluster.kubectlOk('expose', 'deployment', 'web', '--port=80')
    await cluster.kubectlOk('rollout', 'status', 'deployment/web')
    const probe = '--probe={ call: service/web, answered: { atMost: 0% } }'
    const args = [
      'chaos',
      'run',
      '--for=6s',
      '--faults=clock-jump',
      '--seed=1',
      probe,
      '--data-dir',
      cluster.dataDir,
      '--out',
      folder
    ]
    const { stdout } = await runNode(['--require', join(folder, 'stall.cjs'), command, ...args], {}, timeoutMs)
    t.match(stdout, /^not counted: service\/web answers at most 0%\n {4}\S/m)
    t.match(stdout, /^no verdict: this machine was too busy/m)
    t.ok(existsSync(join(folder, 'seed-1')))
    const json = await runNode(['--require', join(folder, 'stall.cjs'), command, ...args, '-o', 'json'], {}, timeoutMs)
    t.match(JSON.parse(json.stdout).excused, [{ guarantee: /^service\/web answers at most 0%/ }])
  }
)

t.test('a bound has no verdict if the faults fell between the calls of its probe', async t => {
  const cluster = await TestCluster.up({ args: ['--nodes', '1', '--stores', '1'] })
  t.teardown(() => cluster.end())
  await cluster.kubectlOk('create', 'deployment', 'web', '--image=nginx')
  await cluster.kubectlOk('expose', 'deployment', 'web', '--port=80')
  await cluster.kubectlOk('rollout', 'status', 'deployment/web')
  // The seed's first fault ends after 4 s. The second call leaves a busy machine 6 s to heal it.
  const probe = '--probe={ call: service/web, every: 10s, timeout: 10s, answered: { atLeast: 10% } }'
  const flags = ['--no-check', '--for=14s', '--faults=slow', '--seed=1', '-o', 'json']
  const { code, stdout } = await cluster.kabuki('chaos', 'run', probe, ...flags)
  t.equal(code, 2)
  t.match(JSON.parse(stdout).undecided, /^no verdict: service\/web answers at least 10%: no call was made during/)
})

t.test('a node that the user has cordoned violates no guarantee', async t => {
  const cluster = await TestCluster.up({ args: ['--nodes', '2', '--stores', '1'] })
  t.teardown(() => cluster.end())
  await cluster.kubectlOk('cordon', 'worker-2')
  const { stdout } = await cluster.kabuki('chaos', 'run', '--for=2s', '--faults=slow', '--seed=1', '-o', 'json')
  const { violations, excused } = JSON.parse(stdout)
  t.strictSame([...violations, ...excused], [])
})

t.test('an interrupted chaos run heals its faults and deletes its namespace', { skip: skipUnlessLong }, async t => {
  const cluster = await TestCluster.up({ dataDir: testdir(t), args: ['--zones', 'a,b', '--node-grace', '3s'] })
  t.teardown(() => cluster.end('SIGKILL'))
  t.match(await cluster.kabukiOk('chaos', 'slow', 'worker-1', '--by', '20ms'), /slowed worker-1 and all others by 20ms/)
  t.match(await cluster.kabukiOk('chaos', 'heal'), /healed all links/)
  const history = join(cluster.dataDir, 'history')
  const args = [
    'chaos',
    'run',
    '--seed',
    '3',
    '--for',
    '1h',
    '--faults',
    'cut,isolate',
    '--history',
    history,
    '--data-dir',
    cluster.dataDir
  ]
  const child = spawn(process.execPath, [command, ...args], { stdio: ['ignore', 'pipe', 'inherit'] })
  t.teardown(() => child.kill('SIGKILL'))
  let output = ''
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text
  })
  const exited = new Promise(resolve => child.once('exit', resolve))
  const finalizers = ['get', 'configmaps', '-A', '-o', 'jsonpath={..finalizers}']
  await until('a finalizer holds something', async () => (await cluster.kubectl(...finalizers)).stdout !== '')
  await until('something is cut', async () => (await cluster.status()).cuts.length > 0)
  child.kill('SIGINT')
  t.equal(await exited, 130)
  t.match(output, /all faults are healed/)
  t.strictSame((await cluster.status()).cuts, [])
  await until('its namespace is gone', async () => !(await cluster.kubectlOk('get', 'namespaces')).includes('chaos'))
  t.match((await runNode([command, 'check', join(history, 'seed-3.jsonl')])).stdout, /^passed/)
  const zone = async () =>
    (
      await cluster.kubectl(
        'get',
        'node',
        'worker-2',
        '-o',
        'jsonpath={.metadata.labels.topology\\.kubernetes\\.io/zone}'
      )
    ).stdout
  t.equal(await zone(), 'b')
  t.match(await cluster.kabukiOk('chaos', 'terminate', 'worker-2'), /terminated worker-2/)
  await until('a node without an instance is deleted', async () =>
    (await cluster.kubectl('get', 'node', 'worker-2')).stderr.includes('NotFound')
  )
  await cluster.kabukiOk('chaos', 'resume', 'worker-2')
  await until('a new instance replaces the node', async () => (await zone()) === 'b')
})
