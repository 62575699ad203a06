// Defines the options of `kabuki sim`.

import { type Command, InvalidArgumentError } from 'commander'
import type { WorkloadName } from '../../../lib/workloads/index.js'
import { durationParser, integerParser, outputOption, parseFilePath } from '../../arguments.js'
import { withJunit } from './junit.js'
import { type SimOptions, sim, workloadNames, workloadOf } from './sim.js'

const parseWorkload = (text: string): WorkloadName | 'all' => {
  const name = workloadOf(text)
  if (name === undefined) throw new InvalidArgumentError(`one of ${workloadNames.join(', ')}`)
  return name
}

const parseStrikes = (text: string): readonly number[] => (text === 'none' ? [] : text.split(',').map(integerParser(1, 1_000_000)))

export const define = (command: Command): void =>
  void command
    .argument('[file]', 'simulate your own actors (kabuki/actors) from this file instead of a built-in workload')
    .option('--seed <n>', 'the seed to run, or the first seed with --seeds', integerParser(0, 2 ** 32 - 1), 1)
    .option('--seeds <n>', 'number of seeds to run; default: 1, or 1000 for a file without --seed', integerParser(1, 1_000_000))
    .option('--workload <name>', `the built-in workload to run: ${workloadNames.join(', ')}`, parseWorkload, 'kubernetes' as const)
    .option(
      '--faults <names>',
      "all (chosen by the seed), none, or comma-separated `kabuki chaos` faults such as kill,cut or 'kill --power'. To list the names that a workload or file accepts, pass an unknown one, such as `--faults help`",
      'all'
    )
    .option('--for <duration>', 'virtual time for each run; default: set by the workload or file', durationParser())
    .option('--strikes <numbers>', 'inject only the scheduled faults with these comma-separated numbers, or none', parseStrikes)
    .option(
      '--search <runs>',
      'for a file: number of runs that aim faults at events; default: 10 per seed, or 0 for one seed',
      integerParser(0, 10_000_000)
    )
    .option('--steps <steps>', 'for a file: replay these faults, which the guided search aimed at events')
    .option('--clients <n>', 'maximum number of clients', integerParser(0, 1000))
    .option('--watchers <n>', 'maximum number of clients that only watch', integerParser(0, 1000))
    .option('--operations <n>', 'maximum number of operations across all clients', integerParser(0, 1_000_000))
    .option('--twice <n>', 'run this many of the seeds twice, and check that both runs are identical', integerParser(0, 1_000_000), 0)
    .option(
      '--shrink <n>',
      'maximum number of runs to spend on shrinking a failing seed; a guided run gets 20 times as many',
      integerParser(0, 100_000),
      150
    )
    .option('--jobs <n>', 'number of seeds to run in parallel; default: one per core', integerParser(1, 256))
    .option('--out <directory>', 'where to save the files for failing seeds', parseFilePath, '.')
    .option('--trace <file>', 'write the trace of a single seed for `kabuki playground`; a .gz file is compressed', parseFilePath)
    .option('--record <file>', 'append the results to this Markdown file', parseFilePath)
    .option('--junit <file>', 'also write the results as JUnit XML, with one test case per seed', parseFilePath)
    .addOption(outputOption())
    .action((file: string | undefined, options: SimOptions) =>
      withJunit(options.junit, async () => {
        const fileOnlyFlag = (['search', 'steps'] as const).find(name => options[name] !== undefined)
        if (file === undefined && fileOnlyFlag !== undefined)
          throw new Error(`--${fileOnlyFlag} only applies to your own actors: name their file`)
        if (file === undefined) return sim(options)
        return (await import('./simulate-user-actors.js')).simSystem(file, options, name => command.getOptionValueSource(name) === 'cli')
      })
    )
