// The `kabuki store` subcommands that list or change the members of a running cluster's store.

import type { MembersParams } from '../../../lib/hosts/threads/index.js'
import { formatTable } from '../../format/table.js'
import { type CommandOptions, printResult } from '../control-client.js'
import { complete, request, type Success } from './operation-requests.js'

export interface ReplaceOptions extends CommandOptions {
  /** The names of the new members, or their count. The default is the number of voters being removed. */
  readonly add?: readonly string[] | number
  readonly remove?: readonly string[]
  readonly timeout: number
}

export async function storeMembers(params: MembersParams, options: CommandOptions): Promise<void> {
  const method = params.action === 'list' ? 'storeMembers' : 'operateStore'
  printMembers(await request(options, method, params), options)
}

/** Runs until the replacement is complete. If it is interrupted, the same request resumes where it stopped. */
export async function replaceStoreMembers(options: ReplaceOptions): Promise<void> {
  const { remove = [], add, timeout } = options
  printMembers(await complete({ action: 'replace', add, remove }, options, timeout), options)
}

function printMembers({ members = [] }: Success, options: CommandOptions): void {
  const rows = members.map(member => [member.address, roleOf(member), member.isStarted ? 'yes' : 'no'])
  printResult(options, { members }, formatTable(['MEMBER', 'ROLE', 'STARTED'], rows))
}

function roleOf({ isLearner, isLeaving }: NonNullable<Success['members']>[number]): string {
  if (isLearner) return 'learner'
  return isLeaving === true ? 'voter, leaving' : 'voter'
}
