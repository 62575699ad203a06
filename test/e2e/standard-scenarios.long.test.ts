// Runs the standard scenarios on the manifests in examples/mistakes. Those on threads only run in `npm run test:long`.

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { deployment, listOf } from '../unit/tools/chaos/scenarios/manifests.js'
import { command } from './cli-cluster-harness.js'

const options = { skip: skipUnlessLong }
const scenarioByCause = {
  'one-replica': 'pod-dies',
  'one-node': 'drain',
  'budget-blocks-drain': 'drain',
  'traffic-before-listening': 'rollout',
  'liveness-probe': 'dns-down',
  'rollout-stops-all': 'rollout'
}

function chaosRun(args, input = '') {
  const { status, stdout } = spawnSync(process.execPath, [command, 'chaos', 'run', ...args, '-o', 'json'], {
    input,
    timeout: 1_200_000
  })
  const report = JSON.parse(stdout)
  if (status === 2)
    console.error(
      report.errors,
      report.scenarios?.flatMap(({ report }) => report?.errors ?? [])
    )
  const { causes } = report.diagnosis ?? report
  return { report, verdict: [status, ...causes.filter(cause => cause.isAvoidable).map(({ id }) => id)] }
}

for (const [cause, scenario] of Object.entries(scenarioByCause))
  t.test(`${scenario} finds ${cause}, and the fixed manifests pass`, { ...options }, async t => {
    t.strictSame(chaosRun([`examples/mistakes/${cause}.yaml`, '--scenarios', scenario, '--no-patches']).verdict, [
      1,
      cause
    ])
    t.strictSame(chaosRun([`examples/mistakes/${cause}-fixed.yaml`, '--scenarios', scenario]).verdict, [0])
  })

t.test('piped manifests pass all scenarios, although lost nodes cost calls', { ...options }, async t => {
  const { verdict, report } = chaosRun(['-'], readFileSync('examples/mistakes/one-replica-fixed.yaml'))
  t.strictSame(verdict, [0])
  t.equal(report.scenarios.length, 10)
  t.strictSame(report.causes.find(({ id }) => id === 'node-detection').scenarios, [
    'node-dies',
    'node-lost',
    'partition'
  ])
})

t.test('a saved scenario gives the same verdict', { ...options }, async t => {
  const directory = testdir(t, { app: { 'web.yaml': readFileSync('examples/mistakes/one-replica.yaml', 'utf8') } })
  const [app, saved, junit] = ['app', 'saved', 'junit.xml'].map(name => path.join(directory, name))
  chaosRun([app, '--scenarios', 'pod-dies', '--save', saved, '--junit', junit])
  t.match(readFileSync(junit, 'utf8'), /tests="1" failures="1"/)
  t.strictSame(chaosRun([path.join(saved, 'pod-dies.yaml')]).verdict, [1, 'one-replica'])
})

t.test(
  'there is no verdict without manifests, and a Service that selects no pod is a finding',
  { ...options },
  async t => {
    t.match(chaosRun(['-']), { verdict: [2], report: { errors: [/no manifests in standard input/] } })
    const misspelled = readFileSync('examples/mistakes/one-replica.yaml', 'utf8').replace(
      'selector: { app: web }',
      'selector: { app: wbe }'
    )
    t.match(chaosRun(['-', '--scenarios', 'pod-dies'], misspelled), {
      verdict: [1],
      report: { findings: [{ id: 'dead-service:service/web' }] }
    })
  }
)

t.test('a liveness probe that keeps a slow server from starting is named', { ...options }, async t => {
  for (const name of ['traffic-before-listening', 'traffic-before-listening-fixed']) {
    const manifests = readFileSync(`examples/mistakes/${name}.yaml`, 'utf8')
      .replace('sleep 3', 'sleep 20')
      .replace(
        /lifecycle:.*/,
        'livenessProbe: { httpGet: { port: 80 }, periodSeconds: 1, terminationGracePeriodSeconds: 1 }'
      )
    t.strictSame(chaosRun(['-', '--no-patches'], manifests).verdict, [1, 'liveness-probe'], name)
  }
})

t.test('an unknown image runs in the simulator, and its saved scenario repeats the run exactly', async t => {
  const [saved, out] = ['saved', 'out'].map(name => path.join(testdir(t), name))
  const { verdict, report } = chaosRun([
    'examples/outages/no-prestop-delay.yaml',
    '--scenarios',
    'rollout',
    '--jobs',
    '1',
    '--save',
    saved,
    '--out',
    out
  ])
  t.strictSame(verdict, [1, 'traffic-after-stopping'])
  t.match(report, {
    host: 'simulator',
    findings: [{ watch: /^kabuki playground .*run.trace.gz.* .?#at=\d+.?$/, patch: { isOffered: true } }]
  })
  t.match(readFileSync(path.join(report.patches, 'kustomization.yaml'), 'utf8'), /kind: Component/)
  t.equal(chaosRun([path.join(saved, 'rollout.yaml'), '--out', out]).report.hash, report.scenarios[0].report.hash)
})

t.test('a stand-in that cannot start its pod gives way to a simulated container', { ...options }, async t => {
  const manifests = readFileSync('examples/mistakes/one-replica-fixed.yaml', 'utf8').replace(
    'httpGet: { port: 80 }',
    'exec: { command: [own-tool] }'
  )
  for (const [host, ...flags] of [['simulator'], ['threads', '--runtime', 'stand-in']])
    t.match(chaosRun(['-', '--scenarios', 'pod-dies', ...flags], manifests).report, {
      result: 'passed',
      host,
      warnings: [/could not start a pod/]
    })
})

t.test(
  'a real failure on threads stays a finding when another pod needs a simulated container',
  { ...options },
  async t => {
    const manifests = listOf(
      deployment('limited', { container: { image: 'python', command: ['python', 'app.py'] } }),
      deployment('crashing', { container: { image: 'busybox', command: ['sh', '-c', 'echo no license; exit 3'] } })
    )
    t.match(chaosRun(['-', '--scenarios', 'pod-dies', '--container-output'], manifests).report, {
      host: 'simulator',
      findings: [{ id: 'cannot-start:deployment/crashing', evidence: [/no license/] }],
      objects: [{ status: 'exercised' }, { status: 'broken' }]
    })
  }
)
