// Defines the subcommands of `kabuki image`.

import type { Command } from 'commander'
import { dataDirOption, outputOption, parseFilePath } from '../../arguments.js'
import { defineAdd } from './add-command-options.js'

const importCacheCommands = () => import('./cache.js')

export function define(image: Command): void {
  defineAdd(image)
  image
    .command('load')
    .description('load images from an archive into the cache that all your --runtime runc clusters share')
    .argument(
      '[file]',
      'a `docker save` or OCI archive, uncompressed, gzip or zstd; - reads standard input',
      parseFilePath,
      '-'
    )
    .option('--tag <name>', 'name the image, such as myapp:1, instead of using the name in the archive')
    .addOption(outputOption())
    .action(async (file, options) => (await importCacheCommands()).load(file, options))
  image
    .command('list')
    .alias('ls')
    .description('list pulled and loaded images, and the programs registered in the running cluster')
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action(async options => (await importCacheCommands()).list(options))
  image
    .command('remove')
    .alias('rm')
    .description('remove images; running containers keep their files')
    .argument('[images...]', 'image names, or ids from `image list`')
    .option('--all', 'remove every image in the cache')
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action(async (images, options) => (await importCacheCommands()).remove(images, options))
  image
    .command('in-namespace <change>', { hidden: true })
    .action(async change => (await import('./change-cache-in-user-namespace.js')).applyCacheChange(JSON.parse(change)))
}
