// The commands of `kabuki member`, with their arguments and options.

import type { Command } from 'commander'
import { membersMax } from '../../../lib/kubernetes/network/index.js'
import { count, dataDir, filePath, output } from '../../arguments.js'

export function define(member: Command): void {
  member
    .command('keys')
    .description('write the authority and keys for `kabuki up --member-keys`; whoever has them may do anything to the cluster')
    .argument('<file>', 'where they go; it must not exist', filePath)
    .addOption(dataDir())
    .addOption(output())
    .action(async (file, options) => (await import('./member.js')).handOver(file, options))
  member
    .command('list')
    .description('list the members, and whether they run')
    .addOption(dataDir())
    .addOption(output())
    .action(async options => (await import('./member.js')).list(options))
  member
    .command('remove')
    .description('remove a member that is gone for good, with its nodes and their pods; the next to join gets its number')
    .argument('<number>', 'as `kabuki member list` has it', count(0, membersMax - 1))
    .addOption(dataDir())
    .addOption(output())
    .action(async (number, options) => (await import('./member.js')).remove(number, options))
}
