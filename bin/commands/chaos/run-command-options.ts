// Defines the options of `kabuki chaos run`.

import { type Command, InvalidArgumentError } from 'commander'
import { readProbeFlag } from '../../../lib/chaos/experiment/index.js'
import { type LiveProbe, liveFaultKinds } from '../../../lib/chaos/runner/index.js'
import { catalogueNamesOf, readFaultNames } from '../../../lib/faults/index.js'
import { dataDirOption, durationOption, integerParser, outputOption, parseFilePath } from '../../arguments.js'
import type { ExperimentOptions } from './experiment.js'
import { type ChaosRunOptions, chaosRun } from './run.js'

const parseFaultKinds = (text: string): readonly string[] =>
  readFaultNames(text, { supported: liveFaultKinds, unsupportedReason: name => `only \`kabuki sim\` supports ${name}` })

const probesMax = 8

function parseProbe(text: string, previous: readonly LiveProbe[] = []): readonly LiveProbe[] {
  const probe = readProbeFlag(text)
  if (typeof probe === 'string') throw new InvalidArgumentError(probe)
  if (previous.length >= probesMax) throw new InvalidArgumentError(`at most ${probesMax} probes`)
  return [...previous, probe]
}

export const define = (command: Command): void =>
  void command
    .argument(
      '[file]',
      'run this experiment instead (docs/reference/experiments.md); exit codes: 0 passed, 1 failed, 2 no verdict',
      parseFilePath
    )
    .addOption(durationOption('--for <duration>', 'how long to inject faults', 60_000))
    .option('--check', 'send API requests during the run, check the API’s guarantees, and check that your workloads recover')
    .option(
      '--probe <service>',
      'call service/NAME[.NAMESPACE][:PORT][/PATH] continuously and report its outages; also takes an experiment’s probe as a YAML map; repeatable',
      parseProbe
    )
    .option('--seed <n>', 'seed for the random choices; it does not control thread timing', integerParser(0, 2 ** 32 - 1))
    .option(
      '--faults <list>',
      `comma-separated faults to inject: ${catalogueNamesOf(liveFaultKinds).join(', ')}; default: all but terminate`,
      parseFaultKinds
    )
    .option('--history <directory>', 'where to save the request history; default: saved only if a guarantee is violated', parseFilePath)
    .option('--sim', 'run the experiment in the simulator, where the same seed gives the same run')
    .option('--allow-host-access', 'let the experiment’s `cluster` use this machine’s files and ports, and outside addresses')
    .option('--html <file>', 'write a page that plots the experiment’s latency and failures', parseFilePath)
    .option('--junit <file>', 'write the experiment’s report as JUnit XML', parseFilePath)
    .option('--trace <file>', 'write the experiment’s trace for `kabuki playground`; a .gz file is compressed', parseFilePath)
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action((file: string | undefined, options: ChaosRunOptions & ExperimentOptions) => run(command, file, options))

const randomRunOptions = ['for', 'check', 'faults', 'probe', 'history']
const experimentOptions = ['sim', 'html', 'junit', 'trace', 'allowHostAccess']

async function run(command: Command, file: string | undefined, options: ChaosRunOptions & ExperimentOptions): Promise<void> {
  const misplaced = (file === undefined ? experimentOptions : randomRunOptions).find(name => command.getOptionValueSource(name) === 'cli')
  if (misplaced === undefined)
    return file === undefined ? chaosRun(options) : (await import('./experiment.js')).runExperiment(file, options)
  process.exitCode = 2
  if (file === undefined)
    throw new Error(`--${misplaced.replace(/[A-Z]/g, '-$&').toLowerCase()} only applies to an experiment: pass an experiment file`)
  throw new Error(`--${misplaced} cannot be used with an experiment file, which defines its own faults and checks`)
}
