// `kabuki member` manages the kabuki processes that form one cluster on a real etcd.

import * as fs from 'node:fs'
import type { MemberRemoved } from '../../../lib/hosts/threads/index.js'
import type { MemberLine } from '../../../lib/kubernetes/health/index.js'
import { formatTable } from '../../format/table.js'
import { wrapOnTerminal } from '../../output.js'
import { type CommandOptions, callCluster, printResult } from '../control-client.js'

const timeoutMs = 60_000
const removeTimeoutMs = 600_000 // A member may have thousands of nodes.

/** Creates the file first, so that the cluster does not change if the keys cannot be written. */
export async function exportKeys(file: string, options: CommandOptions): Promise<void> {
  const descriptor = createKeyFile(file)
  try {
    const keys = await callCluster<{ readonly cluster: string }>(options, 'memberKeys', {}, timeoutMs)
    fs.writeFileSync(descriptor, `${JSON.stringify(keys)}\n`)
    const hint =
      'Copy it to the next machine and start kabuki there with the same options, its own --advertise-address, and --member-keys FILE'
    printResult(
      options,
      { file, cluster: keys.cluster },
      wrapOnTerminal(`wrote ${file}: anyone who has it controls cluster ${keys.cluster}.\n${hint}`)
    )
  } catch (error) {
    fs.rmSync(file, { force: true })
    throw error
  } finally {
    fs.closeSync(descriptor)
  }
}

function createKeyFile(file: string): number {
  try {
    return fs.openSync(file, 'wx', 0o600)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    throw new Error(
      `${file} ${code === 'EEXIST' ? 'already exists' : `cannot be written (${code})`}: choose another file`
    )
  }
}

export async function list(options: CommandOptions): Promise<void> {
  const members = await callCluster<readonly MemberLine[]>(options, 'listMembers', {})
  const rows = members.map(({ number, host, api, state, isSelf }) => [
    String(number),
    host,
    api,
    isSelf ? `${state} (this one)` : state
  ])
  printResult(options, { members }, formatTable(['MEMBER', 'HOST', 'API', 'STATE'], rows))
}

export async function remove(number: number, options: CommandOptions): Promise<void> {
  const removed = await callCluster<MemberRemoved>(options, 'removeMember', { number }, removeTimeoutMs)
  printResult(options, removed, removed.done)
}
