// Describes a world of actors without supervisors to a nemesis.

import { machineOf } from '../../lib/runtime/actor/index.js'

/** Each actor has its own machine, with a disk. */
export const topLevelSpecOf = (addresses: readonly string[]) => ({
  machines: addresses.map(address => ({
    name: machineOf(address),
    hasDisk: true,
    children: [{ address, actor: 'actor', args: undefined, thread: address }]
  })),
  controllersOf: () => ({ ok: true }),
  sendsDatagrams: true as const
})
