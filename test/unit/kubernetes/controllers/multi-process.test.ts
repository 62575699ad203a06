// Tests controller managers that run in different processes of the same cluster.

import t from 'tap'
import { controllerManager } from '../../../../actors/controller-manager.js'
import { resources } from '../../../../lib/kubernetes/client/index.js'
import type { Lease } from '../../../../lib/kubernetes/kinds/index.js'
import { ControllerTestCluster } from './fixture-cluster.js'

const holderOf = (cluster: ControllerTestCluster): string | undefined =>
  cluster.all<Lease>(resources.leases).find(({ metadata }) => metadata.name === 'kube-controller-manager')?.spec
    ?.holderIdentity

t.test(
  'a new controller manager process waits for the Lease of its predecessor to expire, because the predecessor may still be running',
  async t => {
    const cluster = new ControllerTestCluster({ seed: 1, manager: { startId: 'first' } })
    const { world, apiservers } = cluster
    const address = 'control-0/controller-manager'
    const old = cluster
      .all<Lease>(resources.leases)
      .find(({ metadata }) => metadata.name === 'kube-controller-manager') as Lease
    t.equal(old.spec?.holderIdentity, `${address}_first`)
    world.killActor(address)
    world.start(address, controllerManager, { apiservers, startId: 'second' })
    world.run(world.nowMs + 9_000)
    t.equal(holderOf(cluster), `${address}_first`)
    cluster.until('the new process is the leader', () => holderOf(cluster) === `${address}_second`)
  }
)

t.test(
  'each controller manager sends network policies to the network layer of its own machine, whether or not it is the leader',
  async t => {
    const notified = new Set<string>()
    const optionsOf = (machine: string) => ({ isShared: true, fabric: `${machine}/fabric` as never })
    const cluster = new ControllerTestCluster({ seed: 1, manager: { options: optionsOf('a') } })
    const { world, apiservers } = cluster
    const fence = (ctx: { self: string }): void => void notified.add(ctx.self)
    for (const machine of ['a', 'b'])
      world.start(`${machine}/fabric`, { name: 'fabric', init: () => ({}), on: { fence } } as never, {} as never)
    world.start('b/controller-manager', controllerManager, { apiservers, options: optionsOf('b') })
    const fabricsNotifiedOf = (name: string): boolean[] => {
      world.run(world.nowMs + 20_000)
      notified.clear()
      cluster.call(client =>
        client.create(resources.networkPolicies, {
          metadata: { namespace: 'default', name },
          spec: { podSelector: {} }
        })
      )
      world.run(world.nowMs + 1_000)
      return ['a/fabric', 'b/fabric'].map(fabric => notified.has(fabric))
    }
    t.strictSame(fabricsNotifiedOf('one'), [true, true])
    t.notOk(world.isRunning('b/serviceaccount-controller'), 'the other controllers run only on the leader')

    world.setActorPaused('control-0/controller-manager', true)
    cluster.until('the second manager is the leader', () => holderOf(cluster) === 'b/controller-manager')
    world.setActorPaused('control-0/controller-manager', false)
    cluster.until('the deposed manager exits', () => !world.isRunning('control-0/controller-manager'))
    world.restart(() => true)
    t.strictSame(fabricsNotifiedOf('two'), [true, true])
    world.killActor('b/controller-manager')
    cluster.until('the first manager is the leader again', () => holderOf(cluster) === 'control-0/controller-manager')
  }
)
