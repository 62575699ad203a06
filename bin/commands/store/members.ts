// The `kabuki store` subcommands that list or change the members of a running cluster's store.

import { setTimeout as sleep } from 'node:timers/promises'
import { addDataDirToCommands, type MembersParams } from '../../../lib/hosts/threads/index.js'
import type { StoreOperationResult } from '../../../lib/store/operations/index.js'
import { formatTable } from '../../format/table.js'
import { writeError } from '../../output.js'
import { type CommandOptions, callCluster, printResult } from '../control-client.js'

export interface ReplaceOptions extends CommandOptions {
  /** The names of the new members, or their count. The default is the number of voters being removed. */
  readonly add?: readonly string[] | number
  readonly remove?: readonly string[]
  readonly timeout: number
}

type Success = Extract<StoreOperationResult, { readonly ok: true }>

const pollIntervalMs = 200
/** This is longer than the cluster takes for any one request. */
const requestTimeoutMs = 30_000

export async function storeMembers(params: MembersParams, options: CommandOptions): Promise<void> {
  const method = params.action === 'list' ? 'storeMembers' : 'operateStore'
  printMembers(await request(options, method, params), options)
}

/** Runs until the replacement is complete. If it is interrupted, the same request resumes where it stopped. */
export async function replaceStoreMembers(options: ReplaceOptions): Promise<void> {
  const { remove = [], add, timeout } = options
  const deadlineMs = performance.now() + timeout
  let result = await request(options, 'operateStore', { action: 'replace', add, remove })
  let lastProgress = ''
  while (result.remainder !== undefined) {
    const { operation, progress, advice } = result.remainder
    if (progress !== lastProgress && options.output !== 'json') writeError(`  ${progress}\n`)
    lastProgress = progress
    if (performance.now() > deadlineMs) {
      const message = `not finished after ${Math.round(timeout / 1000)} s: ${progress}. ${advice}`
      throw new Error(addDataDirToCommands(message, options.dataDir))
    }
    await sleep(pollIntervalMs)
    result = await request(options, 'operateStore', operation)
  }
  printMembers(result, options)
}

async function request(options: CommandOptions, method: string, params: object): Promise<Success> {
  const result = await callCluster<StoreOperationResult>(options, method, params, requestTimeoutMs)
  if (!result.ok) throw new Error(addDataDirToCommands(result.error, options.dataDir))
  return result
}

function printMembers({ members }: Success, options: CommandOptions): void {
  const rows = members.map(member => [member.address, roleOf(member), member.isStarted ? 'yes' : 'no'])
  printResult(options, { members }, formatTable(['MEMBER', 'ROLE', 'STARTED'], rows))
}

function roleOf({ isLearner, isLeaving }: Success['members'][number]): string {
  if (isLearner) return 'learner'
  return isLeaving === true ? 'voter, leaving' : 'voter'
}
