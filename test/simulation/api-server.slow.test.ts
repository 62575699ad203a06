// Tests what the clients of an API server see when it restarts or loses its store.

import t from 'tap'
import { Cluster, inDefault } from './simulated-cluster.js'

const configMaps = `${inDefault}/configmaps`
const followers = 'control-1/store,control-2/store'

/** Returns the first event of a watch that starts at a revision. */
function firstEventSince(cluster: Cluster, revision: string) {
  const events = []
  cluster.resultOf(
    cluster.host.watch(`${configMaps}?watch=1&timeoutSeconds=1&resourceVersion=${revision}`, 5000, event =>
      events.push(event)
    )
  )
  return events[0]
}

t.test('a restarted API server cannot resume a watch from before its start', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const { resourceVersion } = cluster.request('POST', configMaps, { metadata: { name: 'first' } }).metadata
  cluster.request('POST', configMaps, { metadata: { name: 'second' } })
  t.hasStrict(firstEventSince(cluster, resourceVersion), { type: 'ADDED', object: { metadata: { name: 'second' } } })
  cluster.inject('kill', 'control-0/apiserver')
  cluster.wait(2)
  t.hasStrict(firstEventSince(cluster, resourceVersion), { type: 'ERROR', object: { code: 410, reason: 'Expired' } })
})

t.test('without a quorum, the health checks fail, and requests time out', async t => {
  const cluster = new Cluster({ nodes: 0 })
  t.equal(cluster.send('GET', '/readyz').status, 200)
  cluster.inject('kill', followers, { stayDown: true })
  cluster.wait(3)
  for (const probe of ['readyz', 'livez', 'healthz'])
    t.match(cluster.send('GET', `/${probe}`).text, /^\[-\]etcd failed/m, probe)
  t.hasStrict(cluster.send('GET', '/livez?exclude=etcd'), { status: 200, seconds: 0 })
  t.hasStrict(cluster.send('GET', `${configMaps}?resourceVersion=0`), { status: 200, seconds: 0 })
  t.hasStrict(cluster.send('POST', configMaps, { metadata: { name: 'late' } }), { status: 504, seconds: 34 })
  t.hasStrict(cluster.send('DELETE', `${inDefault}/serviceaccounts/default`), { status: 504, seconds: 34 })
  t.hasStrict(cluster.send('GET', inDefault), { status: 504, seconds: 60 })
})

t.test('without a quorum, watches end after half a minute, and the cache is loaded again when it returns', async t => {
  const cluster = new Cluster({ nodes: 0 })
  const { resourceVersion } = cluster.request('POST', configMaps, { metadata: { name: 'first' } }).metadata
  const watch = cluster.host.watch(`${configMaps}?watch=1`, 600_000, () => undefined)
  cluster.wait(3)
  cluster.inject('pause', followers, { forMs: 45_000 })
  const seconds = cluster.until('the watch ends', () => watch.done)
  t.ok(seconds >= 30 && seconds <= 40, `${seconds} s`)
  t.ok(watch.value.ok, 'it ends without an error')
  t.match(cluster.send('GET', `${configMaps}?resourceVersion=0`).text, /storage is \(re\)initializing.*"code":429/)
  t.equal(
    cluster.resultOf(
      cluster.host.watch(`${configMaps}?watch=1&resourceVersion=${resourceVersion}`, 5000, () => undefined)
    ).error.code,
    429
  )

  cluster.until('the cache serves', () => cluster.send('GET', `${configMaps}?resourceVersion=0`).status === 200, 30)
  t.hasStrict(firstEventSince(cluster, resourceVersion), { type: 'ERROR', object: { code: 410 } })
})

t.test('a watch survives a shorter loss of the quorum, and a long pause of its API server', async t => {
  const cluster = new Cluster({ nodes: 0 })
  const names = []
  const watch = cluster.host.watch(`${configMaps}?watch=1`, 600_000, ({ object }) => names.push(object.metadata.name))
  cluster.wait(1)
  cluster.inject('pause', followers, { forMs: 20_000 })
  cluster.wait(25)
  cluster.inject('pause', 'control-0/apiserver', { forMs: 60_000 })
  cluster.wait(65)
  cluster.request('POST', configMaps, { metadata: { name: 'later' } })
  cluster.wait(1)
  t.notOk(watch.done)
  t.ok(names.includes('later'))
})

t.test('the Service kubernetes lists every API server, and drops one whose lease has expired', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1, apiservers: 3 })
  const addresses = () => cluster.get(`${inDefault}/endpoints/kubernetes`).subsets[0].addresses
  cluster.until('three servers are listed', () => addresses().length === 3, 10)
  const all = addresses()
  cluster.inject('kill', 'control-2/apiserver', { stayDown: true })
  cluster.wait(10)
  t.strictSame(addresses(), all)
  cluster.wait(12)
  t.strictSame(addresses(), all.slice(0, 2))
})

t.test('an API server whose clock jumps does not drop the others from the Service kubernetes', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1, apiservers: 3 })
  const revision = () => cluster.get(`${inDefault}/endpoints/kubernetes`).metadata.resourceVersion
  cluster.wait(5)
  const before = revision()
  for (const machine of ['control-0', 'control-1', 'control-2']) {
    cluster.inject('jump', machine, { byMs: 30_000 })
    cluster.wait(4)
  }
  t.equal(revision(), before)
})

t.test('all informers of a standby scheduler leave a frozen API server within a minute', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1, apiservers: 2, schedulers: 2 })
  const [standby] = cluster.host.cluster.parts().filter(({ role, leads }) => role === 'scheduler' && !leads)
  const local = standby.address.replace('scheduler', 'apiserver')
  const other = local === 'control-0/apiserver' ? 'control-1/apiserver' : 'control-0/apiserver'
  const countWatches = (apiserver: string): number =>
    cluster.world.client.call(apiserver, 1000, 'watches').value.watches.filter(({ from }) => from === standby.address)
      .length
  cluster.wait(1)
  const count = countWatches(local)
  t.ok(count > 5)
  cluster.inject('pause', local)
  cluster.wait(60)
  t.equal(countWatches(other), count)
})
