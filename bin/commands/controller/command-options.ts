// Defines the subcommands of `kabuki controller`.

import type { Command } from 'commander'
import { dataDirOption, outputOption, parseFilePath } from '../../arguments.js'

export function define(controller: Command): void {
  controller
    .command('add')
    .description('start a controller, replacing any with the same name; it survives cluster restarts')
    .argument(
      '<file>',
      'a .ts or .js file that exports a `defineController` from kabuki/actors; it runs as your user',
      parseFilePath
    )
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action(async (file, options) => (await import('./controller.js')).add(file, options))
  controller
    .command('remove')
    .description('stop a controller permanently and revoke its permissions; the objects it created remain')
    .argument('<name>', 'the name that its file declares')
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action(async (name, options) => (await import('./controller.js')).remove(name, options))
}
