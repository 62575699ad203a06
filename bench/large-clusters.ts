// The `large-clusters` benchmark measures one simulated run in which 30% of the nodes die, and twelve minutes pass.
// `--long` adds a cluster of 1,000 nodes.

import { runCommand, withFile } from './command-usage.js'
import type { Measurement, Scenario } from './scenario.js'

interface Size {
  readonly nodes: number
  readonly pods: number
  readonly services: number
}

const withoutService: Size = { nodes: 100, pods: 1_000, services: 0 }
const sizes: readonly Size[] = [
  { nodes: 10, pods: 100, services: 1 },
  withoutService,
  { ...withoutService, services: 1 }
]
const largest: Size = { nodes: 1_000, pods: 10_000, services: 100 }

const nameOf = ({ nodes, pods, services }: Size): string => `${nodes} nodes, ${pods} pods, ${services} Services`

export const largeClusters: Scenario = {
  name: 'large-clusters',
  description: 'one simulated run in which 30% of the nodes die; peer: the checkout of --against, without a Service',
  targets: [
    { measurement: '100 nodes, 1000 pods, 1 Services', at: 'most', value: 20 },
    { measurement: nameOf(largest), at: 'most', value: 200 }
  ],
  async run({ long, against }) {
    const measurements: Measurement[] = []
    for (const size of long ? [...sizes, largest] : sizes) {
      const { cpuS, peakMb } = await simulate(size, '.')
      const peer = size === withoutService && against !== undefined && { peer: (await simulate(size, against)).cpuS }
      measurements.push(
        { name: nameOf(size), unit: 's of processor', value: cpuS, isCost: true, ...peer },
        { name: `memory, ${nameOf(size)}`, unit: 'MB', value: peakMb }
      )
    }
    return measurements
  }
}

async function simulate(size: Size, checkout: string) {
  const usage = await withFile(experimentOf(size), file => runCommand(['study', file, '--seeds', '1'], checkout))
  if (usage.code !== 0) throw new Error(`the run of ${nameOf(size)} has no result: ${usage.stdout}`)
  return usage
}

function experimentOf({ nodes, pods, services }: Size): object {
  const names = Array.from({ length: Math.max(1, services) }, (_, index) => `web-${index}`)
  return {
    cluster: { nodes },
    readyWithin: '30m',
    manifests: [
      ...names.map(name => deploymentOf(name, pods / names.length)),
      ...names.slice(0, services).map(serviceOf)
    ],
    steps: [{ fault: { action: 'kill', targets: ['worker-*'], pick: '30%', stayDown: true } }, { wait: '12m' }]
  }
}

export const deploymentOf = (name: string, replicas: number) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name },
  spec: {
    replicas,
    selector: { matchLabels: { app: name } },
    template: { metadata: { labels: { app: name } }, spec: { containers: [{ name: 'web', image: 'nginx' }] } }
  }
})

export const serviceOf = (name: string) => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name },
  spec: { selector: { app: name }, ports: [{ port: 80 }] }
})
