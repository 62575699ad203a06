// Tests probes of a server that has nothing at `/`, and of a container that only simulates a server.

import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { deployment, listOf, service } from '../unit/tools/chaos/scenarios/manifests.js'
import { command, runUndisturbed } from './cli-cluster-harness.js'

const options = { skip: skipUnlessLong, timeout: 300_000 }

const configuration = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'web' },
  data: { 'default.conf': 'server { listen 80; location / { return 404; } }' }
}
const web = deployment('web', {
  replicas: 2,
  pod: { volumes: [{ name: 'conf', configMap: { name: 'web' } }] },
  container: { image: 'nginx', volumeMounts: [{ name: 'conf', mountPath: '/etc/nginx/conf.d' }] }
})
const backend = { service: { name: 'web', port: { number: 80 } } }
const ingress = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'Ingress',
  metadata: { name: 'front' },
  spec: { rules: [{ http: { paths: [{ path: '/shop', pathType: 'Prefix', backend }] } }] }
}

async function run(t, text, ...flags) {
  const directory = testdir(t, { 'x.json': text })
  const args = [command, 'chaos', 'run', `${directory}/x.json`, '--out', directory, '-o', 'json', ...flags]
  return JSON.parse((await runUndisturbed(args)).stdout)
}

t.test('the scenarios do not count a 404 as a success, and still test the application', options, async t => {
  const report = await run(t, listOf(configuration, web, service('web'), ingress), '--scenarios', 'rollout')
  t.strictSame([report.result, report.errors], ['passed', []])
  t.strictSame(
    report.scenarios[0].report.probes.map(({ name }) => name),
    ['service/web:80']
  )
  const warnings = report.warnings.join('\n')
  t.match(warnings, /status 404.*add --probe service\/web:80\/PATH/)
  t.match(warnings, /only opened a TCP connection/)
  t.match(warnings, /ingress\/front answers with the status 404/)
})

t.test('a probe cannot require a status from a simulated container on threads', options, async t => {
  const experiment = {
    cluster: { nodes: 1, stores: 1, unknownImages: 'simulate' },
    manifests: [deployment('web', { container: { ports: [{ containerPort: 80 }] } }), service('web')],
    probes: [{ call: 'service/web', status: 200, answered: { atLeast: '100%' } }],
    steps: [{ wait: '1s' }]
  }
  t.match(await run(t, JSON.stringify(experiment)), { result: 'error', errors: [/probes\[0\].status: .*no server/] })
})
