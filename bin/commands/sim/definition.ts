// The options of `kabuki sim`.

import { type Command, InvalidArgumentError } from 'commander'
import type { WorkloadName } from '../../../lib/proof/workloads/index.js'
import { count, duration, filePath, output } from '../../arguments.js'
import { type SimOptions, sim, workloadNames, workloadOf } from './sim.js'

const workload = (text: string): WorkloadName | 'all' => {
  const name = workloadOf(text)
  if (name === undefined) throw new InvalidArgumentError(`one of ${workloadNames.join(', ')}`)
  return name
}

const strikes = (text: string): readonly number[] => (text === 'none' ? [] : text.split(',').map(count(1, 1_000_000)))

export const define = (command: Command): void =>
  void command
    .argument('[file]', 'a system of your own actors (kabuki/actors), in place of a workload')
    .option('--seed <n>', 'the seed, or the first of them', count(0, 2 ** 32 - 1), 1)
    .option('--seeds <n>', 'run that many seeds, side by side; default: 1, or of a file without --seed 1000', count(1, 1_000_000))
    .option('--workload <name>', `what runs: ${workloadNames.join(', ')}`, workload, 'kubernetes' as const)
    .option('--faults <names>', "all: what the seed draws; none; or faults of `kabuki chaos`, such as kill,cut or 'kill --power'", 'all')
    .option('--for <duration>', 'how much virtual time a run takes; default: the workload’s', duration())
    .option('--strikes <numbers>', 'of the strikes that fall due only these, with commas between; or none', strikes)
    .option('--clients <n>', 'at most so many clients', count(0, 1000))
    .option('--watchers <n>', 'at most so many of those who only watch', count(0, 1000))
    .option('--operations <n>', 'at most so many operations of all clients together', count(0, 1_000_000))
    .option('--twice <n>', 'run so many seeds a second time: both runs must be the same', count(0, 1_000_000), 0)
    .option('--shrink <n>', 'at most so many runs to make a failing seed smaller', count(0, 100_000), 150)
    .option('--jobs <n>', 'how many run at once; default: one for each core', count(1, 256))
    .option('--out <directory>', 'where files about failing seeds go', filePath, '.')
    .option('--trace <file>', 'write all that happens in the run of one seed to that file, for the page to open; .gz: compressed', filePath)
    .option('--record <file>', 'append what came of it to that file of Markdown', filePath)
    .addOption(output())
    .action(async (file: string | undefined, options: SimOptions) => {
      if (file === undefined) return sim(options)
      const { simSystem } = await import('./system.js')
      return simSystem(file, options, name => command.getOptionValueSource(name) === 'cli')
    })
