// Tests `Chaos` with a fake runtime. It covers the cost of faults on many nodes, fault durations, and link faults.

import t from 'tap'
import { Chaos } from '../../../../lib/faults/threads/index.js'
import { noFaults } from '../../../../lib/runtime/threads/index.js'
import { ThreadRegistry } from '../../../../lib/runtime/threads/main/thread-registry.js'

/** Creates a cluster with one kubelet thread per node. `reads` counts how often a component's address is read. */
function fakeCluster(nodes: number) {
  const where = new ThreadRegistry()
  const machines = Array.from({ length: nodes }, (_, at) => `worker-${at + 1}`)
  const spy = { reads: 0, onRelease: (): void => {} }
  const components = machines.map((machine, ordinal) => {
    const thread = `${machine}/kubelet`
    const handle: any = { ordinal, name: thread, actors: new Map(), paused: false }
    where.add(handle)
    where.place(handle, thread, 'kubelet', `root/${machine}`)
    return {
      actor: 'kubelet',
      thread,
      get address() {
        spy.reads++
        return thread
      }
    }
  })
  const runtime: any = {
    where,
    faults: noFaults,
    deliver() {},
    record() {},
    killThread() {},
    setFaults: faults => Object.assign(runtime, { faults })
  }
  const chaos = new Chaos({
    runtime,
    machines,
    components,
    supervisorOf: machine => `root/${machine}`,
    released: () => spy.onRelease()
  })
  // A fault's timer does not keep the process alive, so this timer has to.
  const waitForRelease = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const timeout = setTimeout(() => reject(new Error('no fault ended')), 60_000)
      spy.onRelease = () => resolve(clearTimeout(timeout))
    })
  return { chaos, runtime, machines, seen: spy, waitForRelease }
}

t.test('the cost of killing every node is linear in the number of nodes', async t => {
  const { chaos, machines, seen: spy } = fakeCluster(200)
  await Promise.all(machines.map(machine => chaos.kill(machine, { stayDown: true })))
  t.equal(chaos.held.length, 200)
  t.ok(spy.reads <= 10 * 200, `the number of reads is linear in the number of nodes (${spy.reads} reads)`)
})

t.test("a machine's fault targets are updated when an actor starts or exits", async t => {
  const { chaos, runtime } = fakeCluster(2)
  const [handle, address] = [runtime.where.named('worker-1/kubelet'), 'worker-1/web']
  const componentCount = (): number => chaos.targets.named('worker-1').parts.length
  t.equal(componentCount(), 1)
  runtime.where.place(handle, address, 'container', 'worker-1/kubelet')
  t.equal(componentCount(), 2)
  runtime.where.forget(handle, address)
  t.equal(componentCount(), 1)
})

t.test("a healed fault's timer does not end a later fault with the same ID", async t => {
  const { chaos, waitForRelease } = fakeCluster(1)
  await chaos.kill('worker-1', { forMs: 50 }, 'mine')
  const released = waitForRelease()
  await Promise.all([chaos.release('mine'), chaos.kill('worker-1', { stayDown: true }, 'mine')])
  await released
  t.ok(chaos.isHeld('worker-1/kubelet'))
})

t.test('machines killed under one fault ID each stay down for their own duration', async t => {
  const { chaos, waitForRelease } = fakeCluster(2)
  t.teardown(() => chaos.stop())
  const released = waitForRelease()
  await Promise.all([chaos.kill('worker-1', { forMs: 1 }, 'mine'), chaos.kill('worker-2', { forMs: 600_000 }, 'mine')])
  await released
  t.strictSame([chaos.isHeld('worker-1/kubelet'), chaos.isHeld('worker-2/kubelet')], [false, true])
})

t.test('`cut`, `slow` and `heal` change the network links between machines without a running cluster', async t => {
  const { chaos, runtime } = fakeCluster(3)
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
