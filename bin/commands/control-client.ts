// Sends one request to the running cluster and prints the result.

import { addDataDirToCommands, kabukiCommand } from '../../lib/hosts/threads/index.js'
import { callControl, controlSocketPath, NotRunning } from '../../lib/io/control/node/index.js'
import { write, writeJson } from '../output.js'

export interface CommandOptions {
  readonly dataDir: string
  readonly output?: 'text' | 'json'
}

const timeoutMsDefault = 15_000

export const notRunningMessage = (dataDir: string): string =>
  `no cluster is running in ${dataDir}: start one with \`${kabukiCommand('up', dataDir)}\``

export async function callCluster<R>(
  { dataDir }: CommandOptions,
  method: string,
  params: unknown,
  timeoutMs = timeoutMsDefault
): Promise<R> {
  try {
    return (await callControl(controlSocketPath(dataDir), { method, params }, timeoutMs)) as R
  } catch (error) {
    if (!(error instanceof NotRunning)) throw new Error(addDataDirToCommands((error as Error).message, dataDir))
    throw new Error(notRunningMessage(dataDir))
  }
}

export const printResult = (options: CommandOptions, data: unknown, text: string): void =>
  options.output === 'json' ? writeJson(data) : write(`${addDataDirToCommands(text, options.dataDir)}\n`)

export const isRunning = (dataDir: string, timeoutMs: number): Promise<boolean> =>
  callControl(controlSocketPath(dataDir), { method: 'ping', params: {} }, timeoutMs).then(
    () => true,
    error => !(error instanceof NotRunning)
  )
