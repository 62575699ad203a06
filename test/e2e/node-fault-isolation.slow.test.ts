// Tests nodes that share threads. A fault in one machine must not affect any other, as if each machine had its own
// threads.

import t from 'tap'
import { TestCluster, until } from './cli-cluster-harness.js'

t.test('killing, pausing or cutting off a machine does not affect other machines in the same thread', async t => {
  const cluster = await TestCluster.up({ args: ['--nodes', '12', '--stores', '1', '--node-grace', '4s'] })
  t.teardown(async () => {
    await cluster.end()
    cluster.remove()
  })
  const [cut, paused, killed] = ['worker-10', 'worker-11', 'worker-12'] as const
  const faultedNodes = [cut, paused, killed]
  const node = (name: string): string => `node/${name}`
  const getRestartCounts = async (): Promise<Record<string, number>> =>
    Object.fromEntries((await cluster.status()).actors.map(({ address, restarts }) => [address, restarts]))
  const restartsBefore = await getRestartCounts()

  await cluster.kabukiOk('chaos', 'kill', killed, '--stay-down')
  await cluster.kabukiOk('chaos', 'pause', paused)
  await cluster.kabukiOk('chaos', 'cut', cut)
  const { machines, actors } = await cluster.status()
  const stateOf = (name: string): string | undefined => machines.find(machine => machine.name === name)?.state
  t.strictSame(['worker-9', cut, paused, killed].map(stateOf), ['up', 'up', 'paused', 'down'])
  const threadOf = (address: string): string | undefined => actors.find(actor => actor.address === address)?.thread
  t.equal(
    threadOf(`${paused}/kubelet`),
    threadOf('worker-9/kubelet'),
    'the paused kubelet shares its thread with a healthy one'
  )
  await cluster.kubectlOk('wait', '--for=condition=Ready=Unknown', ...faultedNodes.map(node))
  await cluster.kubectlOk('wait', '--for=condition=Ready', node('worker-9'))

  await cluster.kabukiOk('chaos', 'resume', killed)
  await cluster.kabukiOk('chaos', 'resume', paused)
  await cluster.kabukiOk('chaos', 'heal')
  await cluster.kubectlOk('wait', '--for=condition=Ready', '--all', 'nodes')
  const restartsAfter = await until('the killed kubelet has restarted', async () => {
    const after = await getRestartCounts()
    return (after[`${killed}/kubelet`] ?? 0) > 0 && after
  })
  for (const name of ['worker-9', cut, paused])
    t.equal(
      restartsAfter[`${name}/kubelet`],
      restartsBefore[`${name}/kubelet`],
      `the kubelet of ${name} did not restart`
    )
})
