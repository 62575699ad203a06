// Chaos over a runtime that only notes what it is told: what a fault on many nodes costs, whose time ends what, and the links.

import t from 'tap'
import { Chaos } from '../../lib/faults/threads/index.js'
import { noFaults } from '../../lib/runtime/threads/index.js'
import { Whereabouts } from '../../lib/runtime/threads/main/whereabouts.js'

/** Each node has a kubelet in a thread of its own. `reads` counts how often one of them was looked at in the plan. */
function clusterOf(nodes: number) {
  const where = new Whereabouts()
  const machines = Array.from({ length: nodes }, (_, at) => `worker-${at + 1}`)
  const seen = { reads: 0, onRelease: (): void => {} }
  const components = machines.map((machine, ordinal) => {
    const thread = `${machine}/kubelet`
    const handle: any = { ordinal, name: thread, actors: new Map(), paused: false }
    where.add(handle)
    where.place(handle, thread, 'kubelet', `root/${machine}`)
    return {
      actor: 'kubelet',
      thread,
      get address() {
        seen.reads++
        return thread
      }
    }
  })
  const runtime: any = { where, faults: noFaults, deliver() {}, killThread() {}, setFaults: faults => Object.assign(runtime, { faults }) }
  const chaos = new Chaos({ runtime, machines, components, supervisorOf: machine => `root/${machine}`, released: () => seen.onRelease() })
  // The timer of a fault does not keep the process alive, so this one does.
  const timeIsUp = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const bound = setTimeout(() => reject(new Error('no fault ended')), 30_000)
      seen.onRelease = () => resolve(clearTimeout(bound))
    })
  return { chaos, runtime, machines, seen, timeIsUp }
}

t.test('a fault on every node does not go through all parts for each', async t => {
  const { chaos, machines, seen } = clusterOf(200)
  await Promise.all(machines.map(machine => chaos.kill(machine, { stayDown: true })))
  t.equal(chaos.held.length, 200)
  t.ok(seen.reads <= 10 * 200, `${seen.reads} reads`)
})

t.test('a target has what was started and has ended since it was last named', async t => {
  const { chaos, runtime } = clusterOf(2)
  const [handle, address] = [runtime.where.named('worker-1/kubelet'), 'worker-1/web']
  const parts = (): number => chaos.targets.named('worker-1').parts.length
  t.equal(parts(), 1)
  runtime.where.place(handle, address, 'container', 'worker-1/kubelet')
  t.equal(parts(), 2)
  runtime.where.forget(handle, address)
  t.equal(parts(), 1)
})

t.test('the time of a kill that was healed does not end a later one of the same id', async t => {
  const { chaos, timeIsUp } = clusterOf(1)
  await chaos.kill('worker-1', { forMs: 50 }, 'mine')
  const isUp = timeIsUp()
  await Promise.all([chaos.release('mine'), chaos.kill('worker-1', { stayDown: true }, 'mine')])
  await isUp
  t.ok(chaos.isHeld('worker-1/kubelet'))
})

t.test('of the machines that one fault turns off, each stays down for its own time', async t => {
  const { chaos, timeIsUp } = clusterOf(2)
  t.teardown(() => chaos.stop())
  const isUp = timeIsUp()
  await Promise.all([chaos.kill('worker-1', { forMs: 1 }, 'mine'), chaos.kill('worker-2', { forMs: 600_000 }, 'mine')])
  await isUp
  t.strictSame([chaos.isHeld('worker-1/kubelet'), chaos.isHeld('worker-2/kubelet')], [false, true])
})

t.test('a program with a runtime of its own cuts, slows and heals', async t => {
  const { chaos, runtime } = clusterOf(3)
  await chaos.cut('worker-1', 'worker-2')
  await chaos.slow('worker-3', undefined, 5)
  await chaos.heal('worker-3', 'worker-1')
  t.strictSame(runtime.faults, {
    cut: ['worker-1>worker-2', 'worker-2>worker-1'],
    slowMs: { 'worker-3>worker-2': 5, 'worker-2>worker-3': 5 }
  })
  await t.rejects(chaos.cut('worker-4', undefined), /there is no machine "worker-4"/)
  await chaos.heal(undefined, undefined)
  t.strictSame(runtime.faults, noFaults)
})
