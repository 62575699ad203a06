// Manages images that are local programs. They are registered in a running cluster, not in the image cache.

import * as path from 'node:path'
import { type ListedProgram, type NamedProgram, quoteShellArg } from '../../../lib/hosts/threads/index.js'
import { callControl, controlSocketPath, NotRunning } from '../../../lib/io/control/node/index.js'
import { type CommandOptions, callCluster, printResult } from '../control-client.js'

interface AddOptions extends CommandOptions, Omit<NamedProgram, 'name' | 'command'> {}

const timeoutMs = 60_000

export async function addProgram(name: string, command: readonly string[], options: AddOptions): Promise<void> {
  const { cwd = '.', env, allowArgs, trustPods } = options
  const params = {
    name,
    command,
    cwd: path.resolve(cwd),
    env: { PATH: process.env.PATH ?? '', ...env },
    allowArgs,
    trustPods
  }
  const added = await callCluster<{ readonly name: string; readonly replaced: boolean }>(
    options,
    'addProgram',
    params,
    timeoutMs
  )
  const hint = added.replaced
    ? 'Running containers keep the old command until they restart: kubectl rollout restart deployment NAME'
    : `It must listen on 127.0.0.1:$PORT. Try: kubectl create deployment app --image=${name} --port=8080`
  printResult(options, added, `${name} runs \`${formatCommand(command)}\` in ${params.cwd}\n${hint}`)
}

export const formatCommand = (command: readonly string[]): string => command.map(quoteShellArg).join(' ')

export const listPrograms = async (options: CommandOptions): Promise<readonly ListedProgram[]> =>
  ((await callIfRunning(options, 'programs', {})) ?? []) as readonly ListedProgram[]

/** Returns the program's full name, or undefined if no cluster is running or it has no such program. */
export const removeProgram = async (options: CommandOptions, name: string): Promise<string | undefined> =>
  ((await callIfRunning(options, 'removeProgram', { name })) ?? undefined) as string | undefined

const callIfRunning = ({ dataDir }: CommandOptions, method: string, params: unknown): Promise<unknown> =>
  callControl(controlSocketPath(dataDir), { method, params }, timeoutMs).catch(error => {
    if (!(error instanceof NotRunning)) throw error
  })
