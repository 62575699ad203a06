// Tests that an experiment in the simulator has no verdict if it rests on something that a probe could not see.

import t from 'tap'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { readExperiment, rejectUnsimulatedOptions } from '../../../../../lib/tools/chaos/experiment/index.js'

const always = { answered: { atLeast: '100%' } }
const declared = { image: 'example/web', ports: [{ containerPort: 8080 }] }
const readinessProbe = { tcpSocket: { port: 80 } }

function experimentOf({ probe = {}, container = {}, targetPort = 80, objects = [], ...fields }) {
  const labels = { app: 'web' }
  const lifecycle = { preStop: { sleep: { seconds: 3 } } }
  const containers = [{ name: 'web', image: 'nginx', lifecycle, ...container }]
  const template = { metadata: { labels }, spec: { containers } }
  const metadata = { name: 'web' }
  const manifests = [
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { selector: { matchLabels: labels }, template } },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: labels, ports: [{ port: 80, targetPort }] } },
    ...objects
  ]
  const probes = [{ call: 'service/web', ...probe }]
  const document = { cluster: { nodes: 1, stores: 1 }, manifests, probes, steps: [{ wait: '1s' }], ...fields }
  return readExperiment('x.yaml', JSON.stringify(document), () => '')
}

async function outcome(fields) {
  const { result, errors } = await runInSimulator(experimentOf(fields), { seed: 1 })
  return [result, ...errors].join(': ')
}

t.test('the simulator rejects the fields of a probe that only a server could check', async t => {
  for (const [probe, path] of [
    [{ status: 200 }, 'status'],
    [{ body: 'hello' }, 'body'],
    [{ host: 'shop.example' }, 'host'],
    [{ call: 'service/web/cart' }, 'call'],
    [{ via: 'ingress', status: 200 }, 'status']
  ]) {
    const problem = RegExp(`probes\\[0\\].${path}: .*add --threads`)
    t.throws(() => rejectUnsimulatedOptions(experimentOf({ probe }), 'study'), problem)
    t.match(await outcome({ probe }), /^error: .*run no server/)
  }
  const routed = { call: 'service/web/cart', via: 'ingress', host: 'shop.example' }
  t.doesNotThrow(() => rejectUnsimulatedOptions(experimentOf({ probe: routed }), 'command'), 'the router checks these')
})

t.test('a call to a port that its pod does not declare gives no verdict', async t => {
  const undeclared = /^error: .*pod\/web-\S+ listens on port 81.*containerPort/
  t.match(await outcome({ container: declared, targetPort: 81 }), undeclared)
  t.match(await outcome({ targetPort: 81 }), undeclared)
  const patch = { patch: 'service/web', with: { spec: { ports: [{ port: 80, targetPort: 81 }] } } }
  t.match(await outcome({ steps: [patch, { wait: '3s' }] }), undeclared)
  t.equal(await outcome({ container: declared, targetPort: 8080 }), 'passed')
  t.equal(await outcome({ container: { image: 'example/web', readinessProbe } }), 'passed')
  t.equal(await outcome({ targetPort: 81, simulator: { assumePorts: true } }), 'passed')
})

t.test('a bound on latency has a verdict in the simulator, and feels a slow link', async t => {
  const probe = { latency: { p50: { atMost: '100ms' } } }
  t.equal(await outcome({ probe }), 'passed')
  const steps = [{ fault: { action: 'slow', targets: ['pod/web-*'], by: '100ms' } }, { wait: '9s' }]
  t.equal(await outcome({ probe, steps }), 'failed')
})

t.test('a rollout passes only if a readiness probe or a model says when its pods listen', async t => {
  const patch = { patch: 'deployment/web', with: { spec: { template: { metadata: { labels: { version: 'two' } } } } } }
  const rollout = { probe: always, steps: [patch, { wait: '8s' }] }
  t.match(await outcome(rollout), /^error: .*without a readiness probe/)
  t.equal(await outcome({ ...rollout, container: { readinessProbe } }), 'passed')
  t.equal(await outcome({ ...rollout, simulator: { listenAfter: '3s' } }), 'failed')
})

t.test('a bound does not pass if a fault fell between two calls', async t => {
  const steps = [{ wait: '1s' }, { fault: { action: 'pause', targets: ['pod/web-*'], for: '1s' } }, { wait: '5s' }]
  t.match(await outcome({ probe: { ...always, every: '5s' }, steps }), /^error: .*no call was made during/)
})

t.test('a bound does not pass if the probe bypassed a NetworkPolicy', async t => {
  const spec = { podSelector: {}, policyTypes: ['Ingress'] }
  const objects = [{ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name: 'deny' }, spec }]
  t.match(await outcome({ probe: always, objects }), /^error: .*add `from: pod\/NAME`/)
})

t.test('an experiment does not pass if one of its API rules never fired', async t => {
  const steps = [{ fault: { action: 'api', user: 'ann', fail: 500 } }, { wait: '1s' }]
  t.match(await outcome({ steps }), /^error: .*never fired/)
})
