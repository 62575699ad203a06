// Tests that a simulated run does not depend on the runs before it, although the runs of a thread share cached data.

import t from 'tap'
import { runInSimulator } from '../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { readExperiment } from '../../../../lib/tools/chaos/experiment/index.js'

const failover = [
  { fault: { action: 'kill', targets: ['store:leader'], stayDown: true } },
  { wait: { parts: 'store', where: { leads: true }, count: 1 } }
]

function runFailover(cluster: object, seed: number) {
  const text = JSON.stringify({ cluster, steps: failover })
  const experiment = readExperiment('x.yaml', text, () => '')
  return runInSimulator(experiment, { seed })
}

t.test('a seed gives the same report first and after other seeds and clusters', async t => {
  const first = await runFailover({ nodes: 1 }, 1)
  t.equal(first.result, 'passed')

  const second = await runFailover({ nodes: 1 }, 2)
  t.not(second.hash, first.hash)
  t.strictSame(await runFailover({ nodes: 1 }, 1), first, 'after another seed')

  await runFailover({ nodes: 0, kubernetesVersion: 'latest' }, 3)
  t.strictSame(await runFailover({ nodes: 1 }, 1), first, 'after another version of Kubernetes')
})
