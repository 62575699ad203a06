// Runs a study in the simulator, on all cores. A run can be opened later, because its seed repeats it.

import { availableParallelism } from 'node:os'
import { seedModuleUrlOf, seedPoolUrl } from '../../../lib/hosts/simulator/node/index.js'
import { quoteShellArg } from '../../../lib/hosts/threads/index.js'
import { tuneForSustainedLoad } from '../../../lib/runtime/threads/index.js'
import { SeedPool } from '../../../lib/runtime/threads/seed-pool.js'
import {
  type Experiment,
  estimateMemoryMb,
  rejectCommands,
  rejectUnsimulatedOptions,
  rejectWorkload
} from '../../../lib/tools/chaos/experiment/index.js'
import type { Study, Variant, VariantSource } from '../../../lib/tools/study/index.js'
import { validateSimulatedCluster } from '../chaos/experiment-cluster.js'
import type { StudyHost } from './study-host.js'

/** Throws an ExperimentError if the simulator cannot run the experiment. */
export async function validateForSimulator(experiment: Experiment): Promise<void> {
  rejectCommands(experiment, 'no outside program can reach the simulator: add --threads')
  rejectWorkload(experiment, 'containers in the simulator run no commands: add --threads')
  rejectUnsimulatedOptions(experiment, 'study')
  await validateSimulatedCluster(experiment)
}

export async function createSimulatorHost(
  study: Study,
  runCount: number,
  jobs = availableParallelism()
): Promise<StudyHost> {
  for (const { experiment } of study.variants) await validateForSimulator(experiment)
  tuneForSustainedLoad()
  const runMb = Math.max(...study.variants.map(({ experiment }) => estimateMemoryMb(experiment)))
  const pool = new SeedPool({ threads: Math.min(jobs, runCount), runMb, worker: seedPoolUrl })
  const module = seedModuleUrlOf('study')
  return {
    jobs: pool.threads,
    writeErrors: [],
    run: ({ experiment: _, ...variant }, seed, onProgress) =>
      pool.run({ module, seed, order: variant satisfies VariantSource }, onProgress),
    commandOf: playgroundCommandOf,
    stop: () => pool.close()
  }
}

function playgroundCommandOf({ source, number, assignments, side, without = [] }: Variant, seed: number): string {
  // The playground reads one file, whose variants are numbered without the other side's.
  const numberInFile = side === undefined ? number : Math.ceil(number / 2)
  const args = [
    source.file,
    ...(assignments.length > 0 ? ['--variant', String(numberInFile)] : []),
    ...without.flatMap(step => ['--without', step]),
    ...['--seed', String(seed)]
  ]
  return `kabuki playground ${args.map(quoteShellArg).join(' ')}`
}
