// Defines the subcommands of `kabuki store`.

import { type Command, Option } from 'commander'
import type { MembersParams } from '../../../lib/hosts/threads/index.js'
import { bumpRevisionMax } from '../../../lib/store/operations/index.js'
import {
  dataDirOption,
  durationOption,
  integerParser,
  outputOption,
  parseFilePath,
  parseMemberAddress,
  parseMemberAddresses,
  parseNewMembers,
  parseOddCount
} from '../../arguments.js'
import type { CommandOptions } from '../control-client.js'

const storeMembers = async (params: MembersParams, options: CommandOptions): Promise<void> =>
  (await import('./members.js')).storeMembers(params, options)

export function define(store: Command): void {
  const storeCommand = (name: string, description: string): Command =>
    store.command(name).description(description).addOption(dataDirOption()).addOption(outputOption())

  storeCommand('members', 'list the store’s members').action(options => storeMembers({ action: 'list' }, options))
  storeCommand('add', 'start a machine with a new store member; an address cannot be reused')
    .argument('[address]', 'the machine’s name; default: the next control-N', parseMemberAddress)
    .option('--learner', 'add it as a learner, which receives the log but cannot vote until it is promoted', false)
    .action((address, { learner, ...options }) => storeMembers({ action: 'add', address, isLearner: learner }, options))
  for (const [action, description] of [
    ['promote', 'promote a learner that has caught up to a voter'],
    ['remove', 'remove a member permanently; its address cannot be reused'],
    ['move-leader', 'transfer leadership to a member']
  ] as const)
    storeCommand(action, description)
      .argument('<address>', 'the member, such as control-1 or control-1/store', parseMemberAddress)
      .action((address, options) => storeMembers({ action, address }, options))

  storeCommand(
    'replace',
    'replace members in one step while the store keeps serving; replace all of them to move it to other machines'
  )
    .option(
      '--remove <members>',
      'comma-separated members to remove, such as control-0,control-1',
      parseMemberAddresses
    )
    .option(
      '--add <members>',
      'the new members’ names or count; default: as many as are removed, on the next machines',
      parseNewMembers
    )
    .addOption(durationOption('--timeout <duration>', 'how long new members may take to catch up', 10 * 60_000))
    .action(async options => (await import('./members.js')).replaceStoreMembers(options))

  store
    .command('save')
    .description('back up the store of a running or stopped cluster; volumes are not included')
    .argument('<file>', 'the backup file to write', parseFilePath)
    .option('--accept-loss', 'save what is left even if members of a stopped store have lost files')
    .addOption(dataDirOption())
    .addOption(outputOption())
    .action(async (file, options) => (await import('./backup.js')).saveStore(file, options))
  store
    .command('restore')
    .description('create a new cluster’s data directory from a backup, or restore it under a running cluster')
    .argument('<file>', 'a file from `store save` or `etcdctl snapshot save`', parseFilePath)
    .addOption(dataDirOption())
    .option('--stores <n>', 'number of members in the new store; must be odd', parseOddCount, 3)
    .addOption(
      new Option('--live', 'replace the running store’s data, after saving it; all else keeps running').conflicts(
        'stores'
      )
    )
    .option('--bump-revision <n>', 'raise the backup’s revision by this much', integerParser(0, bumpRevisionMax))
    .option('--mark-compacted', 'with --bump-revision: end all earlier watches, so that clients list again')
    .addOption(outputOption())
    .action(async (file, options) => (await import('./backup.js')).restoreStore(file, options))
}
