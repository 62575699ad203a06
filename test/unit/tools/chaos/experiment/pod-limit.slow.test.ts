// Tests that the limit on pods holds for pods that no manifest declares.

import t from 'tap'
import { SimulatedHost } from '../../../../../lib/hosts/simulator/experiment/simulated-cluster-adapter.js'
import { clusterActors } from '../../../../../lib/hosts/simulator/node/cluster-seed.js'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { sleep } from '../../../../../lib/tools/chaos/experiment/cluster-interface.js'
import { readExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import { withPodLimit } from '../../../../../lib/tools/chaos/experiment/pod-limit.js'
import { skipUnlessLong } from '../../../../support/long.js'

const host = new SimulatedHost({ cluster: { nodes: 1, stores: 1 } } as any, { cast: clusterActors, seed: 1 })
host.start()

/** Creates a Job, and lets it run under a limit of five pods. */
function runJob(name: string, spec: object): void {
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'c', image: 'busybox' }] } }
  const body = { metadata: { name }, spec: { ...spec, template } }
  const task = withPodLimit(host, sleep(host, 40_000), 5)
  task.next()
  host.request({ method: 'POST', path: '/apis/batch/v1/namespaces/default/jobs', body }, 5_000)
  while (task.next().done !== true) host.tick()
}

t.test('pods that have ended do not count', async t => {
  runJob('serial', { parallelism: 3, completions: 9 })
  t.equal(host.countStored('pods').value, 9)
})

t.test('a run ends when a controller has created too many pods', async t => {
  t.throws(() => runJob('wide', { parallelism: 30 }), /at most 5 pods, and this one has reached \d+/)
})

t.test('an experiment that passes the limit has no verdict', { skip: skipUnlessLong }, async t => {
  const text = `
cluster: { nodes: 1, stores: 1, cpus: 128 }
steps:
  - fault: { action: flood, targets: [apiserver], request: create pods, rate: 500 }
  - wait: 1m
  - expect: { get: nodes, count: 1 }`
  const { result, errors } = await runInSimulator(
    readExperiment('x.yaml', text, () => []),
    { seed: 1 }
  )
  t.equal(result, 'error')
  t.match(errors[0], /at most 10000 pods/)
})
