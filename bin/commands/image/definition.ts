// The commands of `kabuki image`, with their arguments and options.

import type { Command } from 'commander'
import { dataDir, filePath, output } from '../../arguments.js'
import { defineAdd } from './add-definition.js'

const cache = () => import('./cache.js')

export function define(image: Command): void {
  defineAdd(image)
  image
    .command('load')
    .description('put the images of an archive into the cache that all your clusters with --runtime runc share')
    .argument('[file]', 'what `docker save` writes, or an OCI archive; plain, gzip or zstd; -: from standard input', filePath, '-')
    .option('--tag <name>', 'the name of its image, instead of the one in the archive: myapp:1')
    .addOption(output())
    .action(async (file, options) => (await cache()).load(file, options))
  image
    .command('list')
    .alias('ls')
    .description('show the images that were pulled or loaded, and the programs of the running cluster')
    .addOption(dataDir())
    .addOption(output())
    .action(async options => (await cache()).list(options))
  image
    .command('remove')
    .alias('rm')
    .description('remove images; containers that run them keep their files')
    .argument('[images...]', 'names, or ids as `image list` shows them')
    .option('--all', 'every image of the cache')
    .addOption(dataDir())
    .addOption(output())
    .action(async (images, options) => (await cache()).remove(images, options))
  image
    .command('in-namespace <change>', { hidden: true })
    .action(async change => (await import('./in-namespace.js')).serve(JSON.parse(change)))
}
