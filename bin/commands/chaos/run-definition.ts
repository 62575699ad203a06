// The options of `kabuki chaos run`.

import { type Command, InvalidArgumentError } from 'commander'
import { type LiveFaultKind, liveFaultKinds } from '../../../lib/proof/chaos/index.js'
import { count, dataDir, filePath, length, output } from '../../arguments.js'
import { type ChaosRunOptions, chaosRun } from './run.js'

const faultKinds = (text: string): readonly LiveFaultKind[] =>
  text.split(',').map(name => {
    const kind = liveFaultKinds.find(one => one === name.trim())
    if (kind === undefined) throw new InvalidArgumentError(`a list of ${liveFaultKinds.join(', ')}`)
    return kind
  })

export const define = (command: Command): void =>
  void command
    .addOption(length('--for <duration>', 'how long things break', 60_000))
    .option('--check', 'use the API meanwhile, and check what it promises')
    .option('--seed <n>', 'seed of what is drawn by chance; threads interleave as they will', count(0, 2 ** 32 - 1))
    .option('--faults <list>', `which faults, with commas between: ${liveFaultKinds.join(', ')}; default: all`, faultKinds)
    .option('--history <directory>', 'where to keep what clients saw; default: kept only if a promise is broken', filePath)
    .addOption(dataDir())
    .addOption(output())
    .action((options: ChaosRunOptions) => chaosRun(options))
