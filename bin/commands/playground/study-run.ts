// Prepares one run of an experiment or a study for the playground. The browser simulates it if it can, so that the user
// can act in it. Otherwise the run is repeated here, and the playground shows its trace.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { loadSimulatedExperiment } from '../../../lib/hosts/simulator/node/index.js'
import { defaultVersion } from '../../../lib/kubernetes/feature-gates/index.js'
import { formatCount } from '../../../lib/runtime/std/index.js'
import {
  type Experiment,
  ExperimentError,
  flattenSteps,
  rejectUnsimulatedOptions,
  seedDefault,
  withoutSteps
} from '../../../lib/tools/chaos/experiment/index.js'
import { readStudyFile } from '../../../lib/tools/chaos/runner/index.js'
import type { ServedRun } from '../../../lib/tools/dashboard/playground/index.js'
import { holdsSecrets } from '../../../lib/tools/study/index.js'
import { TraceFile } from '../../format/trace-file.js'
import { Progress } from '../../progress.js'
import { createReader } from '../chaos/common-options.js'
import { validateForSimulator } from '../study/simulator-host.js'

interface RecordedRun {
  /** This file is removed when the process exits. */
  readonly trace: string
  /** The time of the first fault in the trace, or else of the first step. */
  readonly atMs: number
}

/** To simulate a run, a browser needs the whole experiment. */
const secretsObstacle = 'A site must not publish the Secrets of this experiment'

export async function prepareRun(
  file: string,
  options: {
    readonly seed?: number
    readonly variant?: number
    readonly without?: readonly string[]
    readonly out?: string
  }
): Promise<ServedRun | RecordedRun> {
  const { variants } = readStudyFile(file, createReader({}))
  const { variant: number = variants.length === 1 ? 1 : 0 } = options
  const variant = variants[number - 1]
  if (variant === undefined)
    throw new Error(
      `${file} has ${formatCount(variants.length, 'variant')}: choose one with --variant, from 1 to ${variants.length}`
    )
  const { without = [] } = options
  const experiment = withoutSteps(variant.experiment, without)
  await validateForSimulator(experiment)
  const { seed = experiment.seed ?? seedDefault } = options
  const variantName = variants.length > 1 ? [`variant ${number}`] : []
  const omissions = without.map(step => `without ${step}`)
  const name = [path.basename(file), ...variantName, ...omissions, `seed ${seed}`].join(', ')
  const { source, assignments } = variant
  const obstacle = options.out !== undefined && holdsSecrets(source) ? secretsObstacle : findBrowserObstacle(experiment)
  if (obstacle === undefined) return { name, variant: { source, assignments, without }, seed }
  const progress = new Progress()
  progress.notice(`${obstacle}, so you can watch this run but not act in it.`)
  return recordRun(experiment, name, seed, progress)
}

function findBrowserObstacle(experiment: Experiment): string | undefined {
  const { kubernetesVersion = defaultVersion } = experiment.cluster ?? {}
  if (experiment.controllers.length > 0) return 'A browser cannot simulate your controllers'
  if (kubernetesVersion !== defaultVersion) return `A browser cannot simulate Kubernetes ${kubernetesVersion}`
  try {
    rejectUnsimulatedOptions(experiment, 'browser')
    return undefined
  } catch (error) {
    if (error instanceof ExperimentError) return 'A browser cannot simulate all options of this cluster'
    throw error
  }
}

async function recordRun(experiment: Experiment, name: string, seed: number, progress: Progress): Promise<RecordedRun> {
  const folder = mkdtempSync(path.join(tmpdir(), 'kabuki-run-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  const trace = path.join(folder, 'run.trace')
  const traceFile = new TraceFile(trace, name)
  const { runInSimulator } = await loadSimulatedExperiment()
  const {
    startedMs = 0,
    checks,
    errors
  } = await runInSimulator(experiment, {
    seed,
    record: record => traceFile.write(record),
    onProgress: activity => progress.update(activity)
  }).finally(() => traceFile.close())
  progress.end()
  for (const error of errors) progress.notice(error)
  const firstFault = checks[flattenSteps(experiment.steps).findIndex(({ verb }) => verb === 'fault')]
  return { trace, atMs: startedMs + (firstFault?.atMs ?? 0) }
}
