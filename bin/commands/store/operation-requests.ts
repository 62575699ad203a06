// Sends an operation to a running cluster's store, and follows it until it is complete.

import { setTimeout as sleep } from 'node:timers/promises'
import { addDataDirToCommands } from '../../../lib/hosts/threads/index.js'
import type { StoreOperation, StoreOperationResult } from '../../../lib/store/operations/index.js'
import { writeError } from '../../output.js'
import { type CommandOptions, callCluster } from '../control-client.js'

export type Success = Extract<StoreOperationResult, { readonly ok: true }>

const pollIntervalMs = 200
/** This is longer than the cluster takes for any one request, also while it reads a full store from disk. */
const requestTimeoutMs = 120_000

export async function request(options: CommandOptions, method: string, params: object): Promise<Success> {
  const result = await callCluster<StoreOperationResult>(options, method, params, requestTimeoutMs)
  if (!result.ok) throw new Error(addDataDirToCommands(result.error, options.dataDir))
  return result
}

export async function complete(first: StoreOperation, options: CommandOptions, timeoutMs: number): Promise<Success> {
  const deadlineMs = performance.now() + timeoutMs
  let result = await request(options, 'operateStore', first)
  let lastProgress = ''
  while (result.remainder !== undefined) {
    const { operation, progress, advice } = result.remainder
    if (progress !== lastProgress && options.output !== 'json') writeError(`  ${progress}\n`)
    lastProgress = progress
    if (performance.now() > deadlineMs) {
      const message = `not finished after ${Math.round(timeoutMs / 1000)} s: ${progress}. ${advice}`
      throw new Error(addDataDirToCommands(message, options.dataDir))
    }
    await sleep(pollIntervalMs)
    result = await request(options, 'operateStore', operation)
  }
  return result
}
