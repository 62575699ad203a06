// The commands of `kabuki store`, with their arguments and options.

import type { Command } from 'commander'
import type { MembersParams } from '../../../lib/cluster/index.js'
import { dataDir, filePath, length, memberAddress, memberAddresses, newMembers, odd, output } from '../../arguments.js'
import type { CommandOptions } from '../call.js'

const storeMembers = async (params: MembersParams, options: CommandOptions): Promise<void> =>
  (await import('./members.js')).storeMembers(params, options)

export function define(store: Command): void {
  const storeCommand = (name: string, description: string): Command =>
    store.command(name).description(description).addOption(dataDir()).addOption(output())

  storeCommand('members', 'show the members of the store').action(options => storeMembers({ action: 'list' }, options))
  storeCommand('add', 'start a machine with a new member; an address is used only once')
    .argument('[address]', 'a machine; default: the next control-N', memberAddress)
    .option('--learner', 'it gets the log and has no vote until it is promoted', false)
    .action((address, { learner, ...options }) => storeMembers({ action: 'add', address, isLearner: learner }, options))
  for (const [action, description] of [
    ['promote', 'make a learner that has caught up a voter'],
    ['remove', 'remove a member for good: its address is not used again'],
    ['move-leader', 'make that member the leader']
  ] as const)
    storeCommand(action, description)
      .argument('<address>', 'a member: its machine, control-1, or control-1/store', memberAddress)
      .action((address, options) => storeMembers({ action, address }, options))

  storeCommand('replace', 'replace members by new ones in one step, while the store serves; all of them, to move it to other machines')
    .option('--remove <members>', 'members to remove, with commas between: control-0,control-1', memberAddresses)
    .option('--add <members>', 'new members, or how many; default: as many as are removed, on the next machines', newMembers)
    .addOption(length('--timeout <duration>', 'how long new members may take to catch up', 10 * 60_000))
    .action(async options => (await import('./members.js')).replaceStoreMembers(options))

  store
    .command('save')
    .description('write a backup of the store, of a running or a stopped cluster; volumes are not in it')
    .argument('<file>', 'where it goes', filePath)
    .option('--accept-loss', 'if members of a stopped store have lost files, save what is left')
    .addOption(dataDir())
    .addOption(output())
    .action(async (file, options) => (await import('./backup.js')).saveStore(file, options))
  store
    .command('restore')
    .description('make a new cluster’s data directory from a backup; revisions go on from there')
    .argument('<file>', 'what `store save` or `etcdctl snapshot save` wrote', filePath)
    .addOption(dataDir())
    .option('--stores <n>', 'members of the new store: an odd number', odd, 3)
    .addOption(output())
    .action(async (file, options) => (await import('./backup.js')).restoreStore(file, options))
}
