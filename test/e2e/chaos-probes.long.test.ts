// Tests what the probes of a chaos experiment report on the threaded runtime, with stand-ins and with real containers.
// `ONLY=runc` selects a container runtime.

import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import t from 'tap'
import type { ExperimentReport } from '../../lib/tools/chaos/experiment/index.js'
import { skipUnlessLong } from '../support/long.js'
import {
  faultSteps,
  fewSucceed,
  manifestsOf,
  mostSucceed,
  problemsOf,
  type Scenario,
  scenarios,
  webProbe
} from '../unit/tools/chaos/probe/scenarios.js'
import { command, runNode, TestCluster, until } from './cli-cluster-harness.js'
import { containerSkipReason } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

const root = '/usr/share/nginx/html'
const pageProbe = { call: 'service/web/page', every: '500ms', timeout: '5s' }
const commandProbe = { call: 'pod/web-*', command: ['wget', '-qO-', 'web/page'], body: 'hello', timeout: '3s' }
const denyAll = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name: 'deny' },
  spec: { podSelector: {}, policyTypes: ['Ingress', 'Egress'] }
}
const someCallsFail = { answered: { atMost: '80%' } }

const serverScenarios: readonly Scenario[] = [
  {
    title: 'calls fail without DNS, also if many hang at once',
    probes: Array(3).fill({ call: 'service/web', timeout: '3s', ...fewSucceed }),
    // Calls made in the last 3 s of the pause have not timed out, so they succeed when DNS resumes.
    steps: [...faultSteps('pause', 'dns'), { wait: '12s' }]
  },
  {
    title: 'a NetworkPolicy blocks a command probe, and causes a warning for other probes',
    probes: [{ ...commandProbe, ...someCallsFail }, webProbe],
    steps: [{ apply: [denyAll] }, { wait: '8s' }, { delete: 'networkpolicy/deny' }],
    warnings: /NetworkPolicies do not apply/
  },
  {
    title: 'a deleted page fails probes that check the default status, the body or a command',
    probes: [
      { ...pageProbe, ...someCallsFail },
      { ...pageProbe, status: [200, 404], ...mostSucceed },
      { ...pageProbe, status: [200, 404], body: 'hello', ...someCallsFail },
      { ...commandProbe, ...someCallsFail }
    ],
    steps: [{ run: 'touch begun; until [ -e removed ]; do sleep 0.1; done' }, { wait: '8s' }]
  }
]

const kernelRulesScenario: Scenario = {
  title: 'Service rules in the kernel keep working after kube-proxy is killed',
  probes: [{ ...webProbe, node: 'worker-1', ...mostSucceed }],
  steps: faultSteps('kill', 'worker-1/kube-proxy', { stayDown: true })
}

for (const runtime of ['stand-in', 'runc'].filter(name => name.includes(process.env.ONLY ?? '')))
  t.test(
    runtime,
    { skip: skipUnlessLong || (runtime === 'runc' && containerSkipReason()) || false, timeout: 600_000 },
    async t => {
      const folder = fs.mkdtempSync(`${tmpdir()}/kabuki-probes-`)
      const registry = runtime === 'runc' ? await startRegistry(['busybox']) : undefined
      const cluster = await TestCluster.up({
        args: ['--runtime', runtime, '--nodes', '2', '--stores', '1'],
        env: { XDG_CACHE_HOME: folder }
      })
      t.teardown(async () => {
        await Promise.all([cluster.end(), registry?.stop()])
        fs.rmSync(folder, { recursive: true, force: true })
      })
      const httpd = ['sh', '-c', `mkdir -p ${root}; hostname >${root}/index.html; exec httpd -f -h ${root}`]
      const manifests = manifestsOf(
        registry ? { image: registry.image('busybox'), command: httpd } : { image: 'nginx' }
      )
      const chaosRun = (...args: string[]) =>
        runNode([command, 'chaos', 'run', ...args, '--data-dir', cluster.dataDir, '-o', 'json'], {}, 200_000)
      const runExperiment = async (probes: readonly object[], steps: readonly object[]): Promise<ExperimentReport> => {
        fs.writeFileSync(
          `${folder}/x.yaml`,
          JSON.stringify({ manifests: probes.length === 0 ? manifests : [], probes, steps })
        )
        return JSON.parse((await chaosRun(`${folder}/x.yaml`)).stdout)
      }
      const execInAllPods = async (line: string): Promise<void> => {
        for (const { metadata } of (await cluster.get('pods')).items)
          await cluster.kubectlOk('exec', metadata.name, '--', 'sh', '-c', line)
      }
      t.strictSame(problemsOf(await runExperiment([], [{ wait: '1s' }])), [])
      await execInAllPods(`echo hello >${root}/page`)
      const removePage = async (): Promise<void> => {
        await until('the experiment has begun', async () => fs.existsSync(`${folder}/begun`))
        await execInAllPods(`rm ${root}/page`)
        fs.writeFileSync(`${folder}/removed`, '')
      }

      const probeFlagResult = await chaosRun(
        '--for=1s',
        '--faults=slow',
        '--seed=1',
        '--probe={ call: service/web, node: worker-2, answered: { atMost: 0% } }'
      )
      t.hasStrict(
        JSON.parse(probeFlagResult.stdout),
        { ok: false, probes: [{ nodes: ['worker-2'] }] },
        '--probe takes options and bounds'
      )

      for (const { title, probes, steps, warnings } of [
        ...serverScenarios,
        ...(registry ? [kernelRulesScenario] : []),
        ...scenarios
      ]) {
        const [report] = await Promise.all([
          runExperiment(probes, steps),
          steps.some(step => 'run' in step) && removePage()
        ])
        t.strictSame(
          problemsOf(report),
          [],
          `${title} (${report.probes.map(({ answered, calls }) => `${answered}/${calls}`).join(', ')})`
        )
        if (warnings !== undefined) t.match(report.warnings.join(), warnings)
      }
    }
  )
