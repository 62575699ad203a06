// Live faults: a seed draws the same ones whatever the cluster does, and what they broke is whole again afterwards.

import t from 'tap'
import { controllerNamed } from '../../../lib/kubernetes/controllers/index.js'
import { liveFaultKinds, planLiveFaults } from '../../../lib/proof/chaos/index.js'
import { Breaker } from '../../../lib/proof/live/breaker.js'
import { targetsOf } from '../../../lib/proof/live/target.js'

const actor = (address, facts = {}) => ({ address, actor: address.split('/')[1], thread: address, state: 'running', ...facts })
const status = {
  machines: ['control-0', 'control-1', 'worker-1', 'worker-2'].map(name => ({ name })),
  actors: [
    ...['control-0/controller-manager', 'control-0/store', 'control-1/store', 'root/fabric', 'worker-1/kubelet'].map(one => actor(one)),
    actor('worker-2/kubelet', { thread: 'root/kubelet-2-9' })
  ],
  leaders: { store: 'control-0/store' }
}
const planOf = (of, seed, forMs = 60_000) => planLiveFaults(seed, liveFaultKinds, targetsOf(of), { forMs, scale: 1 })

t.test('a seed draws the same, whoever leads and whatever has been started since', async t => {
  const since = [actor('control-0/job-controller', { actor: 'controller' }), actor('worker-1/c-1', { actor: 'container' })]
  const later = { ...status, actors: [...since, ...status.actors], leaders: { store: 'control-1/store' } }
  t.strictSame(planOf(later, 5), planOf(status, 5))
  t.strictNotSame(planOf(status, 6), planOf(status, 5))
})

t.test('every kind is drawn, of every component and machine, and none lifts another', async t => {
  const plan = planOf(status, 1, 3_600_000)
  for (const kind of liveFaultKinds) t.ok(plan.filter(fault => fault.kind === kind).length > 20, kind)
  const named = new Set(plan.flatMap(({ begin }) => begin.params.targets ?? []))
  const controllers = [...named].filter(name => controllerNamed(name.split('/')[1]) !== undefined)
  t.equal(controllers.length, 6, 'controllers that there are')
  t.strictSame(
    [...named].filter(name => !controllers.includes(name)).sort(),
    [...status.machines.map(({ name }) => name), ...status.actors.map(({ address }) => address), 'root/kubelet-2-9']
      .filter(name => name !== 'root/fabric')
      .sort()
  )
  const ends = plan.filter(({ end }) => end !== undefined)
  const lifted = ends.filter((fault, at) =>
    ends
      .slice(at + 1, at + 20)
      .some(other => other.atMs < fault.atMs + fault.lastsMs && JSON.stringify(other.end) === JSON.stringify(fault.end))
  )
  t.strictSame(lifted, [])
  t.ok(
    plan.every(({ kind, end }) => ['kill', 'kill-thread', 'clock-jump'].includes(kind) || end !== undefined),
    'what does not end by itself is ended'
  )
})

t.test('told to stop while a fault begins, it ends that one and begins no other', async t => {
  const stopping = new AbortController()
  const calls = []
  const target = {
    async call({ params }) {
      calls.push(params.action)
      stopping.abort()
    }
  }
  const plan = planLiveFaults(1, ['pause-thread'], targetsOf(status), { forMs: 60_000, scale: 1 }).map(fault => ({ ...fault, atMs: 0 }))
  await new Breaker(target).run(plan, 60_000, stopping.signal)
  t.strictSame(calls, ['pause', 'resume', 'heal'])
})
