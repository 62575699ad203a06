// Tests `Chaos` with a fake runtime. It covers the cost of faults on many nodes, fault durations, and link faults.

import t from 'tap'
import { Chaos } from '../../lib/faults/threads/index.js'
import { noFaults } from '../../lib/runtime/threads/index.js'
import { Whereabouts } from '../../lib/runtime/threads/main/whereabouts.js'

/** Creates a cluster with one kubelet thread per node. `reads` counts how often a component's address is read. */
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
  // A fault's timer does not keep the process alive, so this timer has to.
  const timeIsUp = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const bound = setTimeout(() => reject(new Error('no fault ended')), 30_000)
      seen.onRelease = () => resolve(clearTimeout(bound))
    })
  return { chaos, runtime, machines, seen, timeIsUp }
}

t.test('killing every node does not scan all components once per node', async t => {
  const { chaos, machines, seen } = clusterOf(200)
  await Promise.all(machines.map(machine => chaos.kill(machine, { stayDown: true })))
  t.equal(chaos.held.length, 200)
  t.ok(seen.reads <= 10 * 200, `the number of reads is linear in the number of nodes (${seen.reads} reads)`)
})

t.test('a target reflects the actors that started or exited since it was last resolved', async t => {
  const { chaos, runtime } = clusterOf(2)
  const [handle, address] = [runtime.where.named('worker-1/kubelet'), 'worker-1/web']
  const parts = (): number => chaos.targets.named('worker-1').parts.length
  t.equal(parts(), 1)
  runtime.where.place(handle, address, 'container', 'worker-1/kubelet')
  t.equal(parts(), 2)
  runtime.where.forget(handle, address)
  t.equal(parts(), 1)
})

t.test('the timer of a healed kill does not end a later kill with the same ID', async t => {
  const { chaos, timeIsUp } = clusterOf(1)
  await chaos.kill('worker-1', { forMs: 50 }, 'mine')
  const isUp = timeIsUp()
  await Promise.all([chaos.release('mine'), chaos.kill('worker-1', { stayDown: true }, 'mine')])
  await isUp
  t.ok(chaos.isHeld('worker-1/kubelet'))
})

t.test('machines killed under one fault ID each stay down for their own duration', async t => {
  const { chaos, timeIsUp } = clusterOf(2)
  t.teardown(() => chaos.stop())
  const isUp = timeIsUp()
  await Promise.all([chaos.kill('worker-1', { forMs: 1 }, 'mine'), chaos.kill('worker-2', { forMs: 600_000 }, 'mine')])
  await isUp
  t.strictSame([chaos.isHeld('worker-1/kubelet'), chaos.isHeld('worker-2/kubelet')], [false, true])
})

t.test('links can be cut, slowed and healed on a standalone runtime', async t => {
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
