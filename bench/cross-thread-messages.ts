// Measures the cost of messages between two actors in two worker threads, compared with plain messages between two
// threads.
//
// node dist/bench/cross-thread-messages.js [--rounds N]

import { ClusterRuntime } from '../lib/hosts/threads/index.js'
import type { Ref } from '../lib/runtime/actor/index.js'
import { creditEvery, type DriverProtocol } from './cross-thread-actors.js'
import { type BaselineRun, WireBaseline } from './cross-thread-baseline.js'
import { type BenchmarkResult, type Comparison, measureComparisons } from './measurement-rounds.js'
import { printResults } from './report.js'

const driver = 'm1/driver' as Ref<DriverProtocol>
const peer = 'm2/peer'
const timeoutMs = 120_000
const asks = 40_000
const tells = 16 * creditEvery
const sequentialAsks = 3_000

const numericFlag = (flag: string, fallback: number): number => {
  const index = process.argv.indexOf(flag)
  return index < 0 ? fallback : Number(process.argv[index + 1])
}

export async function measureWire(rounds: number): Promise<BenchmarkResult[]> {
  const runtime = await ClusterRuntime.start({ catalogUrl: new URL('./cross-thread-actors.js', import.meta.url).href })
  await runtime.startActor(driver, 'driver', undefined, driver)
  await runtime.startActor(peer, 'peer', undefined, peer)
  const baseline = new WireBaseline()
  const tookMs = async <K extends 'asks' | 'tells'>(
    type: K,
    body: Parameters<DriverProtocol[K]>[0]
  ): Promise<number> => {
    const reply = await runtime.call(driver, timeoutMs, type as 'asks', body as Parameters<DriverProtocol['asks']>[0])
    if (!reply.ok) throw new Error(reply.error.detail)
    return reply.value
  }
  const baselineRate = async (run: BaselineRun): Promise<number> => (run.count / (await baseline.run(run))) * 1e3
  const baselineUs = async (run: BaselineRun): Promise<number> => ((await baseline.run(run)) / run.count) * 1e3
  const tellComparison = (as: 'bytes' | 'object'): Comparison => ({
    ours: {
      name: `pod-sized messages one way, as ${as}`,
      unit: 'per s',
      run: async () => (tells / (await tookMs('tells', { to: peer, count: tells, as }))) * 1e3
    },
    peer: { name: 'msgpackr batches', unit: 'per s', run: () => baselineRate({ mode: 'tells', count: tells, as }) },
    target: as === 'bytes' ? { least: 800_000 } : { leastRatio: 0.75 }
  })
  const comparisons: Comparison[] = [
    {
      ours: {
        name: 'small asks, 64 in flight',
        unit: 'per s',
        run: async () => (asks / (await tookMs('asks', { to: peer, count: asks, inFlight: 64 }))) * 1e3
      },
      peer: {
        name: 'msgpackr batches',
        unit: 'per s',
        run: () => baselineRate({ mode: 'asks', count: asks, inFlight: 64 })
      },
      target: { least: 400_000 }
    },
    tellComparison('bytes'),
    tellComparison('object'),
    {
      ours: {
        name: 'a lone ask',
        unit: 'µs',
        run: async () =>
          ((await tookMs('asks', { to: peer, count: sequentialAsks, inFlight: 1 })) / sequentialAsks) * 1e3
      },
      peer: { name: 'ping-pong', unit: 'µs', run: () => baselineUs({ mode: 'pingPong', count: sequentialAsks }) },
      target: { overPeer: 15 }
    }
  ]
  try {
    return await measureComparisons(comparisons, rounds)
  } finally {
    await baseline.close()
    await runtime.stop()
  }
}

printResults('wire', await measureWire(numericFlag('--rounds', 9)))
