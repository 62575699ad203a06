// Defines the subcommands of `kabuki member`.

import type { Command } from 'commander'
import { membersMax } from '../../../lib/kubernetes/network/index.js'
import { dataDirOption, integerParser, outputOption, parseFilePath } from '../../arguments.js'

export function define(member: Command): void {
  member
    .command('keys')
    .description(
      'export the certificate authority and keys for `kabuki up --member-keys`; anyone who has them controls the cluster'
    )
    .argument('<file>', 'the file to write; it must not exist yet', parseFilePath)
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action(async (file, options) => (await import('./member.js')).exportKeys(file, options))
  member
    .command('list')
    .description('list the members and their state')
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action(async options => (await import('./member.js')).list(options))
  member
    .command('remove')
    .description(
      'remove a member that is permanently gone, with its nodes and their pods; the next member to join reuses its number'
    )
    .argument('<number>', 'the member’s number in `kabuki member list`', integerParser(0, membersMax - 1))
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action(async (number, options) => (await import('./member.js')).remove(number, options))
}
