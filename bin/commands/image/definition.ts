// Defines the subcommands of `kabuki image`.

import type { Command } from 'commander'
import { dataDir, filePath, output } from '../../arguments.js'
import { defineAdd } from './add-definition.js'

const cache = () => import('./cache.js')

export function define(image: Command): void {
  defineAdd(image)
  image
    .command('load')
    .description('load images from an archive into the cache that all your --runtime runc clusters share')
    .argument('[file]', 'a `docker save` or OCI archive, uncompressed, gzip or zstd; - reads standard input', filePath, '-')
    .option('--tag <name>', 'name the image, such as myapp:1, instead of using the name in the archive')
    .addOption(output())
    .action(async (file, options) => (await cache()).load(file, options))
  image
    .command('list')
    .alias('ls')
    .description('list pulled and loaded images, and the programs registered in the running cluster')
    .addOption(dataDir())
    .addOption(output())
    .action(async options => (await cache()).list(options))
  image
    .command('remove')
    .alias('rm')
    .description('remove images; running containers keep their files')
    .argument('[images...]', 'image names, or ids from `image list`')
    .option('--all', 'remove every image in the cache')
    .addOption(dataDir())
    .addOption(output())
    .action(async (images, options) => (await cache()).remove(images, options))
  image
    .command('in-namespace <change>', { hidden: true })
    .action(async change => (await import('./in-namespace.js')).serve(JSON.parse(change)))
}
