// Injects a recorded cluster's fault into a simulation of its export, with the steps that a user would write.

import { SimulatedHost } from '../../../lib/hosts/simulator/experiment/index.js'
import { clusterActors as cast } from '../../../lib/hosts/simulator/node/cluster-seed.js'
import { ExperimentRun, readExperiment } from '../../../lib/tools/chaos/experiment/index.js'
import { parseExport, toClusterExport } from '../../../lib/tools/exports/index.js'
import { loadSchemas } from '../../../lib/tools/exports/node/index.js'
import { afterDrainS, drainTimeoutS, lossWatchS, type Outcome, PodObserver } from './pod-observer.js'
import type { ClusterFault } from './random-cluster.js'
import { readRecording } from './recordings.js'

const pollMs = 250

function stepsOf({ action, nodes }: ClusterFault): object[] {
  if (action === 'lose')
    return [
      { fault: { action: 'kill', targets: [nodes.join()], power: true, stayDown: true } },
      { wait: `${lossWatchS}s` }
    ]
  const drains = nodes.map(node => ({ drain: node, within: `${drainTimeoutS}s`, continueOnFailure: true }))
  return [...drains, { wait: `${afterDrainS}s` }]
}

/** A pool of threads calls it by this name. */
export function runSeed(seed: number, clusterNumber: number): Outcome {
  const { exported, fault } = readRecording(clusterNumber)
  const steps = [{ wait: '15s' }, ...stepsOf(fault), { wait: '1s' }]
  const text = JSON.stringify({ cluster: { from: 'export.yaml', stores: 1 }, steps })
  const loadExport = () => toClusterExport(parseExport(exported, 'export.yaml'), loadSchemas)
  const experiment = readExperiment('experiment.json', text, () => '', undefined, undefined, loadExport)
  const host = new SimulatedHost(experiment, { cast, seed })
  const run = new ExperimentRun(experiment, host, seed)
  const advance = (): void => {
    if (!run.tick()) throw new Error(`the experiment has ended early: ${JSON.stringify(run.report.checks)}`)
    host.tick()
  }
  const pods = () => host.storedObjects('pods').value
  host.start()
  while (run.startedStepCount < 2) advance()
  const [observer, faultMs] = [new PodObserver(pods()), host.nowMs()]
  for (let nextPollMs = faultMs; run.startedStepCount < steps.length; advance()) {
    if (host.nowMs() < nextPollMs) continue
    observer.observe(pods(), (host.nowMs() - faultMs) / 1000)
    nextPollMs += pollMs
  }
  return observer.outcome
}
