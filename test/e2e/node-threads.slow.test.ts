// Tests how a fault in one kubelet affects the other kubelets and an open port-forward. It runs both with one thread
// per kubelet and with a single shared thread.

import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { Client } from '../../lib/testing/index.js'
import { skipUnlessLong } from '../support/long.js'
import { TestCluster, until } from './cli-cluster-harness.js'

/**
 * How long the test waits to confirm that no response arrives. A slow machine can only delay responses further, so it
 * cannot make this check fail.
 */
const stalledMs = 500
const pod =
  '{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {nodeName: worker-1, containers: [{name: web, image: nginx}]}}'

async function up(t: Test, ...args: string[]): Promise<TestCluster> {
  const cluster = await TestCluster.up({ args: ['--nodes', '2', '--stores', '1', ...args] })
  t.teardown(async () => {
    await cluster.end()
    cluster.remove()
  })
  return cluster
}

const threadsOf = async (cluster: TestCluster): Promise<string[]> =>
  (await cluster.status()).threads
    .map(({ name, state }) => `${name} ${state}`)
    .filter(line => /kubelet|kube-proxy|nodes/.test(line))
    .sort()

async function assertPauseStallsPortForward(t: Test, cluster: TestCluster): Promise<void> {
  const client = new Client(cluster.kubeconfig)
  t.teardown(() => client.close())
  await until('the pod is created', () => client.apply(pod))
  const web = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web' } }
  await client.until<any>(web, current => current?.status?.containerStatuses?.[0].ready === true)
  const forward = cluster.kubectlProcess('port-forward', 'pod/web', ':80')
  t.teardown(() => void forward.kill())
  let output = ''
  forward.stdout?.on('data', text => (output += text))
  const port = await until('kubectl is forwarding the port', async () => /127\.0\.0\.1:(\d+) ->/.exec(output)?.[1])
  const socket = connect(Number(port), '127.0.0.1').on('error', () => undefined)
  t.teardown(() => void socket.destroy())
  let received = ''
  socket.on('data', text => (received += text))
  const request = (): boolean => socket.write('GET / HTTP/1.1\r\nHost: web\r\n\r\n')
  const responses = (): number => received.split('HTTP/1.1 200').length - 1
  request()
  await until('the first response comes', async () => responses() === 1)
  await cluster.kabukiOk('chaos', 'pause', 'worker-1/kubelet')
  request()
  await sleep(stalledMs)
  t.equal(responses(), 1, 'an open connection stalls')
  await cluster.kabukiOk('chaos', 'resume', 'worker-1/kubelet')
  await until('the second response comes', async () => responses() === 2)
}

t.test('by default each kubelet and kube-proxy has its own thread', { skip: skipUnlessLong }, async t => {
  const cluster = await up(t)
  await assertPauseStallsPortForward(t, cluster)
  await cluster.kabukiOk('chaos', 'pause', 'worker-2/kubelet')
  await cluster.kabukiOk('chaos', 'kill', 'worker-1', '--stay-down')
  t.strictSame(await threadsOf(cluster), ['worker-2/kube-proxy running', 'worker-2/kubelet paused'])
})

t.test('with --node-threads one, all nodes share a thread', async t => {
  const cluster = await up(t, '--node-threads', 'one')
  t.strictSame(await threadsOf(cluster), ['root/nodes-1-2 running'])
  await assertPauseStallsPortForward(t, cluster)
})
