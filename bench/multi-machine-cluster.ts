// The `machines` benchmark covers clusters that span several machines. It measures the time to join and to fail over,
// writes on a real etcd, and the cost of a node.
//
// A part whose prerequisites are missing prints them and is skipped. `KABUKI_BENCH_PARTS=writes,join` runs only the
// named parts.

import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { Lab, missingProgramsMessage } from '../build/emulated-machines/index.js'
import { measureImitatedNodes, measureSimulatedNodes } from './cost-per-node-and-pod.js'
import type { BenchmarkSettings, Measurement, Scenario } from './scenario.js'
import { measureWrites, writeLoads } from './writes-on-real-etcd.js'

interface SubBenchmark {
  /** Returns the reason why this part cannot run on this machine, or undefined if it can. */
  skipReason(): string | undefined
  run(settings: BenchmarkSettings): readonly Measurement[] | Promise<readonly Measurement[]>
}

const threadTimesSkipReason = (): string | undefined =>
  process.platform === 'linux' ? missingProgramsMessage(['etcd']) : 'times of threads need Linux'

const parts: Readonly<Record<string, SubBenchmark>> = {
  join: {
    skipReason: () =>
      Lab.unavailableReason(['etcd', 'etcdctl', 'kubeadm', 'kube-proxy']) ?? Lab.nodeUnavailableReason(),
    run: () => runInLab('join')
  },
  failover: { skipReason: () => Lab.unavailableReason(['etcd', 'etcdctl']), run: () => runInLab('failover') },
  writes: { skipReason: () => missingProgramsMessage(['etcd', 'kube-apiserver']), run: measureWrites },
  imitated: { skipReason: threadTimesSkipReason, run: measureImitatedNodes },
  simulated: { skipReason: threadTimesSkipReason, run: measureSimulatedNodes }
}

export const machines: Scenario = {
  name: 'machines',
  liftsLimits: true,
  description:
    'joining and failing over on machines made of namespaces, and what nodes cost; peer: kube-apiserver on the same etcd',
  targets: writeLoads.map(({ name }) => ({ measurement: name, at: 'least', value: 1, of: 'ratio' })),
  async run(settings) {
    const selected = process.env.KABUKI_BENCH_PARTS?.split(',') ?? Object.keys(parts)
    const unknown = selected.filter(name => parts[name] === undefined)
    if (unknown.length > 0)
      throw new Error(`no part is called ${unknown.join(', ')}; there are ${Object.keys(parts).join(', ')}`)
    const measurements: Measurement[] = []
    for (const [name, part] of Object.entries(parts).filter(([name]) => selected.includes(name))) {
      const skipReason = part.skipReason()
      if (skipReason !== undefined) console.log(`the part ${name} cannot run: ${skipReason}`)
      else
        try {
          measurements.push(...(await part.run(settings)))
        } catch (error) {
          process.exitCode = 1
          console.error(`the part ${name} was not measured:`, error)
        }
    }
    return measurements
  }
}

function runInLab(part: string): Measurement[] {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-'))
  const file = path.join(directory, 'figures.json')
  try {
    const program = fileURLToPath(new URL('./run-on-emulated-machines.js', import.meta.url))
    const { status } = spawnSync(process.execPath, [program, part, file], { stdio: 'inherit' })
    if (status !== 0) throw new Error(`its lab ended with ${status}`)
    return JSON.parse(fs.readFileSync(file, 'utf8'))
  } finally {
    fs.rmSync(directory, { recursive: true, force: true })
  }
}
