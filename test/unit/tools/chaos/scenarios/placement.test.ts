// Tests that the experiments do the same to a workload, whichever unrelated workloads run next to it.

import t from 'tap'
import { readExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import {
  applicationOf,
  formatScenarioFile,
  runsOf,
  scenarios,
  setUp
} from '../../../../../lib/tools/chaos/scenarios/index.js'
import { deployment, listOf, service } from './manifests.js'

const settings = { runtime: 'stand-in', host: 'simulator', seed: 1, probes: [], hasPlaceholders: true }

/** `placement` has the numbers of the nodes of each Deployment's pods. */
function experimentsOf(name, objects, placement = {}) {
  const setup = setUp(
    objects.map(object => ({ object, file: 'app.yaml' })),
    settings
  )
  const ofKind = kind => objects.filter(object => object.kind === kind)
  const application = {
    manifests: setup.manifests,
    workloads: ofKind('Deployment'),
    services: ofKind('Service'),
    primaryServices: [],
    budgets: [],
    probes: [],
    startupMs: 0,
    placement: new Map(
      Object.entries(placement).map(([key, nodes]) => [`deployment/${key}`, nodes.map(node => `worker-${node}`)])
    )
  }
  const scenario = scenarios.find(each => each.name === name)
  return runsOf(scenario, application, setup).map(run => {
    const installed = applicationOf(run, application).manifests.map(({ object }) => object)
    return readExperiment(run.name, formatScenarioFile(run, application, setup), () => listOf(...installed))
  })
}

const killedBy = ({ steps }) => steps.flatMap(({ fault }) => (fault?.action === 'kill' ? fault.targets : []))
const labelled = (workload, labels) => {
  Object.assign(workload.spec.template.metadata.labels, labels)
  return workload
}
const selecting = (name, selector) => ({ ...service(name), spec: { ...service(name).spec, selector } })

t.test('the lost nodes and zones hit every workload, and no more are lost', async t => {
  const objects = [deployment('a'), deployment('b', { replicas: 2 }), deployment('c')]
  const placement = { a: [1], b: [2, 1], c: [3] }
  t.strictSame(experimentsOf('node-lost', objects, placement).map(killedBy), [['worker-1'], ['worker-3']])
  t.strictSame(experimentsOf('node-dies', objects, placement).map(killedBy), [['worker-1', 'worker-3']])
  t.strictSame(experimentsOf('zone-dies', objects, placement).map(killedBy), [['zone/zone-1', 'zone/zone-3']])
})

t.test('workloads behind one Service are kept apart, and all their nodes are lost', async t => {
  const objects = [
    labelled(deployment('v1', { replicas: 2 }), { of: 'web' }),
    labelled(deployment('v2'), { of: 'web' })
  ]
  const [experiment] = experimentsOf('node-dies', [...objects, selecting('web', { of: 'web' })], {
    v1: [1, 2],
    v2: [3]
  })
  t.equal(killedBy(experiment).length, 3)
  t.strictSame(experiment.cluster.schedulerConfiguration.profiles[0].pluginConfig[0].args.groups, [
    { namespace: 'default', selector: 'of=web' }
  ])
})

t.test('an upgrade drains unprotected replicas at their own pace', async t => {
  const slow = { container: { lifecycle: { preStop: { sleep: { seconds: 20 } } } } }
  const budget = {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'safe' },
    spec: { maxUnavailable: 1, selector: { matchLabels: { app: 'safe' } } }
  }
  const pairs = [
    deployment('a', { replicas: 2 }),
    deployment('b', { replicas: 2 }),
    deployment('slow', { replicas: 2, ...slow })
  ]
  const objects = [...pairs, deployment('safe', { replicas: 2 }), budget, deployment('single', slow)]
  const [{ steps }] = experimentsOf('upgrade', objects, {
    a: [1, 2],
    b: [1, 2],
    slow: [1, 2],
    safe: [1, 2],
    single: [1]
  })
  t.strictSame(
    steps
      .filter(({ verb }) => verb === 'drain')
      .map(({ node, workloads }) => `${node} ${workloads}`.replace(/worker-|deployment\//g, '')),
    ['1 a,b', '2 a,b', '1 slow', '2 slow', '1 safe,single', '2 safe,single', '3 safe,single']
  )
})

t.test('a workload with a hard spread also runs without the spare nodes that another one needs', async t => {
  const withHostPort = (name, replicas) =>
    deployment(name, { replicas, container: { ports: [{ containerPort: 80, hostPort: 80 }] } })
  const shapesOf = (...objects) =>
    experimentsOf('rollout', objects).map(({ cluster, manifests }) => [
      cluster.nodes,
      ...manifests.map(({ object }) => object.metadata.name)
    ])
  t.strictSame(shapesOf(withHostPort('web', 3), deployment('other')), [[3, 'web', 'other']])
  t.strictSame(shapesOf(withHostPort('web', 3), withHostPort('large', 5)), [
    [5, 'web', 'large'],
    [3, 'web']
  ])
})

t.test("a rollout changes a Service's version label, although another workload cannot change its own", async t => {
  const version = { 'app.kubernetes.io/version': '1' }
  const fixed = labelled(deployment('fixed', { selector: { matchLabels: version } }), version)
  const [{ steps }] = experimentsOf('rollout', [
    labelled(deployment('web'), version),
    selecting('web', { app: 'web', ...version }),
    fixed
  ])
  const relabelled = steps.filter(({ patch }) => JSON.stringify(patch ?? '').includes('next'))
  t.strictSame(
    relabelled.map(({ name }) => name),
    ['patch deployment/web', 'patch service/web']
  )
})
