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
import { startRegistry } from '../build/images/registry.js'
import { folderOf } from '../build/lab/index.js'
import { Client } from '../lib/testing/index.js'
import { ClusterProcess, ownCommand } from './cluster-process.js'
import { median } from './measure.js'
import { removePods, startPods } from './pod-starts.js'
import { proportionalBytesBelow } from './processor.js'
import type { Figure, Scenario } from './scenario.js'
import { serviceMarks, serviceTraffic } from './service-traffic.js'
import { UpstreamMachine } from './upstream-machine.js'

const starts = 5
const manyPods = 50
const rounds = { one: 9, many: 1, manyIfLong: 5 }
/** V8 collects garbage in idle threads after eight seconds. */
const settleMs = 12_000
/** Upstream's kubelet relists its containers once a second. A random pause keeps the rounds from synchronizing with that period. */
const relistMs = 1_000
/** These programs do not count towards upstream's memory. They only keep its machine alive, send it requests and serve its images. */
const uncounted = ['sh', 'nsenter', 'node', 'docker-registry']

type Parts = readonly (readonly [name: string, amount: number])[]

interface Side {
  startPods(count: number): Promise<number>
  removePods(): Promise<unknown>
  /** Returns the memory use by program name. */
  memoryBytes(): Parts
}

export const containers: Scenario = {
  name: 'containers',
  what: 'pods of a cached image, run by runc on one node; peer: kubelet and containerd under upstream’s control plane, and for Services the pod’s address',
  marks: [
    { figure: 'start to ready', at: 'most', value: 2000 },
    { figure: '1 pod Ready', at: 'least', value: 2, of: 'ratio' },
    { figure: `${manyPods} pods Ready`, at: 'least', value: 2, of: 'ratio' },
    { figure: 'memory, no pod', at: 'least', value: 1, of: 'ratio' },
    { figure: `memory, ${manyPods} pods`, at: 'least', value: 1, of: 'ratio' },
    ...serviceMarks
  ],
  async run({ long }) {
    const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-containers-'))
    const endings: (() => unknown)[] = [() => fs.rmSync(scratch, { recursive: true, force: true })]
    try {
      const env = environmentIn(scratch)
      const up = (...options: string[]) => ClusterProcess.startBy(ownCommand, ['--runtime', 'runc', ...options], env)
      const start = await startOf(() => up('--ephemeral'))
      const registry = await startRegistry(['pause', 'redis'])
      endings.push(registry.stop)
      const machine = await UpstreamMachine.start().catch(error => console.log(`NO PEER, kabuki is measured alone: ${error.message}`))
      endings.push(() => machine?.stop())
      const cluster = await up('--nodes', '1', '--stores', '1')
      const client = new Client(cluster.kubeconfig)
      endings.push(
        () => cluster.stop(),
        () => client.close()
      )
      const sides = [ourSide(cluster, client, registry.image('pause')), ...(machine ? [peerSide(machine)] : [])]
      const pods = await compare(sides, long ? rounds.manyIfLong : rounds.many)
      return [start, ...pods, ...(await serviceTraffic(cluster.kubeconfig, registry.image('redis')))]
    } finally {
      for (const end of endings.reverse()) await end()
    }
  }
}

/**
 * kabuki runs on a copy of the Node.js binary. It would share the original's pages with this process and with
 * upstream's client, which would lower its proportional set size.
 */
function environmentIn(scratch: string): NodeJS.ProcessEnv {
  fs.copyFileSync(process.execPath, path.join(scratch, 'node'))
  const PATH = [scratch, process.env.PATH, folderOf('runc', 'runc', 'usr/sbin')].join(path.delimiter)
  return { ...process.env, PATH, XDG_CACHE_HOME: path.join(scratch, 'cache') }
}

const ourSide = (cluster: ClusterProcess, client: Client, image: string): Side => ({
  startPods: count => startPods(client, image, count),
  removePods: () => removePods(client),
  memoryBytes: () => [...proportionalBytesBelow(cluster.pid)]
})

const peerSide = (machine: UpstreamMachine): Side => ({
  startPods: count => machine.ask({ start: count }),
  removePods: () => machine.ask('remove'),
  memoryBytes: () => [...proportionalBytesBelow(...machine.pids)].filter(([program]) => !uncounted.includes(program))
})

/** Measures startup with three nodes and three stores, like the benchmark in `start.ts`. */
async function startOf(up: () => Promise<ClusterProcess>): Promise<Figure> {
  const readyMs: number[] = []
  for (let each = 0; each < starts; each++) {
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

async function compare(sides: readonly Side[], manyRounds: number): Promise<Figure[]> {
  await inTurns(sides, 1, 1) // Pulls the image.
  const one = await inTurns(sides, 1, rounds.one)
  await sleep(settleMs)
  const idle = sides.map(side => side.memoryBytes())
  const busy: Parts[] = []
  const many = await inTurns(sides, manyPods, manyRounds, async (side, round) => {
    if (round > 0) return
    await sleep(settleMs)
    busy.push(side.memoryBytes())
  })
  const timeOf = (name: string, times: readonly number[][]): Figure =>
    figureOf(
      name,
      'ms',
      times.map(median),
      times.map(all => [
        ['least', Math.min(...all)],
        ['most', Math.max(...all)]
      ])
    )
  const memoryOf = (name: string, memory: readonly Parts[]): Figure => {
    const parts = memory.map(all => all.map(([program, bytes]) => [program, bytes / 1e6] as const))
    return figureOf(
      name,
      'MB',
      parts.map(all => all.reduce((sum, [, mb]) => sum + mb, 0)),
      parts
    )
  }
  return [
    timeOf('1 pod Ready', one),
    timeOf(`${manyPods} pods Ready`, many),
    memoryOf('memory, no pod', idle),
    memoryOf(`memory, ${manyPods} pods`, busy)
  ]
}

/** Returns the duration of each round in milliseconds, for each system. Only one system has pods at a time. */
async function inTurns(
  sides: readonly Side[],
  pods: number,
  roundCount: number,
  whileReady?: (side: Side, round: number) => Promise<void>
): Promise<number[][]> {
  const times = sides.map((): number[] => [])
  for (let round = 0; round < roundCount; round++) {
    for (const [at, side] of sides.entries()) {
      await sleep(Math.random() * relistMs)
      times[at]?.push(await side.startPods(pods))
      await whileReady?.(side, round)
      await side.removePods()
    }
  }
  return times
}

/** In both arrays, kabuki's entry comes first, followed by upstream's if it was measured. */
function figureOf(name: string, unit: string, [value = Number.NaN, peer]: readonly number[], details: readonly Parts[]): Figure {
  const also = details.flatMap((parts, at) => parts.map(([part, amount]) => [`${at === 0 ? 'ours' : 'peer'}: ${part}`, Math.round(amount)]))
  return { name, unit, value, isCost: true, ...(peer !== undefined && { peer }), also: Object.fromEntries(also) }
}
