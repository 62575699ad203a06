// The `fail-disk` fault makes a store member's syncs fail with an I/O error. The member exits, and its supervisor restarts it.

import { combineProbabilities } from '../combined-fault-effects.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { formatUntil } from '../message-formatting.js'
import { formatPercent } from '../options.js'
import { addDiskConditions, describeDisks, diskRejection } from './disk-faults.js'

export const failDisk: FaultKind<'fail-disk', { readonly share: number }> = {
  name: 'fail-disk',
  summary: 'make the disk syncs of a store member fail',
  targetType: 'machine',
  options: { share: { type: 'share', flag: 'share', help: 'the fraction of syncs that fail', default: 1 } },
  random: { role: 'store', options: [{ share: 0.1 }, { share: 1 }] },
  rejection: diskRejection,
  addConditions: (conditions, resolved) =>
    addDiskConditions(conditions, resolved, ({ failShare }) => ({ failShare: combineProbabilities(failShare, resolved.fault.share) })),
  resultMessage: resolved =>
    `${formatPercent(resolved.fault.share)} of the syncs fail on ${describeDisks(resolved)} ${formatUntil(resolved)}`,
  sentence: ({ targets: [target] }) => `You make the disk of ${target} fail`
}
