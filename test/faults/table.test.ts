// Runs the table of faults in the simulator. test/e2e/fault-table.test.ts runs it on threads.

import t from 'tap'
import { catalogue } from '../../lib/faults/index.js'
import { SimulatedCluster } from '../../lib/faults/sim/index.js'
import type { ApiRef } from '../../lib/kubernetes/client/index.js'
import type { Pending } from '../../lib/runtime/sim/index.js'
import { cast } from '../../lib/simulation/node/cluster-seed.js'
import { components, members, neededMembers, nobody, nodes, pods } from './table/aims.js'
import { type Subject, shape } from './table/subject.js'
import { rows, runTable } from './table/table.js'

const patienceMs = 300

function simulatedSubject(): Subject {
  const machines = cast.plan({ ...shape, runtime: 'simulated', unknownImages: 'simulate' })
  const simulated = new SimulatedCluster({ cast: { ...cast, machines }, seed: Number(process.env.SEED ?? 1) })
  const { world } = simulated
  const awaited = <T>(pending: Pending<T>): T => {
    if (!world.runUntil(() => pending.done, world.nowMs + 60_000)) throw new Error('no answer in a minute')
    return pending.value as T
  }
  const beganMs = world.cluster.at(0)
  let advancedMs = 0
  return {
    simulated,
    patienceMs,
    async inject(fault) {
      const injected = awaited(simulated.inject(fault))
      if (!injected.ok) throw new Error(injected.text)
      return { ...injected, done: injected.text }
    },
    async request(method, path, body) {
      const contentType = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
      const request = { method, path, contentType, ...(body && { body: new TextEncoder().encode(JSON.stringify(body)) }) }
      const answer = world.client.call('control-0/apiserver' as ApiRef, patienceMs, 'request', request)
      return answer.ok
        ? { code: answer.value.status, body: JSON.parse(new TextDecoder().decode(answer.value.body)) }
        : { code: 0, body: {} }
    },
    sleep: async ms => world.run(world.nowMs + ms),
    async advance(ms) {
      advancedMs += ms
      world.run(world.nowMs + 20) // Deliver the messages in flight before the clock jumps.
      world.cluster.jump(ms) // Jump in one step, because simulating every heartbeat would take longer than the rest of the table.
      world.clocksChanged()
    },
    nowMs: () => beganMs + advancedMs + world.nowMs,
    async lives() {
      const threads = machines.flatMap(({ name }) => [...(world.machineNamed(name)?.threads.values() ?? [])])
      return new Map(threads.flatMap(thread => thread.dispatcher?.metrics() ?? []).map(({ address, life }) => [address, life]))
    },
    storeLeader: async () => simulated.parts().find(({ role, leads }) => role === 'store' && leads)?.address
  }
}

/** A row must cover at least one target from each list. */
const needed = {
  part: [[nodes], [components], [neededMembers]],
  'part or pod': [[nodes], [components], [neededMembers], [pods]],
  machine: [[nodes, neededMembers, members]],
  node: [[nodes]],
  link: [[nodes], [neededMembers]],
  pod: [[pods]],
  'future pod': [[pods]],
  'part or nothing': [[nobody], [components]],
  rule: []
}

t.test('every fault has a row for each kind of target that it takes', async t => {
  for (const { name, takes } of catalogue.filter(({ mends }) => mends !== true)) {
    const aims = rows.filter(({ fault }) => fault.action === name).flatMap(row => row.aims)
    t.ok(
      needed[takes].every(families => families.some(family => aims.includes(family))),
      name
    )
  }
  for (const { name } of catalogue.filter(({ mends }) => mends))
    t.ok(
      rows.some(({ mend }) => mend === name),
      name
    )
})

t.test('every fault in the table takes effect and can be healed', { timeout: 600_000 }, t => runTable(t, simulatedSubject()))
