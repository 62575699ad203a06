// Runs a case in the simulator, as the experiment that a user would write.

import { SimulatedHost } from '../../../lib/hosts/simulator/experiment/index.js'
import { clusterActors as cast } from '../../../lib/hosts/simulator/node/cluster-seed.js'
import { ExperimentRun, readExperiment } from '../../../lib/tools/chaos/experiment/index.js'
import { type LoadCase, loadCases, loadS, lossAfterS, lostNode, nodeNames, warmUpS } from './cases.js'
import { autoscalersOf, deploymentOf, service } from './manifests.js'
import { type CallCounts, type Sample, sampleS, stateOf } from './timeline.js'

function experimentOf(loadCase: LoadCase): object {
  const { load, delayS, losesNode } = loadCase
  const ramp = load.ramp && { toRate: load.ramp.toRate, over: `${load.ramp.overS}s` }
  const flood = { action: 'flood', targets: ['service/web'], rate: load.rate, ...ramp, timeout: `${load.timeoutS}s` }
  const loss = [
    { wait: `${lossAfterS - delayS}s` },
    { fault: { action: 'kill', targets: [lostNode], power: true, stayDown: true } }
  ]
  return {
    cluster: { nodes: nodeNames.length },
    manifests: [deploymentOf(loadCase), service, ...autoscalersOf(loadCase)],
    steps: [
      { wait: `${warmUpS + delayS}s` },
      // The flood outlasts the samples, so that its end does not decide what becomes of the calls that are open.
      { fault: { ...flood, for: `${loadS + sampleS}s` } },
      ...(losesNode ? loss : []),
      { wait: `${loadS + sampleS}s` }
    ]
  }
}

/** A pool of threads calls it by this name. */
export function runSeed(seed: number, name: string): Sample[] {
  const text = JSON.stringify(experimentOf(loadCases.find(each => each.name === name)))
  const experiment = readExperiment('experiment.json', text, () => '')
  const host = new SimulatedHost(experiment, { cast, seed })
  const run = new ExperimentRun(experiment, host, seed)
  const advance = (): void => {
    if (!run.tick()) throw new Error(`the experiment has ended early: ${JSON.stringify(run.report)}`)
    host.tick()
  }
  const stored = (resource: string) => host.storedObjects(resource).value
  host.start()
  while (run.startedStepCount < 2) advance()
  const startMs = host.nowMs()
  const timeline: Sample[] = []
  let before: CallCounts = { ok: 0, failed: 0 }
  for (let atS = sampleS; atS <= loadS; atS += sampleS) {
    while (host.nowMs() < startMs + atS * 1000) advance()
    const state = stateOf(stored('deployments')[0], stored('pods'), stored('horizontalpodautoscalers')[0])
    const total = countCalls(host, advance)
    timeline.push({ ok: total.ok - before.ok, failed: total.failed - before.failed, ...state })
    before = total
  }
  return timeline
}

function countCalls(host: SimulatedHost, advance: () => void): CallCounts {
  const list = host.cluster.list()
  while (!list.done) advance()
  const { succeeded, rejected, timedOut, failed } = list.value.faults.find(({ flood }) => flood !== undefined).flood
  return { ok: succeeded, failed: rejected + timedOut + failed }
}
