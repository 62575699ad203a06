// Tests that a cluster with three control machines keeps working without any one of them.

import t from 'tap'
import { Cluster, conditionOf, inDefault, podOf } from './simulated-cluster.js'

const machines = ['control-0', 'control-1', 'control-2']

for (const action of ['kill', 'pause', 'partition'])
  for (const machine of machines)
    t.test(`new pods start within a minute after a ${action} of ${machine}`, async t => {
      const cluster = new Cluster({ nodes: 2, apiservers: 3, controllerManagers: 3, schedulers: 3 })
      const others = machines.filter(other => other !== machine)
      const apiserver = `${others[0]}/apiserver`
      const template = { ...podOf('web'), metadata: { labels: { app: 'web' } } }
      const spec = { replicas: 2, selector: { matchLabels: { app: 'web' } }, template }
      const create = () =>
        cluster.send(
          'POST',
          '/apis/apps/v1/namespaces/default/replicasets',
          { metadata: { name: 'web' }, spec },
          apiserver
        )
      const pods = () => JSON.parse(cluster.send('GET', `${inDefault}/pods`, undefined, apiserver).text).items ?? []
      cluster.wait(5)
      const startedMs = cluster.world.nowMs
      cluster.inject(action, machine, action === 'kill' ? { stayDown: true } : {})
      cluster.until('the ReplicaSet exists', () => [201, 409].includes(create().status))
      cluster.until('two pods are ready', () => pods().filter(pod => conditionOf(pod, 'Ready') === 'True').length >= 2)
      const seconds = (cluster.world.nowMs - startedMs) / 1000
      t.ok(seconds <= 60, `${seconds} s`)
    })

for (const timing of ['kubernetes', 'quick'])
  t.test(`with ${timing} timing, Ready is Unknown for a node whose API server has lost the store`, async t => {
    const cluster = new Cluster({ nodes: 1, apiservers: 3, controllerManagers: 3, timing })
    cluster.wait(5)
    cluster.inject('partition', ['control-0', 'control-1,control-2'])
    cluster.wait(150)
    const node = JSON.parse(cluster.send('GET', '/api/v1/nodes/worker-1', undefined, 'control-1/apiserver').text)
    t.equal(conditionOf(node, 'Ready'), 'Unknown')
  })

for (const [timing, seconds] of [
  ['kubernetes', 7],
  ['quick', 3]
])
  t.test(
    `with ${timing} timing, an update gets 504 after ${seconds} s if the store's leader has just died`,
    async t => {
      const cluster = new Cluster({ nodes: 0, timing })
      const configMaps = `${inDefault}/configmaps`
      const created = cluster.request('POST', configMaps, { metadata: { name: 'a' } })
      cluster.inject('kill', 'store:leader', { stayDown: true })
      const response = cluster.send('PUT', `${configMaps}/a`, { ...created, data: { a: 'b' } })
      t.hasStrict(response, { status: 504, seconds })
    }
  )
