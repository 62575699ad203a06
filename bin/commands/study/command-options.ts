// Defines the options of `kabuki study`.

import { type Command, Option } from 'commander'
import { collect, integerParser, parseFilePath } from '../../arguments.js'

const seedsMax = 100_000
const jobsMax = 64

const collectFilePath = (text: string, earlier: readonly string[] = []): string[] => [...earlier, parseFilePath(text)]

export const addOptions = (command: Command): Command =>
  command
    .argument('<file>', 'an experiment, or results saved with -o json (docs/reference/studies.md)', parseFilePath)
    .argument('[others...]', 'a second experiment to compare it with, or more saved results to join', collectFilePath)
    .option(
      '--without <step>',
      'compare it with runs that leave out the step with this name or number; can be repeated',
      collect
    )
    .option(
      '--seeds <n>',
      'number of runs of each variant; default: 100, or 20 in a comparison; with --threads, 5 or 12',
      integerParser(1, seedsMax)
    )
    .option('--seed <n>', 'the first seed; default: that of the file, or 1', integerParser(0, 2 ** 32 - 1))
    .addOption(
      new Option('--jobs <n>', 'number of simulations to run at once; default: one for each core')
        .argParser(integerParser(1, jobsMax))
        .conflicts('threads')
    )
    .option('--threads', 'run each variant on real threads instead of in the simulator, one run at a time')
    .option('--allow-host-access', 'let `cluster` use this machine’s files and ports, and outside addresses')
    .option('--html <file>', 'write a page with plots', parseFilePath)
    .option('--out <directory>', 'where --threads saves traces; default: .kabuki/study', parseFilePath)
    .addOption(
      new Option('-o, --output <format>', 'output format')
        .choices(['text', 'json', 'csv', 'series-csv'])
        .default('text')
    )

export const define = (command: Command): void =>
  void addOptions(command).action(async (file, others, options) =>
    (await import('./study.js')).study([file, ...others], options)
  )
