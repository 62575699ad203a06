// kabuki chaos: breaks a part of the running cluster, or mends it.

import type { Fault, Injected } from '../../../lib/faults/index.js'
import { type CommandOptions, call, print } from '../call.js'

export async function chaos(fault: Fault, options: CommandOptions): Promise<void> {
  const answer = await call<Injected>(options, 'chaos', fault)
  print(options, answer, answer.done)
}
