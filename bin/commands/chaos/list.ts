// `kabuki chaos list` prints the names of all possible targets, and the active faults.

import type { FaultList, FaultTopology } from '../../../lib/faults/index.js'
import { renderFaults } from '../../format/faults.js'
import { type CommandOptions, callCluster, printResult } from '../control-client.js'

export async function list(options: CommandOptions): Promise<void> {
  const [faults, topology] = await Promise.all([
    callCluster<FaultList>(options, 'faults', {}),
    callCluster<FaultTopology>(options, 'targets', { pods: true, zones: true })
  ])
  printResult(options, { ...faults, ...topology }, renderFaults(faults, topology, Date.now(), process.stdout.columns))
}
