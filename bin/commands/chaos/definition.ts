// The faults of `kabuki chaos`, with their arguments and options.

import { Argument, type Command, Option } from 'commander'
import type { ChaosParams } from '../../../lib/cluster/index.js'
import { dataDir, duration, length, output, shutdownGraces } from '../../arguments.js'

const target = new Argument('<actor|thread|machine>')
const node = new Argument('<node>')
const link = [new Argument('<machine>'), new Argument('[machine]', 'default: all others')]
const lasting = (description: string): Option => new Option('--for <duration>', description).argParser(duration())

export function define(chaos: Command): void {
  /** The arguments that are given are the fault's targets. */
  const fault = (action: ChaosParams['action'], description: string, targets: readonly Argument[], ...options: Option[]): void => {
    const command = chaos.command(action).description(description)
    for (const argument of targets) command.addArgument(argument)
    for (const option of [...options, dataDir(), output()]) command.addOption(option)
    command.action(async () => (await import('./chaos.js')).chaos(action, command.args, command.opts()))
  }
  const stayDown = new Option('--stay-down', 'bring it back only on `chaos resume`')
  const power = new Option('--power', 'cut its power: nobody is told, and what its disk had not synced is lost')
  fault('kill', 'end it at once; its supervisor brings it back', [target], lasting('bring it back after that long'), stayDown, power)
  fault('pause', 'hold it still', [target], lasting('let it go on after that long'))
  const halted = new Argument('[actor|thread|machine]', 'default: all that were broken so')
  fault('resume', 'let it go on, or start it again if it was to stay down', [halted])
  fault('cut', 'cut the link between two machines, both ways', link)
  const by = length('--by <duration>', 'what is sent arrives that much later', 50)
  fault('slow', 'slow the messages between two machines, both ways; not connections of pods', link, by)
  const resource = new Argument('<resource>').choices(['memory', 'disk', 'pids'])
  const until = lasting('give it back after that long')
  fault('exhaust', 'use up a resource of a node, so that its kubelet evicts pods', [node, resource], until)
  const grace = new Option('--grace <times>', 'how long pods have to end, from which priority on; default: 0=20s,2000000000=10s')
  const down = [grace.argParser(shutdownGraces), lasting('turn it on again after that long')]
  fault('shutdown', 'shut a node down gracefully: its pods end first, by priority', [node], ...down)
  fault('terminate', 'end the instance of a node for good, as a cloud does (--zones); its node is deleted', [node])
  const machines = [new Argument('[machine]', 'default: all machines'), new Argument('[other]')]
  fault('heal', 'mend links that are cut or slow, and give resources back', machines)
}
