// Tests what the probes of a chaos experiment report on the threaded runtime, with stand-ins and with real containers.
// `ONLY=runc` selects a container runtime.

import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import t from 'tap'
import type { Report } from '../../lib/chaos/experiment/index.js'
import { during, few, manifestsOf, most, problemsOf, type Scenario, scenarios, web } from '../chaos/probe/scenarios.js'
import { unlessLong } from '../long.js'
import { command, runNode, TestCluster, until } from './cluster.js'
import { startRegistry } from './containers/registry.js'
import { whyNoContainers } from './containers/system.js'

const root = '/usr/share/nginx/html'
const page = { call: 'service/web/page', every: '500ms', timeout: '5s' }
const client = { call: 'pod/web-*', command: ['wget', '-qO-', 'web/page'], body: 'hello', timeout: '3s' }
const denyAll = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name: 'deny' },
  spec: { podSelector: {}, policyTypes: ['Ingress', 'Egress'] }
}
const some = { answered: { atMost: '80%' } }

const withServers: readonly Scenario[] = [
  {
    title: 'calls fail without DNS, also if many hang at once',
    probes: Array(3).fill({ call: 'service/web', timeout: '3s', ...few }),
    // Calls made in the last 3 s of the pause have not timed out, so they succeed when DNS resumes.
    steps: [...during('pause', 'dns'), { wait: '12s' }]
  },
  {
    title: 'a NetworkPolicy blocks a command probe, and causes a warning for other probes',
    probes: [
      { ...client, ...some },
      { ...web, ...most }
    ],
    steps: [{ apply: [denyAll] }, { wait: '8s' }, { delete: 'networkpolicy/deny' }],
    warnings: /NetworkPolicies do not apply/
  },
  {
    title: 'a deleted page fails probes that check the default status, the body or a command',
    probes: [
      { ...page, ...some },
      { ...page, status: [200, 404], ...most },
      { ...page, status: [200, 404], body: 'hello', ...some },
      { ...client, ...some }
    ],
    steps: [{ run: 'touch begun; until [ -e removed ]; do sleep 0.1; done' }, { wait: '8s' }]
  }
]

const inKernel: Scenario = {
  title: 'Service rules in the kernel keep working after kube-proxy is killed',
  probes: [{ ...web, node: 'worker-1', ...most }],
  steps: during('kill', 'worker-1/kube-proxy', { stayDown: true })
}

for (const runtime of ['stand-in', 'runc'].filter(name => name.includes(process.env.ONLY ?? '')))
  t.test(runtime, { skip: unlessLong || (runtime === 'runc' && whyNoContainers()) || false, timeout: 600_000 }, async t => {
    const folder = fs.mkdtempSync(`${tmpdir()}/kabuki-probes-`)
    const registry = runtime === 'runc' ? await startRegistry(['busybox']) : undefined
    const cluster = await TestCluster.up({ args: ['--runtime', runtime, '--nodes', '2', '--stores', '1'], env: { XDG_CACHE_HOME: folder } })
    t.teardown(async () => {
      await Promise.all([cluster.end(), registry?.stop()])
      fs.rmSync(folder, { recursive: true, force: true })
    })
    const httpd = ['sh', '-c', `mkdir -p ${root}; hostname >${root}/index.html; exec httpd -f -h ${root}`]
    const manifests = manifestsOf(registry ? { image: registry.image('busybox'), command: httpd } : { image: 'nginx' })
    const chaosRun = (...args: string[]) =>
      runNode([command, 'chaos', 'run', ...args, '--data-dir', cluster.dataDir, '-o', 'json'], {}, 200_000)
    const play = async (probes: readonly object[], steps: readonly object[]): Promise<Report> => {
      fs.writeFileSync(`${folder}/x.yaml`, JSON.stringify({ manifests: probes.length === 0 ? manifests : [], probes, steps }))
      return JSON.parse((await chaosRun(`${folder}/x.yaml`)).stdout)
    }
    const inPods = async (line: string): Promise<void> => {
      for (const { metadata } of (await cluster.get('pods')).items) await cluster.kubectlOk('exec', metadata.name, '--', 'sh', '-c', line)
    }
    t.strictSame(problemsOf(await play([], [{ wait: '1s' }])), [])
    await inPods(`echo hello >${root}/page`)
    const removePage = async (): Promise<void> => {
      await until('the experiment has begun', async () => fs.existsSync(`${folder}/begun`))
      await inPods(`rm ${root}/page`)
      fs.writeFileSync(`${folder}/removed`, '')
    }

    const flag = await chaosRun('--for=1s', '--faults=slow', '--probe={ call: service/web, node: worker-2, answered: { atMost: 0% } }')
    t.hasStrict(JSON.parse(flag.stdout), { ok: false, probes: [{ nodes: ['worker-2'] }] }, '--probe takes options and bounds')

    for (const { title, probes, steps, warnings } of [...withServers, ...(registry ? [inKernel] : []), ...scenarios]) {
      const [report] = await Promise.all([play(probes, steps), steps.some(step => 'run' in step) && removePage()])
      t.strictSame(problemsOf(report), [], `${title} (${report.probes.map(({ answered, calls }) => `${answered}/${calls}`).join(', ')})`)
      if (warnings !== undefined) t.match(report.warnings.join(), warnings)
    }
  })
