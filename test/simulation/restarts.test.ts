// Tests how long components need to come back.

import t from 'tap'
import { Cluster } from './simulated-cluster.js'

const apiserver = 'control-0/apiserver'
const kubelet = 'worker-1/kubelet'
const small = { nodes: 1, stores: 1 }

/** Returns the time in seconds, rounded to a tenth. */
function secondsUntilRunning({ world }: Cluster, address: string): number {
  const startedMs = world.nowMs
  world.runUntil(() => world.isRunning(address), startedMs + 10_000)
  return Math.round((world.nowMs - startedMs) / 100) / 10
}

t.test('a killed API server refuses requests, and then holds them while it warms up', async t => {
  const cluster = new Cluster(small)
  cluster.inject('kill', apiserver)
  cluster.wait(1)
  t.throws(() => cluster.send('GET', '/api/v1/namespaces'), /did not respond/)
  cluster.wait(0.5)
  t.hasStrict(cluster.send('GET', '/api/v1/namespaces'), { status: 200, seconds: 2 })
})

t.test('a resumed component needs only the time of its start', async t => {
  const cluster = new Cluster(small)
  cluster.inject('kill', kubelet)
  t.equal(secondsUntilRunning(cluster, kubelet), 2.2)
  cluster.inject('kill', kubelet, { stayDown: true })
  cluster.wait(5)
  cluster.inject('resume', kubelet)
  t.equal(secondsUntilRunning(cluster, kubelet), 1.2)
})

t.test('a kill waits for a component that is restarting', async t => {
  const cluster = new Cluster(small)
  cluster.inject('kill', kubelet)
  cluster.wait(0.1)
  t.match(cluster.inject('kill', kubelet).done, /is restarted by its supervisor/)
  t.equal(secondsUntilRunning(cluster, kubelet), 2.2)
})

t.test('with quick timing, a killed component is back at once', async t => {
  const cluster = new Cluster({ ...small, timing: 'quick' })
  cluster.inject('kill', apiserver)
  t.equal(secondsUntilRunning(cluster, apiserver), 0)
  t.hasStrict(cluster.send('GET', '/api/v1/namespaces'), { status: 200, seconds: 0 })
})
