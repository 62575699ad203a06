// The `kabuki store` subcommands that list or change the members of a running cluster's store.

import { setTimeout as sleep } from 'node:timers/promises'
import type { MembersParams, ReplacementProgress, ReplaceParams } from '../../../lib/hosts/threads/index.js'
import { addDataDirToCommands } from '../../../lib/hosts/threads/index.js'
import type { Replacement, StoreMembers, StoreReplacement } from '../../../lib/store/member/index.js'
import { formatTable } from '../../format/table.js'
import { writeError } from '../../output.js'
import { type CommandOptions, callCluster, printResult } from '../control-client.js'

export interface ReplaceOptions extends CommandOptions {
  /** The names of the new members, or their count. The default is the number of voters being removed. */
  readonly add?: readonly string[] | number
  readonly remove?: readonly string[]
  readonly timeout: number
}

const pollIntervalMs = 200
/** How long to retry an error that may be temporary, such as a new leader that has not yet heard from every member. */
const retryTimeoutMs = 10_000

export async function storeMembers(params: MembersParams, options: CommandOptions): Promise<void> {
  printMembers(await callCluster<StoreMembers>(options, 'members', params), options)
}

function printMembers({ members }: StoreMembers, options: CommandOptions): void {
  const rows = members.map(({ address, isLearner, isStarted, isLeaving }) => [
    address,
    isLearner ? 'learner' : isLeaving === true ? 'voter, leaving' : 'voter',
    isStarted ? 'yes' : 'no'
  ])
  printResult(options, { members }, formatTable(['MEMBER', 'ROLE', 'STARTED'], rows))
}

/** Runs until the replacement is complete. If it is interrupted, the same request resumes where it stopped. */
export async function replaceStoreMembers(options: ReplaceOptions): Promise<void> {
  const { remove = [], add, timeout } = options
  let request: ReplaceParams = { ...(add === undefined ? {} : { add }), remove }
  const startedMs = performance.now()
  let lastSuccessMs = startedMs
  let lastPrinted = ''
  for (;;) {
    const replaced: ReplacementProgress = await callCluster<ReplacementProgress>(options, 'replaceMembers', request)
    const { outcome } = replaced
    request = replaced.wish
    const nowMs = performance.now()
    if ('step' in outcome) {
      lastSuccessMs = nowMs
      if (outcome.step === 'replaced') return printMembers(outcome, options)
      const text = formatProgress(outcome)
      if (text !== lastPrinted && options.output !== 'json') writeError(`  ${text}\n`)
      lastPrinted = text
    } else {
      const text = `${outcome.code}: ${outcome.detail}${hints[outcome.code] ?? ''}`
      if (isFinal(outcome.code)) throw new Error(addDataDirToCommands(text, options.dataDir))
      if (nowMs - lastSuccessMs > retryTimeoutMs)
        throw new Error(addDataDirToCommands(`${text}. ${resumeHint(replaced.wish)}`, options.dataDir))
    }
    if (nowMs - startedMs > timeout)
      throw new Error(
        addDataDirToCommands(
          `not finished after ${Math.round(timeout / 1000)} s: ${lastPrinted}. ${resumeHint(replaced.wish)}`,
          options.dataDir
        )
      )
    await sleep(pollIntervalMs)
  }
}

function formatProgress({ step, learning, members }: StoreReplacement): string {
  if (step === 'joint') {
    const leaving = members.filter(({ isLeaving }) => isLeaving === true).map(({ address }) => address)
    return `${leaving.length === 0 ? 'new members are joining' : `leaving: ${leaving.join(', ')}`}; old and new members vote together`
  }
  return `catching up: ${learning.map(({ address, has, of }) => `${address} has ${has} of ${of} entries`).join(', ')}`
}

const isFinal = (code: string): boolean =>
  [
    'invalid',
    'member exists',
    'member not found',
    'too many learners',
    'not enough started members',
    'unknown message'
  ].includes(code)

const hints: Readonly<Record<string, string>> = {
  unhealthy: ': heal the members that do not respond, or remove them (--remove)',
  'member exists': ' (--add)',
  'member not found': ': `kabuki store members` lists them',
  'too many learners': ': remove a learner with `kabuki store remove`, or include it in --add'
}

const resumeHint = ({ add, remove }: Replacement): string =>
  `Progress is saved; to continue, run \`kabuki store replace --add ${add.length === 0 ? '0' : add.join(',')}${remove.length === 0 ? '' : ` --remove ${remove.join(',')}`}\``
