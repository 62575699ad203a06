// Tests that both hosts report a controller manager that resumes beside its successor as a second leader.

import t from 'tap'
import { runInSimulator } from '../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { readExperiment } from '../../lib/tools/chaos/experiment/index.js'
import { TestCluster, until } from './cli-cluster-harness.js'

for (const role of ['controller-manager', 'scheduler'])
  t.test(`in the simulator, a ${role} leads while it acts, and ${role}:leader is the successor`, async t => {
    const leaders = count => `{ parts: ${role}, where: { leads: true }, count: ${count} }`
    const text = `cluster: { nodes: 0, stores: 1, controllerManagers: 2, schedulers: 2 }
steps:
  - wait: 1s
  - fault: { action: pause, targets: ['${role}:leader'], id: nap }
  - expect: ${leaders(0)}
  - wait: ${leaders(1)}
  - fault: { action: pause, targets: ['${role}:leader'], id: successor }
  - fault: { action: heal, targets: [nap] }
  - expect: { parts: ${role}, where: { state: paused, isElected: true }, count: 1 }
  - fault: { action: heal, targets: [successor] }
  - expect: ${leaders(2)}
  - wait: ${leaders(1)}`
    const { checks, errors } = await runInSimulator(
      readExperiment('x.yaml', text, () => ''),
      { seed: 1 }
    )
    t.strictSame([...errors, ...checks.filter(({ result }) => result !== 'passed')], [])
  })

t.test('on threads, status and why name both leaders, and controller-manager:leader is the successor', async t => {
  const timing = ['--leader-elect-lease-duration', '25s', '--leader-elect-renew-deadline', '24s']
  const cluster = await TestCluster.up({
    args: ['--nodes', '0', '--stores', '1', '--controller-managers', '2', ...timing]
  })
  t.teardown(() => cluster.end('SIGKILL'))
  const leaderOf = async () => (await cluster.status()).leaders['controller-manager']
  const old = await leaderOf()
  await cluster.kabukiOk('chaos', 'pause', old)
  await cluster.kabukiOk('clock', 'advance', '1m')
  await until('the standby leads', async () => (await leaderOf()) !== old)
  const successor = await leaderOf()
  await cluster.kabukiOk('chaos', 'resume', old)
  const status = JSON.parse((await cluster.kabuki('status', '-o', 'json')).stdout)
  t.strictSame(status.actingLeaders['controller-manager'], [successor, old])
  const { stdout } = await cluster.kabuki('status')
  t.match(stdout, /controller-manager control-\d and control-\d/)
  t.match(stdout, 'controller-manager has 2 leaders')
  for (const subject of ['controller-manager', old])
    t.match((await cluster.kabukiOk('why', subject)).replaceAll(/\s+/g, ' '), 'act as the leader at the same time')
  await cluster.kabukiOk('chaos', 'pause', 'controller-manager:leader')
  t.strictSame((await cluster.status()).actingLeaders['controller-manager'], [old])
})
