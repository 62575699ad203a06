// The command `kabuki image add`, with its arguments and options.

import { type Command, InvalidArgumentError } from 'commander'
import { getOwn } from '../../../lib/runtime/std/index.js'
import { dataDir, filePath, output } from '../../arguments.js'

type Env = Readonly<Record<string, string>>

export function defineAdd(image: Command): void {
  image
    .command('add')
    .description('make a program of this machine an image of the running cluster: kabuki image add myapp:1 -- node server.js')
    .argument('<name>', 'as pods name it; without a tag it is :latest')
    .argument('<command...>', 'after --; it runs as you, once for each container')
    .option('--cwd <directory>', 'where it runs; default: here', filePath)
    .option('--env <name=value>', 'a variable that it has in every pod; a name alone takes the value from here; repeat it', variables)
    .option('--allow-args', 'append the args of a pod, even if the command is no script')
    .option('--trust-pods', 'pods may choose any command and variable, and exec runs here: who may create a pod can do all that you can')
    .addOption(dataDir())
    .addOption(output())
    .action(async (name, command, options) => (await import('./programs.js')).addProgram(name, command, options))
}

function variables(text: string, before: Env = {}): Env {
  const [, name, value = getOwn(process.env, text)] = /^([^=\s]+)(?:=(.*))?$/s.exec(text) ?? []
  if (name === undefined || value === undefined)
    throw new InvalidArgumentError('a name and a value, or the name of a variable that is set: MODE=test')
  return { ...before, [name]: value }
}
