// The `exports` benchmark starts clusters from invented exports, on threads and in the simulator. `--long` adds one at
// the limits of docs/reference/exports.md.

import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Pod } from '../lib/kubernetes/kinds/index.js'
import { isConditionTrue } from '../lib/kubernetes/object/index.js'
import { withCluster } from './cluster-process.js'
import { runCommand, withFile } from './command-usage.js'
import { credentialsOf, HttpLoad, requireSuccess } from './http-load.js'
import { peakResidentBytes } from './process-usage.js'
import { type ExportSize, exportedAt, formatSampleExport } from './sample-export.js'
import type { Measurement, Scenario } from './scenario.js'

const sizes: readonly ExportSize[] = [
  { nodes: 100, podsPerNode: 10 },
  { nodes: 1_000, podsPerNode: 10 }
]
const largest: ExportSize = { nodes: 2_000, podsPerNode: 10 }
/** A node that misses its heartbeats is noticed within this time. */
const observedMs = 90_000

export const largeExports: Scenario = {
  name: 'exports',
  description: 'the start from an export of 100 and of 1,000 nodes, and whether its pods stay as they were',
  targets: sizes.map(({ nodes }) => ({ measurement: `${nodes} nodes: changed pods`, at: 'most', value: 0 })),
  async run({ long }) {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'kabuki-bench-'))
    const file = join(folder.path, 'export.yaml')
    const measurements: Measurement[] = []
    for (const size of long ? [...sizes, largest] : sizes) {
      writeFileSync(file, formatSampleExport(size))
      const own = [...(await startOnThreads(file, size)), ...(await startInSimulator(file))]
      measurements.push(
        ...own.map(each => ({ ...each, name: `${size.nodes} nodes: ${each.name}`, isCost: true as const }))
      )
    }
    return measurements
  }
}

function startOnThreads(file: string, { nodes, podsPerNode }: ExportSize): Promise<Measurement[]> {
  return withCluster(['--from', file], async cluster => {
    await sleep(observedMs)
    const peakMb = peakResidentBytes(cluster.pid) / 1e6
    const load = new HttpLoad(credentialsOf(cluster.kubeconfig), 1)
    const { body } = requireSuccess(await load.request('GET', '/api/v1/pods').finally(() => load.close()))
    const pods: Pod[] = JSON.parse(body.toString()).items
    return [
      { name: 'start to ready', unit: 's', value: cluster.readyMs / 1e3 },
      { name: 'peak memory', unit: 'MB resident', value: peakMb },
      { name: 'changed pods', unit: 'pods', value: nodes * podsPerNode - pods.filter(isUnchanged).length }
    ]
  })
}

const isUnchanged = ({ status }: Pod): boolean =>
  isConditionTrue(status?.conditions, 'Ready') &&
  status?.conditions?.every(({ lastTransitionTime }) => lastTransitionTime === exportedAt) === true

async function startInSimulator(file: string): Promise<Measurement[]> {
  const experiment = { cluster: { from: file, stores: 1 }, steps: [{ count: { get: 'pods' }, measure: 'pods' }] }
  const usage = await withFile(experiment, study => runCommand(['study', study, '--seeds', '1']))
  if (usage.code !== 0) throw new Error(`the simulator did not start the export: ${usage.stdout}`)
  return [
    { name: 'start in the simulator', unit: 's', value: usage.wallS },
    { name: 'memory of the simulator', unit: 'MB resident', value: usage.peakMb }
  ]
}
