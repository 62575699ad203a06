// `kabuki down` stops the running cluster and waits for it to exit. Faults do not survive a restart, so it lists the
// active ones.

import { setTimeout as sleep } from 'node:timers/promises'
import type { FaultRecord } from '../../lib/faults/index.js'
import { toPrintableLine } from '../../lib/runtime/std/index.js'
import { type CommandOptions, callCluster, isRunning, printResult } from './control-client.js'

const stopTimeoutMs = 30_000
const pollMs = 20

export async function down(options: CommandOptions): Promise<void> {
  const { pid, faults } = await callCluster<{ pid: number; faults: readonly FaultRecord[] }>(options, 'down', {})
  const untilMs = performance.now() + stopTimeoutMs
  while (await isRunning(options.dataDir, 1_000)) {
    if (performance.now() > untilMs)
      throw new Error(`the cluster (pid ${pid}) did not stop in ${stopTimeoutMs / 1000} s`)
    await sleep(pollMs)
  }
  printResult(
    options,
    { stopped: true, pid, discardedFaults: faults },
    ['stopped', ...discardedLines(faults)].join('\n')
  )
}

function discardedLines(faults: readonly FaultRecord[]): string[] {
  if (faults.length === 0) return []
  const heading = `discarded ${faults.length === 1 ? '1 fault' : `${faults.length} faults`}; faults do not survive a restart:`
  return [heading, ...faults.map(({ id, text }) => `  ${toPrintableLine(`${id}: ${text}`)}`)]
}
