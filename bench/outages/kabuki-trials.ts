// Runs the disruptions on kabuki as a user would, with `kabuki chaos run`. The results come from the experiment's
// report.

import { execFile } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { promisify } from 'node:util'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import type { ExperimentReport } from '../../lib/tools/chaos/experiment/index.js'
import { probeTimeoutMs } from '../../lib/tools/chaos/probe/index.js'
import { type ClusterProcess, kabukiCommand, withCluster } from '../cluster-process.js'
import { withRuncCluster } from '../runc-cluster.js'
import {
  clientNode,
  type Disruption,
  heartbeatMs,
  manifestsOf,
  type RunTrial,
  resetWorkload,
  settleMs,
  type Trial,
  type TrialCluster,
  untilMidHeartbeat
} from './disruptions.js'

const standInImage = 'nginx:1.27'
const run = promisify(execFile)

export const withStandIns: TrialCluster = use => withCluster([], cluster => use(trialRunnerFor(cluster, standInImage)))

export const withRunc: TrialCluster = use =>
  withRuncCluster([], (cluster, registry) => use(trialRunnerFor(cluster, registry.image('nginx'))))

/**
 * A shell command cannot watch heartbeats in the simulator, so the rounds are spread evenly over one heartbeat period.
 */
export const withSimulator: TrialCluster = use =>
  use((disruption, round, rounds) => {
    const wait = `${Math.round((heartbeatMs * (round + 0.5)) / rounds)}ms`
    return runExperiment(disruption, standInImage, [{ wait }], ['--sim', '--seed', String(round + 1)])
  })

function trialRunnerFor({ kubeconfig, dataDir }: ClusterProcess, image: string): RunTrial {
  return async disruption => {
    await resetWorkload(async (...args) => (await run(kubectlPath(), ['--kubeconfig', kubeconfig, ...args])).stdout)
    return runExperiment(disruption, image, disruption.stopsHeartbeats ? [{ run: untilMidHeartbeat }] : [], [
      '--data-dir',
      dataDir
    ])
  }
}

async function runExperiment(
  disruption: Disruption,
  image: string,
  before: readonly object[],
  flags: readonly string[]
): Promise<Trial> {
  const { name, step, windowMs } = disruption
  const experiment = {
    manifests: manifestsOf(image),
    probes: [{ call: 'service/web', node: clientNode }],
    steps: [{ wait: `${settleMs}ms` }, ...before, { together: [{ name, ...step }, { wait: `${windowMs}ms` }] }]
  }
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-outages-'))
  try {
    const file = path.join(folder, 'experiment.json')
    fs.writeFileSync(file, JSON.stringify(experiment))
    const { stdout } = await run(process.execPath, [kabukiCommand, 'chaos', 'run', file, '-o', 'json', ...flags])
    return trialOf(JSON.parse(stdout), disruption)
  } finally {
    fs.rmSync(folder, { recursive: true })
  }
}

/** A probe runs during the whole experiment, so this leaves out its calls before and after the window. */
function trialOf({ checks, probes: [probe], tookMs }: ExperimentReport, { name, windowMs }: Disruption): Trial {
  const startMs = checks.find(check => check.name === name)?.atMs
  if (startMs === undefined || probe === undefined || probe.outages.length < probe.outageCount)
    throw new Error('the report is incomplete')
  if (probe.outages.some(({ atMs }) => atMs < startMs - probeTimeoutMs))
    throw new Error('calls failed before the disruption: run the benchmark on a machine that is less busy')
  const outages = probe.outages.filter(({ atMs, lastedMs }) => atMs + lastedMs > startMs && atMs < startMs + windowMs)
  const [first, last] = [outages[0], outages.at(-1)]
  return {
    calls: Math.round((probe.calls * windowMs) / tookMs),
    failed: outages.reduce((sum, { calls }) => sum + calls, 0),
    outageMs: first && last ? last.atMs + last.lastedMs - first.atMs : 0
  }
}
