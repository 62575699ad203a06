// The commands of `kabuki controller`, with their arguments and options.

import type { Command } from 'commander'
import { dataDir, filePath, output } from '../../arguments.js'

export function define(controller: Command): void {
  controller
    .command('add')
    .description('start it, in place of one of the same name; it stays when the cluster restarts')
    .argument('<file>', 'TypeScript or JavaScript that exports a `defineController` of kabuki/actors; it runs as you', filePath)
    .addOption(dataDir())
    .addOption(output())
    .action(async (file, options) => (await import('./controller.js')).add(file, options))
  controller
    .command('remove')
    .description('end it for good, and take its rights away; the objects that it made stay')
    .argument('<name>', 'as its file names it')
    .addOption(dataDir())
    .addOption(output())
    .action(async (name, options) => (await import('./controller.js')).remove(name, options))
}
