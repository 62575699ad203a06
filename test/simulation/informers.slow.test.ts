// Tests how the informers of the built-in components list, and how they recover from an outage of the API server.

import t from 'tap'
import { Cluster, conditionOf, inDefault } from './simulated-cluster.js'

for (const [component, resource, hitsOn134] of [
  ['control-0/scheduler', 'pods', 1],
  ['control-0/controller-manager', 'pods', 0]
])
  for (const [kubernetesVersion, hits] of [
    ['1.34', hitsOn134],
    ['1.35', 0]
  ])
    t.test(
      `a restarted ${component} of ${kubernetesVersion} ${hits === 0 ? 'cannot' : 'can'} get an old list`,
      async t => {
        const cluster = new Cluster({ nodes: 1, stores: 1, kubernetesVersion })
        cluster.runPod('web')
        cluster.inject('api', component, { verb: 'list', resource, stale: 1 })
        cluster.inject('kill', component)
        cluster.wait(25)
        const { faults } = cluster.resultOf(cluster.host.faults())
        t.equal(faults.find(({ fault }) => fault.action === 'api').hits, hits)
      }
    )

function secondsUntilPodRuns(cluster: Cluster, name: string): number {
  cluster.until('the API server is ready', () => cluster.try('GET', '/readyz').ok)
  cluster.createPod(name)
  return cluster.until(
    'the pod is ready',
    () => conditionOf(cluster.get(`${inDefault}/pods/${name}`), 'Ready') === 'True'
  )
}

t.test('components need seconds to recover from a restart of the API server', async t => {
  const cluster = new Cluster({ nodes: 1, stores: 1 })
  cluster.runPod('first')
  cluster.wait(5)
  cluster.inject('kill', 'control-0/apiserver')
  const seconds = secondsUntilPodRuns(cluster, 'second')
  t.ok(seconds >= 2 && seconds <= 8, `${seconds} s`)
})

t.test('after a long outage, the kubelets need over half a minute to watch again', async t => {
  const cluster = new Cluster({ nodes: 5, stores: 1 })
  cluster.inject('kill', 'control-0/apiserver', { forMs: 300_000 })
  cluster.wait(301)
  for (let index = 1; index <= 5; index++) cluster.createPod(`p${index}`, { nodeName: `worker-${index}` })
  const haveStarted = () => cluster.get(`${inDefault}/pods`).items.every(({ status }) => status.phase === 'Running')
  const seconds = cluster.until('the pods run', haveStarted, 125)
  t.ok(seconds > 30, `it takes ${seconds} s`)
})

t.test('with quick timing, a pod starts within 30 s after any number of outages, however long they are', async t => {
  const cluster = new Cluster({ nodes: 2, stores: 1, timing: 'quick' })
  for (const [index, downSeconds] of [1, 1, 1, 8, 40, 1, 100].entries()) {
    cluster.inject('kill', 'control-0/apiserver', { forMs: downSeconds * 1000 })
    cluster.wait(downSeconds)
    const seconds = secondsUntilPodRuns(cluster, `pod-${index}`)
    t.ok(seconds <= 25, `${seconds} s after ${downSeconds} s`)
  }
})

t.test('a component lists again after its watch is reset', async t => {
  const cluster = new Cluster({ nodes: 1, stores: 1 })
  cluster.wait(5)
  cluster.inject('api', 'worker-1/kubelet', { verb: 'list', resource: 'pods', delayMs: 1 })
  cluster.inject('api', 'worker-1/kubelet', { resource: 'pods', watch: 'reset', times: 1 })
  cluster.wait(3)
  const { faults } = cluster.resultOf(cluster.host.faults())
  t.equal(faults.find(({ fault }) => fault.verb !== undefined).hits, 1)
})
