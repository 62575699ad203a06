// The `growth` benchmark runs each shipped study and incident at its own size, and with ten times its nodes, workloads
// and Services. Each node adds its watchers. The copies are in other namespaces, where no condition counts them.

import { globSync, readFileSync } from 'node:fs'
import * as path from 'node:path'
import { parse } from 'yaml'
import { startCluster } from '../lib/index.js'
import type { ManifestObject } from '../lib/tools/manifests/index.js'
import { runCommand, type StudyFile, withFile } from './command-usage.js'
import { deploymentOf, serviceOf } from './large-clusters.js'
import type { Measurement, Scenario } from './scenario.js'

type ArgsOf = (file: string) => string[]

const factor = 10
const refusedCode = 2
const growthMax = 15
const copiedKinds = ['Deployment', 'StatefulSet', 'Service']
const files = globSync('examples/{incidents,studies}/*.yaml').filter(file => !file.endsWith('-fixed.yaml'))
const deadNode = 'examples/studies/dead-node.yaml'

const asStudy: ArgsOf = file => ['study', file, '--seeds', '1']
const cases: readonly (readonly [name: string, file: string, argsOf: ArgsOf])[] = [
  ...files.toSorted().map(file => [path.basename(file, '.yaml'), file, asStudy] as const),
  ['dead-node, --without', deadNode, file => [...asStudy(file), '--without', '1']],
  // The playground records every message in the same way.
  ['dead-node, traced', deadNode, file => ['chaos', 'run', file, '--sim', '--seed', '1', '--trace', `${file}.trace`]]
]
const advanceName = 'clock advance on threads: time'

export const growth: Scenario = {
  name: 'growth',
  description: `how much more each study and incident costs at ${factor} times its size`,
  targets: [...cases.flatMap(([name]) => [`${name}: processor`, `${name}: memory`]), advanceName].map(measurement => ({
    measurement,
    at: 'most',
    value: growthMax
  })),
  async run() {
    const measurements: Measurement[] = []
    for (const [name, file, argsOf] of cases) {
      const measure = (document: object) => withFile(document, saved => runCommand(argsOf(saved)))
      const study = readStudy(file)
      const small = await measure(study)
      if (small.code === refusedCode) {
        console.log(`${name} does not run in the simulator`)
        continue
      }
      const large = await measure(enlarge(study))
      console.log(
        `${name}: ${small.cpuS.toFixed(1)} s and ${large.cpuS.toFixed(1)} s, exit codes ${small.code} and ${large.code}`
      )
      if (large.code === refusedCode) throw new Error(`${name} has no result at ${factor} times its size`)
      measurements.push(
        { name: `${name}: processor`, unit: 'times', value: large.cpuS / small.cpuS },
        { name: `${name}: memory`, unit: 'times', value: large.peakMb / small.peakMb }
      )
    }
    return [
      ...measurements,
      { name: advanceName, unit: 'times', value: (await timeAdvance(factor)) / (await timeAdvance(1)) }
    ]
  }
}

/** Returns the study without its variants, in a form that runs from any folder. */
function readStudy(file: string): StudyFile {
  const { vary: _, manifests = [], controllers = [], ...study }: StudyFile = parse(readFileSync(file, 'utf8'))
  const resolve = (relative: string): string => path.resolve(path.dirname(file), relative)
  return {
    ...study,
    manifests: manifests.map(manifest => (typeof manifest === 'string' ? resolve(manifest) : manifest)),
    ...(controllers.length > 0 && { controllers: controllers.map(resolve) })
  }
}

function enlarge(study: StudyFile): StudyFile {
  const { cluster, manifests = [] } = study
  const copied = manifests.filter(manifest => typeof manifest !== 'string' && copiedKinds.includes(manifest.kind))
  const namespaces = Array.from({ length: factor - 1 }, (_, index) => `copy-${index}`)
  const copies = namespaces.flatMap(namespace => [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
    ...(copied as ManifestObject[]).map(object => ({ ...object, metadata: { ...object.metadata, namespace } }))
  ])
  const nodes = factor * Math.max(1, cluster?.nodes ?? 1)
  return { ...study, cluster: { ...cluster, nodes }, readyWithin: '10m', manifests: [...manifests, ...copies] }
}

/** Returns the time that six minutes take after a node has died. */
async function timeAdvance(scale: number): Promise<number> {
  const replicas = 30
  await using cluster = await startCluster({ nodes: 10 * scale, runtime: 'simulated' })
  for (let index = 0; index < scale; index++) {
    await cluster.client.create(serviceOf(`web-${index}`))
    const created = await cluster.client.create(deploymentOf(`web-${index}`, replicas))
    await cluster.client.until(created, current => current?.status?.readyReplicas === replicas)
  }
  await cluster.chaos.kill('worker-1', { stayDown: true })
  const startMs = performance.now()
  await cluster.clock.advance(6 * 60_000)
  return performance.now() - startMs
}
