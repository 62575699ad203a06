// The `store` benchmark measures writes, reads and watches, with actor messages and over gRPC. It alternates with a
// real three-member etcd on the same disk, and with a bare gRPC server that shows the client's maximum rate.
//
// The message setup has three members in their own threads with logs on disk, and a load generator in a fourth thread.
// The gRPC setup is a whole cluster started by the real command. Every round measures each setup in turn, and the
// results are medians over the rounds.

import { Worker } from 'node:worker_threads'
import { ClusterProcess } from './cluster-process.js'
import { GrpcLoad } from './grpc-load.js'
import { median } from './measurement-rounds.js'
import { RealEtcd } from './real-etcd.js'
import type { Measurement, PerformanceTarget, Scenario } from './scenario.js'
import { loadGenerator, startStore, storeMembers } from './start-store-and-load-generator.js'
import type { LoadPhase, PhaseRate, WatchRate } from './store-load.js'

const rounds = 3
const durationMs = 1500
const timeoutMs = 60_000
const etcdPort = 23_790
/** The warm-up excludes the initial JIT compilation and file growth, which do not matter for a long-running server. */
const warmUps: readonly LoadPhase[] = (['put', 'read', 'serializable'] as const).map(op => ({
  op,
  inFlight: 64,
  forMs: 3000
}))
const watchOptions = { watchers: 100, puts: 500, inFlight: 8 }
const names = { put: 'put', read: 'linearizable read', serializable: 'serializable read' } as const
const phases: readonly LoadPhase[] = [1, 64, 256].flatMap(inFlight =>
  (['put', 'read', 'serializable'] as const).map(op => ({ op, inFlight, forMs: durationMs }))
)

const nameOf = ({ op, inFlight }: LoadPhase, transport: string): string =>
  `${names[op]} ${transport}, ${inFlight} in flight`
const byMessage = 'by message'
const overGrpc = 'over gRPC'
const bare = 'of a bare gRPC server'
const deliveries = `deliveries to ${watchOptions.watchers} watchers`

function buildTargets(): PerformanceTarget[] {
  const ratio = (op: LoadPhase['op'], transport: string, least: readonly number[]): PerformanceTarget[] =>
    [1, 64, 256].map((inFlight, index) => ({
      measurement: nameOf({ op, inFlight, forMs: durationMs }, transport),
      at: 'least',
      value: least[index] as number,
      of: 'ratio'
    }))
  return [
    ...ratio('put', byMessage, [3, 8, 8]),
    ...ratio('read', byMessage, [5, 15, 15]),
    ...ratio('put', overGrpc, [1, 1, 0.6]),
    ...ratio('read', overGrpc, [1, 1, 0.4]),
    { measurement: `${deliveries} ${overGrpc}`, at: 'least', value: 2, of: 'ratio' }
  ]
}

/** A system under test. It is measured in each phase, and with watches if it supports them. */
interface Contender {
  readonly measure: (phase: LoadPhase) => Promise<PhaseRate & { readonly cpuUs?: number }>
  readonly measureWatches?: () => Promise<WatchRate>
  readonly stop: () => Promise<void>
}

export const store: Scenario = {
  name: 'store',
  description: `three members, real logs, ${rounds} rounds in turns with a real etcd (peer); puts of 256 bytes`,
  targets: buildTargets(),
  async run() {
    const contenders = new Map<string, Contender>()
    try {
      contenders.set(byMessage, await startMessageContender())
      contenders.set(overGrpc, await startClusterContender())
      contenders.set(bare, await startBaselineContender())
      const etcd = await RealEtcd.start()
      if (etcd === undefined)
        console.log('no etcd on the PATH: nothing to compare with (Debian: apt-get install etcd-server)')
      else
        contenders.set(
          'etcd',
          createGrpcContender(etcd.endpoints, () => etcd.stop())
        )
      return await measureContenders(contenders)
    } finally {
      for (const { stop } of contenders.values()) await stop()
    }
  }
}

async function measureContenders(contenders: ReadonlyMap<string, Contender>): Promise<Measurement[]> {
  const rates = new Map<string, (PhaseRate & { readonly cpuUs?: number })[]>()
  const delivered = new Map<string, number[]>()
  const record = <V>(into: Map<string, V[]>, name: string, value: V): void =>
    void into.getOrInsert(name, []).push(value)
  for (const { measure } of contenders.values()) for (const phase of warmUps) await measure(phase)
  for (let round = 0; round < rounds; round++) {
    for (const phase of phases)
      for (const [transport, { measure }] of contenders) record(rates, nameOf(phase, transport), await measure(phase))
    for (const [transport, { measureWatches }] of contenders)
      if (measureWatches !== undefined) record(delivered, transport, (await measureWatches()).deliveriesPerSecond)
  }
  const medianOf = (
    name: string,
    select: (rate: PhaseRate & { readonly cpuUs?: number }) => number | undefined
  ): number => median((rates.get(name) ?? []).map(rate => select(rate) ?? Number.NaN))
  const rateOf = (name: string): number => medianOf(name, ({ perSecond }) => perSecond)
  const peerOf = (value: number): { peer?: number } => (Number.isNaN(value) ? {} : { peer: value })
  const measurements = [byMessage, overGrpc, bare].flatMap(transport =>
    phases.map((phase): Measurement => {
      const name = nameOf(phase, transport)
      const failed = medianOf(name, rate => rate.failed)
      const cpuUs = medianOf(name, rate => rate.cpuUs)
      const latencies = { p50Ms: medianOf(name, rate => rate.p50Ms), p99Ms: medianOf(name, rate => rate.p99Ms) }
      return {
        name,
        unit: 'per s',
        value: rateOf(name),
        ...peerOf(rateOf(nameOf(phase, 'etcd'))),
        also: { ...latencies, ...(failed > 0 ? { failed } : {}), ...(Number.isNaN(cpuUs) ? {} : { cpuUs }) }
      }
    })
  )
  const watches = [byMessage, overGrpc, bare].map(
    (transport): Measurement => ({
      name: `${deliveries} ${transport}`,
      unit: 'per s',
      value: median(delivered.get(transport) ?? []),
      ...peerOf(median(delivered.get('etcd') ?? []))
    })
  )
  return [...measurements, ...watches]
}

/**
 * This contender also reports the process's CPU time per operation, which is the measurement least affected by a busy
 * machine.
 */
async function startMessageContender(): Promise<Contender> {
  const { runtime, stop } = await startStore()
  return {
    async measure(phase) {
      const before = process.cpuUsage()
      const rate = await runtime.call(loadGenerator, timeoutMs, 'measure', phase)
      if (!rate.ok) throw new Error(rate.error.detail)
      const { user, system } = process.cpuUsage(before)
      return { ...rate.value, cpuUs: (user + system) / rate.value.answered }
    },
    async measureWatches() {
      const rate = await runtime.call(loadGenerator, timeoutMs, 'watched', watchOptions)
      if (!rate.ok) throw new Error(rate.error.detail)
      return rate.value
    },
    stop
  }
}

async function startClusterContender(): Promise<Contender> {
  const process = await ClusterProcess.start('--etcd-port', String(etcdPort), '--etcd-insecure')
  return createGrpcContender(
    storeMembers.map((_, index) => `127.0.0.1:${etcdPort + index}`),
    () => process.stop()
  )
}

function createGrpcContender(endpoints: readonly string[], stop: () => Promise<void>): Contender {
  const load = new GrpcLoad(endpoints)
  return {
    measure: phase => load.measure(phase),
    measureWatches: () => load.measureWatches(watchOptions),
    async stop() {
      load.close()
      await stop()
    }
  }
}

async function startBaselineContender(): Promise<Contender> {
  const worker = new Worker(new URL('./grpc-baseline-server.js', import.meta.url))
  const port = await new Promise<number | string>((resolve, reject) => {
    worker.once('message', resolve)
    worker.once('error', reject)
  })
  if (typeof port === 'string') throw new Error(port)
  return createGrpcContender([`127.0.0.1:${port}`], async () => void (await worker.terminate()))
}
