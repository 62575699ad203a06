// The `start-costs` benchmark measures what starting and stopping pods costs a real node. It does not run kabuki.
//
// CPU time is that of the kubelet, containerd, its shims, runc, the CNI plugins and the idle containers, less what they
// use at rest. It leaves out the kernel's own threads. Batches of pods with one and with three containers separate the
// cost of a container from that of its pod's sandbox. Durations are those of the kubelet's calls to containerd, for one
// pod at a time. The image is already on the node, and the pods have no limits.

import { setTimeout as sleep } from 'node:timers/promises'
import { median } from './measurement-rounds.js'
import type { Measurement, Scenario } from './scenario.js'
import { UpstreamMachine } from './start-upstream-kubernetes-machine.js'

const batchPods = 15
const manyContainers = 3
const rounds = { batches: 2, batchesIfLong: 7, single: 5 }
/** The kubelet goes on working for a moment after a pod's status has changed. */
const settleMs = 2500
const restMs = 4000

/** The names are the kubelet's labels for its calls. */
const operations = {
  "a sandbox's start": ['run_podsandbox'],
  "a container's start": ['create_container', 'start_container'],
  "a container's stop": ['stop_container'],
  "a sandbox's teardown": ['stop_podsandbox']
}

/** The CPU times are for one pod of a batch, and the durations for the whole batch. */
interface BatchCosts {
  readonly startCpuMs: number
  /** This part of the start is charged to the pod's own cgroup, and so counts against its limit. */
  readonly chargedCpuMs: number
  readonly stopCpuMs: number
  readonly startMs: number
  readonly stopMs: number
}

export const startCosts: Scenario = {
  name: 'start-costs',
  description: 'what starting and stopping containers costs upstream’s kubelet, containerd and runc',
  targets: [],
  async run({ long }) {
    const machine = await UpstreamMachine.start()
    try {
      await machine.request({ start: 1 }) // This pulls the image.
      await machine.request('remove')
      const alone = await measureAlone(machine)
      return [...alone, ...(await measureBatches(machine, long ? rounds.batchesIfLong : rounds.batches))]
    } finally {
      await machine.stop()
    }
  }
}

async function measureAlone(machine: UpstreamMachine): Promise<Measurement[]> {
  const [readyMs, goneMs]: [number[], number[]] = [[], []]
  const before = await machine.kubeletMetrics()
  for (let round = 0; round < rounds.single; round++) {
    // The kubelet lists its containers once a second, and the rounds must not keep in step with that.
    await sleep(Math.random() * 1000)
    readyMs.push(await machine.request({ start: 1 }))
    await sleep(Math.random() * 1000)
    goneMs.push(await timeRemoval(machine))
  }
  const after = await machine.kubeletMetrics()
  const calls = Object.entries(operations).map(([name, types]) =>
    inMs(`${name}, alone`, (callTimeMs(after, types) - callTimeMs(before, types)) / rounds.single)
  )
  return [...calls, inMs('1 pod Ready', median(readyMs)), inMs('1 pod gone', median(goneMs))]
}

function callTimeMs(metrics: string, types: readonly string[]): number {
  const sums = metrics.matchAll(/^kubelet_runtime_operations_duration_seconds_sum\{operation_type="(\w+)"\} (.+)$/gm)
  return sums.reduce((total, [, type = '', seconds]) => total + (types.includes(type) ? 1000 * Number(seconds) : 0), 0)
}

async function measureBatches(machine: UpstreamMachine, roundCount: number): Promise<Measurement[]> {
  const [small, large]: [BatchCosts[], BatchCosts[]] = [[], []]
  await sleep(settleMs)
  const emptyCores = await measureRestingCores(machine)
  for (let round = 0; round < roundCount; round++) {
    small.push(await measureBatch(machine, 1, emptyCores))
    large.push(await measureBatch(machine, manyContainers, emptyCores))
  }
  const medianOf = (batches: BatchCosts[], field: keyof BatchCosts) => median(batches.map(costs => costs[field]))
  const split = (name: string, field: keyof BatchCosts): Measurement[] => {
    const containerMs = (medianOf(large, field) - medianOf(small, field)) / (manyContainers - 1)
    return [inMs(`${name}, a sandbox`, medianOf(small, field) - containerMs), inMs(`${name}, a container`, containerMs)]
  }
  const durations = (name: string, field: keyof BatchCosts): Measurement[] => [
    inMs(`${batchPods} pods ${name}`, medianOf(small, field)),
    inMs(`${batchPods} pods of ${manyContainers} containers ${name}`, medianOf(large, field))
  ]
  return [
    ...split('CPU time of a start', 'startCpuMs'),
    ...split('CPU time of a start within the pod’s cgroup', 'chargedCpuMs'),
    ...split('CPU time of a stop', 'stopCpuMs'),
    ...durations('Ready', 'startMs'),
    ...durations('gone', 'stopMs'),
    { name: 'a node without pods', unit: 'millicores', value: 1000 * emptyCores }
  ]
}

async function measureBatch(machine: UpstreamMachine, containers: number, emptyCores: number): Promise<BatchCosts> {
  const chargedBeforeMs = machine.cpuMs('/kubepods')
  const start = await measureWork(machine, () => machine.request({ start: batchPods, containers }))
  const chargedMs = machine.cpuMs('/kubepods') - chargedBeforeMs
  const fullCores = await measureRestingCores(machine)
  const stop = await measureWork(machine, () => timeRemoval(machine))
  const changingCores = (emptyCores + fullCores) / 2
  return {
    startCpuMs: (start.cpuMs - changingCores * start.elapsedMs - fullCores * settleMs) / batchPods,
    chargedCpuMs: chargedMs / batchPods,
    stopCpuMs: (stop.cpuMs - changingCores * stop.elapsedMs - emptyCores * settleMs) / batchPods,
    startMs: start.elapsedMs,
    stopMs: stop.elapsedMs
  }
}

/** `work` resolves to its duration. The CPU time includes the time in which the node settles afterwards. */
async function measureWork(machine: UpstreamMachine, work: () => Promise<number>) {
  const beforeMs = machine.cpuMs('/')
  const elapsedMs = await work()
  await sleep(settleMs)
  return { elapsedMs, cpuMs: machine.cpuMs('/') - beforeMs }
}

async function measureRestingCores(machine: UpstreamMachine): Promise<number> {
  const beforeMs = machine.cpuMs('/')
  await sleep(restMs)
  return (machine.cpuMs('/') - beforeMs) / restMs
}

async function timeRemoval(machine: UpstreamMachine): Promise<number> {
  const startMs = performance.now()
  await machine.request('remove')
  return performance.now() - startMs
}

const inMs = (name: string, value: number): Measurement => ({ name, unit: 'ms', value })
