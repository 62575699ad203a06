// Tests that a simulated cluster starts with the smallest and the largest values of its options.

import t from 'tap'
import { runInSimulator } from '../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { readExperiment } from '../../../../lib/tools/chaos/experiment/index.js'

const configMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' } }

for (const options of [
  { schedulers: 0 },
  { controllerManagers: 0 },
  { schedulers: 0, controllerManagers: 0, nodes: 0 },
  { controllers: ['*', '-serviceaccount-controller'] },
  { schedulers: 3, controllerManagers: 3, apiservers: 3, stores: 7 }
])
  t.test(`a cluster with ${JSON.stringify(options)} becomes ready`, async t => {
    const cluster = { nodes: 1, stores: 1, ...options }
    const steps = [{ apply: configMap }, { expect: { get: 'nodes', condition: 'Ready', count: cluster.nodes } }]
    const experiment = readExperiment('x.yaml', JSON.stringify({ cluster, steps }), () => '')
    const { result, errors } = await runInSimulator(experiment, { seed: 1 })
    t.strictSame([result, errors], ['passed', []])
  })
