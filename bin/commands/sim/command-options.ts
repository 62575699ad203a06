// Defines the options of `kabuki sim`.

import { type Command, InvalidArgumentError } from 'commander'
import { isWorkload, type WorkloadName } from '../../../lib/tools/sim-command/workloads/index.js'
import { durationParser, integerParser, outputOption, parseFilePath } from '../../arguments.js'
import { withJunit } from './junit.js'
import { type SimOptions, sim, workloadNames } from './sim.js'

const parseWorkload = (text: string): WorkloadName | 'all' => {
  if (text === 'all' || isWorkload(text)) return text
  throw new InvalidArgumentError(`one of ${workloadNames.join(', ')}`)
}

const parseStrikes = (text: string): readonly number[] =>
  text === 'none' ? [] : text.split(',').map(integerParser(1, 1_000_000))

const examples = `
A seed is a number that determines a whole run, including its faults. If a seed
fails, kabuki shrinks the run by removing what the failure does not need, and
prints a command that repeats it.

Examples:
  kabuki sim --seeds 20              test 20 simulated clusters
  kabuki sim --workload kv --seed 7  run one seed of kabuki's store
  kabuki sim system.ts               search your own actors for bugs`

export const define = (command: Command): void =>
  void command
    .argument('[file]', 'simulate your own actors (kabuki/actors) from this file instead of a built-in workload')
    .option('--seed <n>', 'the seed to run, or the first seed with --seeds', integerParser(0, 2 ** 32 - 1), 1)
    .option(
      '--seeds <n>',
      'number of seeds to run; default: 1, or 1000 for a file without --seed',
      integerParser(1, 1_000_000)
    )
    .option(
      '--workload <name>',
      `the built-in test to run, of a whole cluster (kubernetes) or of its store: ${workloadNames.join(', ')}`,
      parseWorkload,
      'kubernetes' as const
    )
    .option(
      '--faults <names>',
      "the faults that a seed can choose from: all, none, or a list such as kill,cut,'kill --power'. `--faults help` lists the names",
      'all'
    )
    .option(
      '--for <duration>',
      'virtual time for each run, which may then continue until it has recovered; default: set by the workload or file',
      durationParser()
    )
    .option(
      '--strikes <numbers>',
      'inject only these of the seed’s faults: numbers from a report, such as 3,9, or none',
      parseStrikes
    )
    .option(
      '--search <runs>',
      'for a file: number of guided runs, which inject faults at exact moments, such as just after a save; default: 10 per seed, or 0 for one seed',
      integerParser(0, 10_000_000)
    )
    .option('--steps <steps>', 'for a file: replay the faults of a guided run; copy the value from its report')
    .option('--clients <n>', 'for a workload: maximum number of clients', integerParser(0, 1000))
    .option('--watchers <n>', 'for a workload: maximum number of clients that only watch', integerParser(0, 1000))
    .option(
      '--operations <n>',
      'for a workload: maximum number of operations across all clients',
      integerParser(0, 1_000_000)
    )
    .option(
      '--twice <n>',
      'run this many of the seeds twice, and check that both runs are identical',
      integerParser(0, 1_000_000),
      0
    )
    .option(
      '--shrink <n>',
      'maximum number of runs to spend on shrinking a failing seed; a guided run gets 20 times as many',
      integerParser(0, 100_000),
      150
    )
    .option('--jobs <n>', 'number of seeds to run in parallel; default: one per core', integerParser(1, 256))
    .option(
      '--out <directory>',
      'for a workload: where to save the report and history of a failing seed',
      parseFilePath,
      '.'
    )
    .option(
      '--trace <file>',
      'write the trace of a single seed for `kabuki playground`; a .gz file is compressed',
      parseFilePath
    )
    .option('--record <file>', 'for a workload: append the results to this Markdown file', parseFilePath)
    .option('--junit <file>', 'also write the results as JUnit XML, with one test case per seed', parseFilePath)
    .addOption(outputOption())
    .addHelpText('after', examples)
    .action((file: string | undefined, options: SimOptions) =>
      withJunit(options.junit, async () => {
        const fileOnlyFlag = (['search', 'steps'] as const).find(name => options[name] !== undefined)
        if (file === undefined && fileOnlyFlag !== undefined)
          throw new Error(`--${fileOnlyFlag} only applies to your own actors: run \`kabuki sim FILE\``)
        if (file === undefined) return sim(options)
        return (await import('./simulate-user-actors.js')).simSystem(
          file,
          options,
          name => command.getOptionValueSource(name) === 'cli'
        )
      })
    )
