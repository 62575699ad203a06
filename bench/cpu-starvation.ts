// The `starvation` benchmark runs a cluster on a machine whose CPUs are overloaded. The cluster may be slow, but none
// of its components may fail.

import { spawn } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { type ClusterProcess, quickTiming, withCluster } from './cluster-process.js'
import { credentialsOf, HttpLoad, requireSuccess } from './http-load.js'
import type { Measurement, Scenario } from './scenario.js'
import { deployAndWait } from './thousand-nodes.js'
import { killAndWait } from './upstream-control-plane.js'

const busyPerCore = 20
const nodes = 300
const pods = 3_000
const pollMs = 5_000
const failureKinds = ['lost leases', 'elections of the store', 'restarts', 'nodes not Ready'] as const

export const starvation: Scenario = {
  name: 'starvation',
  liftsLimits: true,
  description: `beside ${busyPerCore} busy processes for each core: the start of ${nodes} simulated nodes, and a Deployment of 3,000 pods until all run`,
  targets: failureKinds.map(name => ({ measurement: name, at: 'most', value: 0 })),
  async run() {
    // The loop ends when the benchmark exits, even after a crash.
    const loop = `while kill -0 ${process.pid}; do :; done`
    const busy = Array.from({ length: busyPerCore * os.availableParallelism() }, () =>
      spawn('sh', ['-c', loop], { stdio: 'ignore' })
    )
    const stopBusyProcesses = () => Promise.all(busy.map(killAndWait))
    try {
      // The benchmark counts elections, so the store keeps its default timeout.
      const flags = [...quickTiming, '--election-timeout', '1000', '--runtime', 'simulated', '--nodes', String(nodes)]
      return await withCluster(flags, async cluster => {
        const running = await deployAndWait(cluster, pods, 'web', pollMs)
        await stopBusyProcesses()
        return [
          { name: 'start to ready', unit: 's', value: cluster.readyMs / 1e3 },
          running,
          ...(await countFailures(cluster))
        ]
      })
    } finally {
      await stopBusyProcesses()
    }
  }
}

/** Counts each kind of failure since the cluster started. */
async function countFailures(cluster: ClusterProcess): Promise<Measurement[]> {
  const logs = fs
    .readdirSync(path.join(cluster.dataDir, 'logs'), { recursive: true, withFileTypes: true })
    .filter(entry => entry.isFile())
  const lines = logs.flatMap(({ parentPath, name }) => fs.readFileSync(path.join(parentPath, name), 'utf8').split('\n'))
  const countLogLines = (pattern: RegExp): number => lines.filter(line => pattern.test(line)).length
  const { actors } = await cluster.status()
  const load = new HttpLoad(credentialsOf(cluster.kubeconfig), 1)
  const events = await load.request('GET', '/api/v1/events?fieldSelector=reason=NodeNotReady,involvedObject.kind=Node')
  load.close()
  const counts: Record<(typeof failureKinds)[number], number> = {
    // After losing its lease, a controller manager rejoins the election, whereas a scheduler exits.
    'lost leases': countLogLines(/"stopped leading"|"child died".*leadership lost/),
    'elections of the store': countLogLines(/"became leader"/) - 1,
    restarts: actors.reduce((sum, { restarts }) => sum + restarts, 0),
    'nodes not Ready': JSON.parse(requireSuccess(events).body.toString()).items.length
  }
  return failureKinds.map(name => ({ name, unit: 'in all', value: counts[name] }))
}
