// Defines `kabuki image add`.

import { type Command, InvalidArgumentError } from 'commander'
import { getOwn } from '../../../lib/runtime/std/index.js'
import { dataDirOption, outputOption, parseFilePath } from '../../arguments.js'

type Env = Readonly<Record<string, string>>

export function defineAdd(image: Command): void {
  image
    .command('add')
    .description(
      'register a local program as an image in the running cluster: kabuki image add myapp:1 -- node server.js'
    )
    .argument('<name>', 'the image name that pods use; the default tag is :latest')
    .argument('<command...>', 'the command line, after --; it runs as your user, once for each container')
    .option('--cwd <directory>', 'the program’s working directory; default: the current directory', parseFilePath)
    .option(
      '--env <name=value>',
      'set a variable in every pod; a name alone copies your own value; repeatable',
      parseEnvVariable
    )
    .option('--allow-args', 'append the pod’s args even if the command is not a script')
    .option(
      '--trust-pods',
      'allow any command, variable and exec; anyone who can create a pod gets all your permissions'
    )
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action(async (name, command, options) =>
      (await import('./host-program-images.js')).addProgram(name, command, options)
    )
}

function parseEnvVariable(text: string, previous: Env = {}): Env {
  const [, name, value = getOwn(process.env, text)] = /^([^=\s]+)(?:=(.*))?$/s.exec(text) ?? []
  if (name === undefined || value === undefined)
    throw new InvalidArgumentError('NAME=VALUE, such as MODE=test, or the NAME of a variable that is set')
  return { ...previous, [name]: value }
}
