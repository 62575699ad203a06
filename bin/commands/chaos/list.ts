// `kabuki chaos list` prints the names of all possible targets, and the active faults.

import type { FaultList, Topology } from '../../../lib/faults/index.js'
import { renderFaults } from '../../format/faults.js'
import { type CommandOptions, call, print } from '../call.js'

export async function list(options: CommandOptions): Promise<void> {
  const [faults, topology] = await Promise.all([
    call<FaultList>(options, 'faults', {}),
    call<Topology>(options, 'targets', { pods: true, zones: true })
  ])
  print(options, { ...faults, ...topology }, renderFaults(faults, topology, Date.now(), process.stdout.columns))
}
