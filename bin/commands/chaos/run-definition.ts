// The options of `kabuki chaos run`.

import { type Command, InvalidArgumentError } from 'commander'
import { catalogueNamesOf, readFaultNames } from '../../../lib/faults/index.js'
import { liveFaultKinds } from '../../../lib/proof/chaos-run/index.js'
import { type Probe, readProbe } from '../../../lib/proof/probe/index.js'
import { count, dataDir, filePath, length, output } from '../../arguments.js'
import type { ExperimentOptions } from './experiment.js'
import { type ChaosRunOptions, chaosRun } from './run.js'

const faultKinds = (text: string): readonly string[] =>
  readFaultNames(text, { own: liveFaultKinds, whyNot: name => `only \`kabuki sim\` takes ${name}` })

const probesMax = 8

function probes(text: string, before: readonly Probe[] = []): readonly Probe[] {
  const probe = readProbe(text)
  if (typeof probe === 'string') throw new InvalidArgumentError(probe)
  if (before.length >= probesMax) throw new InvalidArgumentError(`at most ${probesMax} probes`)
  return [...before, probe]
}

export const define = (command: Command): void =>
  void command
    .argument(
      '[file]',
      'an experiment to run instead (docs/reference/experiments.md); exits with 0: passed, 1: failed, 2: no verdict',
      filePath
    )
    .addOption(length('--for <duration>', 'how long things break', 60_000))
    .option('--check', 'use the API meanwhile, and check what it promises, and that your workloads recover')
    .option(
      '--probe <service>',
      'call service/NAME[.NAMESPACE][:PORT][/PATH] all the time, and report its outages; may be repeated',
      probes
    )
    .option('--seed <n>', 'seed of what is drawn by chance; threads interleave as they will', count(0, 2 ** 32 - 1))
    .option(
      '--faults <list>',
      `which faults, with commas between: ${catalogueNamesOf(liveFaultKinds).join(', ')}; default: all but terminate`,
      faultKinds
    )
    .option('--history <directory>', 'where to keep what clients saw; default: kept only if a promise is broken', filePath)
    .option('--sim', 'play the experiment in the simulator: the same seed gives the same run')
    .option('--junit <file>', 'write the experiment’s report as JUnit XML', filePath)
    .option('--trace <file>', 'write the experiment’s trace for `kabuki playground`; .gz: compressed', filePath)
    .addOption(dataDir())
    .addOption(output())
    .action((file: string | undefined, options: ChaosRunOptions & ExperimentOptions) => run(command, file, options))

const ofDrawn = ['for', 'check', 'faults', 'probe', 'history']
const ofExperiments = ['sim', 'junit', 'trace']

async function run(command: Command, file: string | undefined, options: ChaosRunOptions & ExperimentOptions): Promise<void> {
  const astray = (file === undefined ? ofExperiments : ofDrawn).find(name => command.getOptionValueSource(name) === 'cli')
  if (astray === undefined) return file === undefined ? chaosRun(options) : (await import('./experiment.js')).runExperiment(file, options)
  process.exitCode = 2
  if (file === undefined) throw new Error(`--${astray} is for an experiment: name its file`)
  throw new Error(`--${astray} is for a run without a file: an experiment says itself what to break and to check`)
}
