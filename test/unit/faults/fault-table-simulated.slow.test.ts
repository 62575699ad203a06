// Runs the table of faults in the simulator. test/e2e/fault-table.long.test.ts runs it on threads.

import t from 'tap'
import { catalogue } from '../../../lib/faults/index.js'
import { SimulatedCluster } from '../../../lib/faults/sim/index.js'
import { clusterActors } from '../../../lib/hosts/simulator/node/cluster-seed.js'
import type { ApiRef } from '../../../lib/kubernetes/client/index.js'
import type { PendingResult } from '../../../lib/runtime/sim/index.js'
import { type ClusterUnderTest, clusterConfig } from './table/cluster-under-test.js'
import { apiserver } from './table/rows/floods.js'
import { rows, runTable } from './table/table.js'
import { components, members, neededMembers, nodes, noTarget, pods, stoppable } from './table/target-cases.js'

const timeoutMs = 300

function simulatedSubject(): ClusterUnderTest {
  const machines = clusterActors.topology({ ...clusterConfig, runtime: 'simulated', unknownImages: 'simulate' })
  const simulated = new SimulatedCluster({ cast: { ...clusterActors, machines }, seed: Number(process.env.SEED ?? 1) })
  const { world } = simulated
  const waitFor = <T>(pending: PendingResult<T>): T => {
    if (!world.runUntil(() => pending.done, world.nowMs + 60_000)) throw new Error('no answer in a minute')
    return pending.value as T
  }
  const startMs = world.cluster.readAt(0)
  let advancedMs = 0
  return {
    simulated,
    timeoutMs,
    async inject(fault) {
      const injected = waitFor(simulated.inject(fault))
      if (!injected.ok) throw new Error(injected.text)
      return { ...injected, done: injected.text }
    },
    async request(method, path, body) {
      const contentType = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
      const request = {
        method,
        path,
        contentType,
        ...(body && { body: new TextEncoder().encode(JSON.stringify(body)) })
      }
      const reply = world.client.call('control-0/apiserver' as ApiRef, timeoutMs, 'request', request)
      return reply.ok
        ? { code: reply.value.status, body: JSON.parse(new TextDecoder().decode(reply.value.body)) }
        : { code: 0, body: {} }
    },
    sleep: async ms => world.run(world.nowMs + ms),
    async advance(ms) {
      advancedMs += ms
      world.run(world.nowMs + 20) // Deliver the messages in flight before the clock jumps.
      // Jump in one step, because simulating every heartbeat would take longer than the rest of the table.
      world.cluster.jump(ms)
      world.clocksChanged()
    },
    nowMs: () => startMs + advancedMs + world.nowMs,
    async incarnations() {
      const threads = machines.flatMap(({ name }) => [...(world.findMachine(name)?.threads.values() ?? [])])
      return new Map(
        threads
          .flatMap(thread => thread.dispatcher?.metrics() ?? [])
          .map(({ address, incarnation }) => [address, incarnation])
      )
    },
    storeLeader: async () => simulated.parts().find(({ role, leads }) => role === 'store' && leads)?.address
  }
}

/** A row must cover at least one target from each list. */
const requiredTargets = {
  part: [[nodes], [components], [neededMembers]],
  component: [[stoppable]],
  server: [[apiserver]], // test/simulation/service-load.slow.test.ts floods Services.
  'part or pod': [[nodes], [components], [neededMembers], [pods]],
  machine: [[nodes, neededMembers, members]],
  'pod or machine': [[neededMembers, members]], // Only real containers have faulty volumes.
  node: [[nodes]],
  link: [[nodes], [neededMembers]],
  pod: [[pods]],
  'future pod': [[pods]],
  'part or nothing': [[noTarget], [components]],
  rule: []
}

t.test('every fault has a row for each kind of target that it takes', async t => {
  for (const { name, targetType } of catalogue.filter(({ endsFaults }) => endsFaults !== true)) {
    const targets = rows.filter(({ fault }) => fault.action === name).flatMap(row => row.targetCases)
    t.ok(
      requiredTargets[targetType].every(families => families.some(family => targets.includes(family))),
      name
    )
  }
  for (const { name } of catalogue.filter(({ endsFaults }) => endsFaults))
    t.ok(
      rows.some(({ healAction }) => healAction === name),
      name
    )
})

t.test('every fault in the table takes effect and can be healed', t => runTable(t, simulatedSubject()))
