// kabuki chaos: breaks a part of the running cluster.

import type { ChaosParams } from '../../../lib/cluster/index.js'
import { type CommandOptions, call, print } from '../call.js'

interface ChaosOptions extends CommandOptions {
  readonly for?: number
  readonly stayDown?: boolean
  readonly power?: boolean
  readonly by?: number
  readonly grace?: ChaosParams['graces']
}

export async function chaos(action: ChaosParams['action'], targets: readonly string[], options: ChaosOptions): Promise<void> {
  const { for: forMs, stayDown, power, by: delayMs, grace: graces } = options
  // The request is JSON, which leaves out what is undefined.
  const answer = await call<{ done: string }>(options, 'chaos', { action, targets, forMs, stayDown, power, delayMs, graces })
  print(options, answer, answer.done)
}
