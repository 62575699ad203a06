// Runs the survey or one standard scenario in the simulator. The thread pool (lib/runtime/threads/seed-pool.ts) calls
// `runSeed` by name.

import { type JudgedReport, judgeExperiment, resolvePrivateText } from '../../../tools/chaos/experiment/index.js'
import {
  emptyExperimentOf,
  experimentOf,
  type ScenarioTask,
  SimulationRecording,
  type SurveyTask
} from '../../../tools/chaos/runner/index.js'
import { type SurveyResult, surveyApplication } from '../../../tools/chaos/scenarios/index.js'
import { SimulatedHost, simulateExperiment } from '../experiment/index.js'
import { clusterActors as cast } from './cluster-seed.js'
import { runToEnd } from './run-to-end.js'

/** Without a task, it only loads the actors. */
export const runSeed = (seed: number, task?: SurveyTask | ScenarioTask): SurveyResult | JudgedReport | undefined =>
  task && ('setup' in task ? survey(seed, task) : run(seed, task))

function finish<R>(steps: Generator<unknown, R, void>, between: () => void): R {
  for (let next = steps.next(); ; next = steps.next()) {
    if (next.done === true) return next.value
    between()
  }
}

function survey(seed: number, { setup, folder }: SurveyTask): SurveyResult {
  const recording = new SimulationRecording()
  const host = new SimulatedHost(emptyExperimentOf(setup), { cast, seed, record: recording.record })
  host.start()
  const result = resolvePrivateText(
    { showsContainerOutput: false },
    finish(surveyApplication(host, setup), () => host.tick())
  )
  if (result.application !== undefined || folder === undefined) return result
  const saved = recording.save(folder, 'The start of the application')
  return { ...result, ...saved, warnings: [...result.warnings, ...saved.warnings] }
}

function run(seed: number, task: ScenarioTask): JudgedReport {
  const [{ folder }, recording] = [task, new SimulationRecording()]
  const experiment = { ...experimentOf(task), recordsTimeline: folder !== undefined }
  const report = judgeExperiment(
    runToEnd(
      simulateExperiment(experiment, { cast, seed, record: folder === undefined ? undefined : recording.record })
    ),
    task
  )
  if (report.result === 'passed' || folder === undefined) return report
  const saved = recording.save(folder, experiment.question, report)
  return { ...report, ...saved, warnings: [...report.warnings, ...saved.warnings] }
}
