// Runs an experiment in a browser worker, either for its verdict or as an interactive run. The report and the trace
// hash are the same as those of `kabuki chaos run --sim`.

import {
  type Experiment,
  readSubmittedExperiment,
  rejectUnsimulatedOptions,
  seedDefault
} from '../../../tools/chaos/experiment/index.js'
import {
  type FromExperiment,
  type PlayedExperiment,
  PlaygroundPlayer,
  type PlaygroundRun,
  type ToExperiment,
  type ToWorld,
  type WorkerScope
} from '../../../tools/dashboard/playground/index.js'
import { readVariant } from '../../../tools/study/index.js'
import { ExperimentPlayground, simulateExperiment } from '../experiment/index.js'
import { loadClusterActors } from './cluster-actors.js'
import {
  createForwardingListener,
  handleDashboardMessage,
  reportFailure,
  runFrameLoop,
  workerScope
} from './frame-loop.js'

const scope = self as unknown as WorkerScope<ToExperiment | ToWorld, FromExperiment>

let player: PlaygroundPlayer | undefined
const pendingMessages: ToWorld[] = []

function readExperiment(played: PlayedExperiment): Experiment {
  if ('variant' in played) return { ...readVariant(played.variant), seed: played.seed }
  const experiment = readSubmittedExperiment(played.given)
  rejectUnsimulatedOptions(experiment, 'browser')
  return experiment
}

/** Progress is reported after each virtual second. */
const ticksPerReport = 100

async function judge(request: ToExperiment): Promise<void> {
  const experiment = readExperiment(request)
  const { file, seed = seedDefault } = experiment
  const cast = await loadClusterActors(experiment.cluster?.kubernetesVersion)
  for (const simulation = simulateExperiment(experiment, { cast, seed }); ;) {
    let next = simulation.next()
    for (let ticks = 1; ticks < ticksPerReport && next.done !== true; ticks++) next = simulation.next()
    const { checks } = next.value
    const progress =
      next.done === true
        ? { file, checks, doing: '', report: next.value }
        : { file, checks, doing: next.value.activity }
    scope.postMessage({ type: 'progress', progress })
    if (next.done === true) return
  }
}

/** The seed is the experiment's own. */
async function play(run: PlaygroundRun, played: PlayedExperiment): Promise<void> {
  const experiment = readExperiment(played)
  const cast = await loadClusterActors(experiment.cluster?.kubernetesVersion)
  player = new PlaygroundPlayer(
    options => new ExperimentPlayground({ ...options, cast, experiment }),
    { ...run, seed: experiment.seed ?? seedDefault },
    createForwardingListener(message => workerScope.postMessage(message))
  )
  for (const message of pendingMessages.splice(0)) handleDashboardMessage(player, message)
  runFrameLoop(player, performance.now())
}

scope.onmessage = ({ data }) => {
  if (data.type === 'judge') judge(data).catch(reportFailure)
  else if (data.type === 'play') play(data.piece, data.experiment as PlayedExperiment).catch(reportFailure)
  else if (player === undefined) pendingMessages.push(data)
  else handleDashboardMessage(player, data)
}
