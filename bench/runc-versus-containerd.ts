// The `containers` benchmark compares real pods under `kabuki up --runtime runc` with upstream's kubelet and
// containerd. Both systems have one node, one store and the same runc, and they take turns. Each pod has one idle
// container, whose image is already on the node.
//
// Memory is the proportional set size of a system's processes, which excludes kernel memory and unmapped files. For
// kabuki, it covers the command and all its descendants. For upstream, it covers etcd, kube-apiserver,
// kube-controller-manager, kube-scheduler, the kubelet, containerd, its shims and the sandboxes. Only kabuki runs
// kube-proxy and DNS. The pods' programs count for both systems, and the registries and clients for neither.

import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { findProgramFolder } from '../build/emulated-machines/index.js'
import { startRegistry } from '../build/images/local-test-registry.js'
import { Client } from '../lib/testing/index.js'
import { ClusterProcess, kabukiCommand, quickTiming } from './cluster-process.js'
import { median } from './measurement-rounds.js'
import { removePods, startPods } from './pod-starts.js'
import { pssBytesByProgram } from './process-usage.js'
import type { Measurement, Scenario } from './scenario.js'
import { measureServiceTraffic, serviceTrafficTargets } from './service-traffic.js'
import { UpstreamMachine } from './start-upstream-kubernetes-machine.js'

const starts = 5
const manyPods = 50
const rounds = { one: 9, many: 1, manyIfLong: 5 }
/** V8 collects garbage in idle threads after eight seconds. */
const settleMs = 12_000
/**
 * Upstream's kubelet relists its containers once a second. A random pause keeps the rounds from synchronizing with that
 * period.
 */
const relistMs = 1_000
/**
 * These programs do not count towards upstream's memory. They only keep its machine alive, send it requests and serve
 * its images.
 */
const excludedPrograms = ['sh', 'nsenter', 'node', 'docker-registry']

type Breakdown = readonly (readonly [name: string, amount: number])[]

interface SystemUnderTest {
  startPods(count: number): Promise<number>
  removePods(): Promise<unknown>
  /** Returns the memory use by program name. */
  memoryBytes(): Breakdown
}

export const containers: Scenario = {
  name: 'containers',
  liftsLimits: true,
  description:
    'pods of a cached image, run by runc on one node; peer: kubelet and containerd under upstream’s control plane, and for Services the pod’s address',
  targets: [
    { measurement: 'start to ready', at: 'most', value: 2000 },
    { measurement: '1 pod Ready', at: 'least', value: 2, of: 'ratio' },
    { measurement: `${manyPods} pods Ready`, at: 'least', value: 2, of: 'ratio' },
    { measurement: 'memory, no pod', at: 'least', value: 1, of: 'ratio' },
    { measurement: `memory, ${manyPods} pods`, at: 'least', value: 1, of: 'ratio' },
    ...serviceTrafficTargets
  ],
  async run({ long }) {
    const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-containers-'))
    const cleanups: (() => unknown)[] = [() => fs.rmSync(scratch, { recursive: true, force: true })]
    try {
      const env = prepareEnvironment(scratch)
      const up = (...options: string[]) =>
        ClusterProcess.startWithCommand(kabukiCommand, ['--runtime', 'runc', ...options], env)
      const start = await measureStartup(() => up('--ephemeral'))
      const registry = await startRegistry(['pause', 'redis'])
      cleanups.push(registry.stop)
      const machine = await UpstreamMachine.start().catch(error =>
        console.log(`NO PEER, kabuki is measured alone: ${error.message}`)
      )
      cleanups.push(() => machine?.stop())
      const cluster = await up(...quickTiming, '--nodes', '1', '--stores', '1')
      const client = new Client(cluster.kubeconfig)
      cleanups.push(
        () => cluster.stop(),
        () => client.close()
      )
      const systems = [
        kabukiSystem(cluster, client, registry.image('pause')),
        ...(machine ? [upstreamSystem(machine)] : [])
      ]
      const pods = await compare(systems, long ? rounds.manyIfLong : rounds.many)
      return [start, ...pods, ...(await measureServiceTraffic(cluster.kubeconfig, registry.image('redis')))]
    } finally {
      for (const cleanup of cleanups.reverse()) await cleanup()
    }
  }
}

/**
 * Puts a copy of the Node.js binary on the PATH for kabuki. With the original binary, kabuki would share pages with
 * this process and with upstream's client, which would lower its proportional set size.
 */
function prepareEnvironment(scratch: string): NodeJS.ProcessEnv {
  fs.copyFileSync(process.execPath, path.join(scratch, 'node'))
  const PATH = [scratch, process.env.PATH, findProgramFolder('runc', 'runc', 'usr/sbin')].join(path.delimiter)
  return { ...process.env, PATH, XDG_CACHE_HOME: path.join(scratch, 'cache') }
}

const kabukiSystem = (cluster: ClusterProcess, client: Client, image: string): SystemUnderTest => ({
  startPods: count => startPods(client, image, count),
  removePods: () => removePods(client),
  memoryBytes: () => [...pssBytesByProgram(cluster.pid)]
})

const upstreamSystem = (machine: UpstreamMachine): SystemUnderTest => ({
  startPods: count => machine.request({ start: count }),
  removePods: () => machine.request('remove'),
  memoryBytes: () => [...pssBytesByProgram(...machine.pids)].filter(([program]) => !excludedPrograms.includes(program))
})

/** Measures startup with three nodes and three stores, like the benchmark in `startup-time.ts`. */
async function measureStartup(up: () => Promise<ClusterProcess>): Promise<Measurement> {
  const readyMs: number[] = []
  for (let round = 0; round < starts; round++) {
    const cluster = await up()
    readyMs.push(cluster.readyMs)
    await cluster.stop()
  }
  return {
    name: 'start to ready',
    unit: 'ms',
    value: median(readyMs),
    also: { leastMs: Math.min(...readyMs), mostMs: Math.max(...readyMs) }
  }
}

async function compare(systems: readonly SystemUnderTest[], manyRounds: number): Promise<Measurement[]> {
  await measurePodStarts(systems, 1, 1) // Pulls the image.
  const onePodTimes = await measurePodStarts(systems, 1, rounds.one)
  await sleep(settleMs)
  const idle = systems.map(system => system.memoryBytes())
  const busy: Breakdown[] = []
  const manyPodTimes = await measurePodStarts(systems, manyPods, manyRounds, async (system, round) => {
    if (round > 0) return
    await sleep(settleMs)
    busy.push(system.memoryBytes())
  })
  const timeOf = (name: string, times: readonly number[][]): Measurement =>
    toMeasurement(
      name,
      'ms',
      times.map(median),
      times.map(all => [
        ['least', Math.min(...all)],
        ['most', Math.max(...all)]
      ])
    )
  const memoryOf = (name: string, memory: readonly Breakdown[]): Measurement => {
    const parts = memory.map(all => all.map(([program, bytes]) => [program, bytes / 1e6] as const))
    return toMeasurement(
      name,
      'MB',
      parts.map(all => all.reduce((sum, [, mb]) => sum + mb, 0)),
      parts
    )
  }
  return [
    timeOf('1 pod Ready', onePodTimes),
    timeOf(`${manyPods} pods Ready`, manyPodTimes),
    memoryOf('memory, no pod', idle),
    memoryOf(`memory, ${manyPods} pods`, busy)
  ]
}

/** Returns the duration of each round in milliseconds, for each system. Only one system has pods at a time. */
async function measurePodStarts(
  systems: readonly SystemUnderTest[],
  pods: number,
  roundCount: number,
  whileReady?: (system: SystemUnderTest, round: number) => Promise<void>
): Promise<number[][]> {
  const times = systems.map((): number[] => [])
  for (let round = 0; round < roundCount; round++) {
    for (const [index, system] of systems.entries()) {
      await sleep(Math.random() * relistMs)
      times[index]?.push(await system.startPods(pods))
      await whileReady?.(system, round)
      await system.removePods()
    }
  }
  return times
}

/** In both arrays, kabuki's entry comes first, followed by upstream's if it was measured. */
function toMeasurement(
  name: string,
  unit: string,
  [value = Number.NaN, peer]: readonly number[],
  details: readonly Breakdown[]
): Measurement {
  const also = details.flatMap((parts, index) =>
    parts.map(([part, amount]) => [`${index === 0 ? 'ours' : 'peer'}: ${part}`, Math.round(amount)])
  )
  return { name, unit, value, isCost: true, ...(peer !== undefined && { peer }), also: Object.fromEntries(also) }
}
