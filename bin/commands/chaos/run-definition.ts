// The options of `kabuki chaos run`.

import { type Command, InvalidArgumentError } from 'commander'
import { liveFaultKinds } from '../../../lib/proof/live/index.js'
import { type Probe, readProbe } from '../../../lib/proof/probe/index.js'
import { count, dataDir, filePath, length, output } from '../../arguments.js'
import { type ChaosRunOptions, chaosRun } from './run.js'

const faultKinds = (text: string): readonly string[] =>
  text.split(',').map(name => {
    const kind = liveFaultKinds.find(one => one === name.trim())
    if (kind === undefined) throw new InvalidArgumentError(`a list of ${liveFaultKinds.join(', ')}`)
    return kind
  })

const probesMax = 8

function probes(text: string, before: readonly Probe[] = []): readonly Probe[] {
  const probe = readProbe(text)
  if (typeof probe === 'string') throw new InvalidArgumentError(probe)
  if (before.length >= probesMax) throw new InvalidArgumentError(`at most ${probesMax} probes`)
  return [...before, probe]
}

export const define = (command: Command): void =>
  void command
    .addOption(length('--for <duration>', 'how long things break', 60_000))
    .option('--check', 'use the API meanwhile, and check what it promises, and that your workloads recover')
    .option(
      '--probe <service>',
      'call service/NAME[.NAMESPACE][:PORT][/PATH] all the time, and report its outages; may be repeated',
      probes
    )
    .option('--seed <n>', 'seed of what is drawn by chance; threads interleave as they will', count(0, 2 ** 32 - 1))
    .option('--faults <list>', `which faults, with commas between: ${liveFaultKinds.join(', ')}; default: all but terminate`, faultKinds)
    .option('--history <directory>', 'where to keep what clients saw; default: kept only if a promise is broken', filePath)
    .addOption(dataDir())
    .addOption(output())
    .action((options: ChaosRunOptions) => chaosRun(options))
