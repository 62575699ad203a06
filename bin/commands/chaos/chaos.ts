// `kabuki chaos` injects a fault into the running cluster, or ends one.

import type { Fault, Injected } from '../../../lib/faults/index.js'
import { wrapOnTerminal } from '../../output.js'
import { callCluster, printResult } from '../control-client.js'
import type { WaitOptions } from './wait-for-recovery.js'

export async function chaos(
  fault: Fault,
  options: WaitOptions & { readonly wait?: boolean },
  limitFlag: string
): Promise<void> {
  const inject = (): Promise<Injected> => callCluster(options, 'chaos', fault)
  if (options.wait === true) return (await import('./wait-for-recovery.js')).injectAndWait(fault, options, inject)
  if (options.timeout !== undefined)
    throw new Error(`--${limitFlag} only applies to --wait: add --wait, or use --for to limit the fault`)
  const response = await inject()
  printResult(options, response, wrapOnTerminal(response.done))
}
