// Tests the model of a node's cores against arithmetic, and against a queue in which every call is simulated.

import * as fc from 'fast-check'
import t from 'tap'
import { chanceWaitMs, queueLengthMax, workTimeMs } from '../../../../lib/containers/cpu/call-queue.js'
import { Cgroup } from '../../../../lib/containers/cpu/cgroup.js'
import { fairShares } from '../../../../lib/containers/cpu/fair-shares.js'
import { NodeCpu } from '../../../../lib/containers/cpu/node-cpu.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'

const round = (value: number) => Number(value.toFixed(3))

function nodeWith(cores: number, isFree = false) {
  const clocks = { nowMs: 0, clusterMs: 1_000_000 }
  const cpu = new NodeCpu(clocks, { cores, isFree })
  const pass = (ms: number) => {
    clocks.nowMs += ms
    clocks.clusterMs += ms
  }
  const add = (settings: object, callsPerSecond = 0, untilMs = Number.POSITIVE_INFINITY) => {
    const cgroup = new Cgroup({ requestCores: 0.1, limitCores: undefined, callMs: 1, steadyCores: 0, ...settings })
    cpu.change(cgroup, () => callsPerSecond > 0 && cgroup.flows.set('flood', { callsPerSecond, untilMs, synTries: 1 }))
    return cgroup
  }
  const usageOf = (cgroup: Cgroup) => {
    cpu.catchUp()
    return round(cgroup.usage.coresDuring(clocks.clusterMs - 10_000, clocks.clusterMs))
  }
  return { cpu, clocks, pass, add, usageOf }
}

t.test('cores are shared by weight, and what one leaves goes to the others', async t => {
  const all = Number.POSITIVE_INFINITY
  for (const [cores, weights, wanted, expected] of [
    [4, [1, 1], [1, 2], [1, 2]],
    [2, [1, 3], [all, all], [0.5, 1.5]],
    [2, [1, 3], [all, 0.4], [1.6, 0.4]],
    [3, [1, 1, 2], [0.2, all, all], [0.2, 0.933, 1.867]],
    [1, [1, 1], [0, all], [0, 1]]
  ] as const) {
    const claims = weights.map((weight, index) => ({ weight, cores: wanted[index] }))
    t.strictSame(fairShares(cores, claims).map(round), expected)
  }
})

t.test('a container is throttled at its limit, although its node is idle', async t => {
  const { cpu, pass, add, usageOf } = nodeWith(8)
  const web = add({ limitCores: 0.1 }, 140)
  pass(10_000)
  t.equal(usageOf(web), 0.1)
  t.equal(round(cpu.queueOf(web).backlogMs), 400, '40 calls more have waited each second')
  pass(10_000)
  const { backlogMs, admittedShare, isThrottled } = cpu.queueOf(web)
  t.strictSame([backlogMs, round(admittedShare), isThrottled], [queueLengthMax, 0.714, true])
})

t.test('busy containers share their node by their requests', async t => {
  const { cpu, pass, add, usageOf } = nodeWith(2)
  const cgroups = [add({ requestCores: 0.25 }, 5_000), add({ requestCores: 0.75 }, 5_000), add({}, 100)]
  pass(10_000)
  t.strictSame(cgroups.map(usageOf), [0.475, 1.425, 0.1])
  t.equal(cpu.queueOf(cgroups[0]).isThrottled, false)
})

t.test('steady work takes from the limit and from the node, but never all', async t => {
  const { cpu, add } = nodeWith(1)
  const capacityOf = (settings: object) => round(cpu.queueOf(add(settings)).cores)
  t.equal(capacityOf({ requestCores: 0.5, limitCores: 0.5, steadyCores: 0.4 }), 0.1)
  t.equal(capacityOf({}), 0.6)
  t.equal(capacityOf({ limitCores: 0.2, steadyCores: 5 }), 0.02)
})

t.test('a queue is worked off after its flood has ended, but not while it is paused', async t => {
  const { cpu, pass, add } = nodeWith(1)
  const web = add({ limitCores: 0.1 }, 200, 2_000)
  pass(3_000)
  cpu.change(web, () => Object.assign(web, { isPaused: true }))
  pass(60_000)
  t.equal(round(cpu.queueOf(web).backlogMs), 100)
  cpu.change(web, () => Object.assign(web, { isPaused: false }))
  pass(1_001)
  t.strictSame([cpu.queueOf(web).backlogMs, round(web.usage.totalMs)], [0, 400])
})

t.test("a flood causes the same usage if the cluster's clock is scaled", async t => {
  const { clocks, pass, add, usageOf } = nodeWith(1)
  const web = add({}, 300)
  pass(1_000)
  clocks.clusterMs += 9_000
  t.equal(usageOf(web), 0.3)
})

t.test('free work counts as usage, and nothing waits for it', async t => {
  const { cpu, pass, add, usageOf } = nodeWith(1, true)
  const web = add({ limitCores: 0.1 }, 5_000)
  pass(9_000)
  cpu.enqueue(web, 5_000)
  t.hasStrict(cpu.queueOf(web), { backlogMs: 0, admittedShare: 1, callMs: 0 })
  t.equal(usageOf(web), 5)
})

t.test('the result does not depend on how often the model is looked at', async () => {
  const container = fc.record({
    requestCores: fc.constantFrom(0, 0.1, 1),
    limitCores: fc.constantFrom(undefined, 0.2, 1.5),
    callMs: fc.constantFrom(0, 1, 20),
    steadyCores: fc.constantFrom(0, 0.3),
    rate: fc.integer({ min: 1, max: 3_000 }),
    untilMs: fc.integer({ min: 1, max: 30_000 })
  })
  const workAfter = (containers, steps: number) => {
    const { cpu, pass, add } = nodeWith(2)
    const cgroups = containers.map(({ rate, untilMs, ...settings }) => add(settings, rate, untilMs))
    for (let step = 0; step < steps; step++) {
      pass(20_000 / steps)
      cpu.catchUp()
    }
    return cgroups.map(({ servedMs }) => servedMs)
  }
  const property = fc.property(fc.array(container, { minLength: 1, maxLength: 5 }), containers => {
    const once = workAfter(containers, 1)
    const isWithinCores = once.reduce((sum, ms) => sum + ms) <= 2 * 20_000 + 0.1
    return isWithinCores && workAfter(containers, 40).every((ms, index) => Math.abs(ms - once[index]) < 0.1)
  })
  await fc.assert(property, { seed: 1, numRuns: 200 })
})

const idle = { cores: 0.1, isThrottled: true, callMs: 1, backlogMs: 0, servedMs: 0, offeredCores: 0, admittedShare: 1 }

t.test('work within the quota of a period is not slowed down', async t => {
  t.strictSame(
    [5, 20, 100].map(workMs => round(workTimeMs(idle, workMs))),
    [0, 110, 910]
  )
})

t.test('the wait by chance is that of calls which arrive at random', async t => {
  const random = seededRandom(1)
  for (const load of [0.5, 0.8]) {
    let waitMs = 0
    const waits = Array.from({ length: 50_000 }, () => {
      waitMs = Math.max(0, waitMs + 10 + (10 / load) * Math.log(1 - random()))
      return waitMs
    }).sort((a, b) => a - b)
    const ratio = chanceWaitMs({ ...idle, offeredCores: load / 10 }, 0.9) / waits[45_000]
    t.ok(ratio > 0.85 && ratio < 1.15, `the 90th percentile at a load of ${load}`, { ratio })
  }
})
