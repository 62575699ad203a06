// Tests that one bad store member stalls a third of the requests, because upstream's API server asks all in turn.

import t from 'tap'
import { Cluster, inDefault } from './simulated-cluster.js'

const configMaps = `${inDefault}/configmaps`

/** Starts a cluster whose API server and store leader are on control-0, and lets a fault take effect. */
function startWithFault(options: object, action: string, targets: string[], faultOptions = {}): Cluster {
  const cluster = new Cluster({ nodes: 0, ...options })
  cluster.request('POST', configMaps, { metadata: { name: 'read' } })
  cluster.wait(2) // A controller's own ConfigMap would otherwise find the fault first.
  cluster.inject(action, targets, faultOptions)
  cluster.wait(10)
  return cluster
}

const write = (cluster: Cluster, apiserver?: string) =>
  cluster.send('POST', configMaps, { metadata: { generateName: 'write-' } }, apiserver)
const read = (cluster: Cluster) => cluster.send('GET', `${configMaps}/read`)

/** Sends requests one after the other, and counts those that take a second or more. */
function countStalls(cluster: Cluster, count: number, send: (cluster: Cluster) => { seconds: number }): number {
  let stalls = 0
  for (let sent = 0; sent < count; sent++) {
    if (send(cluster).seconds >= 1) stalls++
    cluster.wait(0.5)
  }
  return stalls
}

t.test('a follower with a slow disk stalls a third of the requests until it is healed', async t => {
  const cluster = startWithFault({}, 'slow-disk', ['control-2/store'], { delayMs: 2000 })
  // The components' own requests take their turns at the members too.
  const stalledWrites = countStalls(cluster, 12, write)
  t.ok(stalledWrites >= 3 && stalledWrites <= 6, `${stalledWrites} of 12 writes stall`)
  const stalledReads = countStalls(cluster, 30, read)
  t.ok(stalledReads >= 5 && stalledReads <= 15, `${stalledReads} of 30 reads stall`)
  cluster.inject('heal', [], { all: true })
  cluster.wait(5)
  t.equal(countStalls(cluster, 6, write), 0)
})

t.test('a follower that is cut off from its leader stalls the requests of an API server that reaches both', async t => {
  const cluster = startWithFault({ apiservers: 2 }, 'partition', ['control-0', 'control-2'])
  const writes = Array.from({ length: 6 }, () => write(cluster, 'control-1/apiserver'))
  t.strictSame(new Set(writes.map(({ status, seconds }) => `${status} ${seconds}`)), new Set(['201 0', '201 7']))
})

t.test('a killed follower stalls nothing', async t => {
  const cluster = startWithFault({}, 'kill', ['control-2/store'], { stayDown: true })
  t.equal(countStalls(cluster, 6, write), 0)
})

t.test('a silent follower stalls requests only until its connection closes', async t => {
  const cluster = startWithFault({}, 'pause', ['control-2/store'])
  t.ok(countStalls(cluster, 9, write) > 0)
  t.equal(countStalls(cluster, 6, write), 0)
})

t.test('reads wait while a member with a slow disk commits its backend', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  cluster.request('POST', configMaps, { metadata: { name: 'read' } })
  cluster.inject('slow-disk', ['control-0/store'], { delayMs: 1500 })
  // A member learns from its first save that its disk is slow.
  write(cluster)
  write(cluster)
  cluster.wait(0.2)
  t.ok(read(cluster).seconds >= 2, 'a read waits for two syncs')
})
