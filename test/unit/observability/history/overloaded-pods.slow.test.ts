// Tests what `kabuki why` and a diagnosis say about pods that get more calls than they can serve.

import t from 'tap'
import { runInSimulator } from '../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { readSubmittedExperiment } from '../../../../lib/tools/chaos/experiment/index.js'
import { inDefault } from '../../../simulation/simulated-cluster.js'
import { templateOf, WorkloadCluster } from './workload-cluster.js'

const load = 'it got 140 calls a second and can serve 100'
const limited = { name: 'main', image: 'nginx', resources: { limits: { cpu: '100m' } } }
const serviceOf = name => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name },
  spec: { selector: { app: name }, ports: [{ port: 80 }] }
})

function overloaded(container = {}) {
  const cluster = new WorkloadCluster()
  for (const name of ['web', 'idle']) {
    const template = templateOf(name, {}, { containers: [{ ...limited, ...container }] })
    cluster.create('deployments', name, { replicas: 2, template })
    cluster.request('POST', `${inDefault}/services`, serviceOf(name))
  }
  cluster.wait(3)
  cluster.inject('flood', 'service/web', { rate: 280 })
  cluster.wait(2)
  return cluster
}

t.test('a pod, its Deployment and its Service name an overload while it lasts', async t => {
  const cluster = overloaded()
  const [pod] = cluster.pods('web')
  t.equal(cluster.steps(`pod/${pod}`).at(-1), `The container main of the pod became overloaded, because ${load}.`)
  t.strictSame(cluster.waits(`pod/${pod}`), [`The pod is overloaded: ${load}.`])
  for (const kind of ['deployment', 'service']) {
    t.strictSame(cluster.waits(`${kind}/web`), [`Pod web-*-* is overloaded, and so is 1 more: ${load}.`], kind)
    t.match(cluster.why(`${kind}/web`).text, 'You flooded service/default/web')
    t.strictSame(cluster.waits(`${kind}/idle`), [])
  }
  cluster.inject('heal', 'service/web')
  cluster.wait(5)
  t.strictSame(cluster.waits('service/web'), [])
  t.match(cluster.steps(`pod/${pod}`).at(-1), 'was no longer overloaded, because it had worked its queue off')
  t.match(cluster.why('service/web', undefined, { at: '6s' }).text, 'is overloaded')
})

t.test('an overload ends with its node', async t => {
  const cluster = overloaded()
  cluster.inject('kill', 'worker-*', { stayDown: true })
  cluster.wait(1)
  t.strictSame(cluster.waits('service/web'), [])
})

t.test('a readiness probe that times out says why', async t => {
  const cluster = overloaded({ readinessProbe: { httpGet: { port: 80 }, periodSeconds: 1, failureThreshold: 1 } })
  const holds = () => cluster.pods('web').flatMap(pod => cluster.why(`pod/${pod}`).waiting.map(({ text }) => text))
  for (let second = 0; second < 6 && !holds().some(text => text.includes('readiness')); second++) cluster.wait(1)
  t.match(
    holds().join('\n'),
    /readiness probe of the container main of the pod, which times out, because it got \d+ calls/
  )
})

t.test('a diagnosis gives the overload as the cause of every call that timed out', async t => {
  const spec = { selector: { matchLabels: { app: 'web' } }, template: templateOf('web', {}, { containers: [limited] }) }
  const experiment = {
    cluster: { nodes: 1, stores: 1 },
    diagnose: true,
    manifests: [{ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' }, spec }, serviceOf('web')],
    probes: [{ call: 'service/web' }],
    steps: [{ fault: { action: 'flood', targets: ['service/web'], rate: 200, for: '3s' } }, { wait: '10s' }]
  }
  const report = await runInSimulator(readSubmittedExperiment({ text: JSON.stringify(experiment) }), { seed: 1 })
  const [{ calls, answered }] = report.probes
  t.ok(answered < calls)
  t.match(report.diagnosis.causes, {
    length: 1,
    0: { id: 'overloaded-pod', subject: 'deployment/web', failedCalls: calls - answered, text: 'can serve 100' }
  })
})
