// The `slow-disk` fault delays each save of a store member. The member blocks meanwhile, so a slow leader may lose leadership.

import { formatDuration } from '../../runtime/std/index.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { formatUntil } from '../message-formatting.js'
import { addDiskConditions, describeDisks, diskRejection } from './disk-faults.js'

/** The delay is limited because healing the fault does not shorten a save that is already in progress. */
const delayMsMax = 10_000

export const slowDisk: FaultKind<'slow-disk', { readonly delayMs: number }> = {
  name: 'slow-disk',
  summary: 'slow the disk of a store member',
  targetType: 'machine',
  options: { delayMs: { type: 'duration', flag: 'by', help: 'the delay added to each sync', min: 1, max: delayMsMax, default: 100 } },
  random: { role: 'store', options: [20, 100, 600].map(delayMs => ({ delayMs })) },
  rejection: diskRejection,
  addConditions: (conditions, resolved) =>
    addDiskConditions(conditions, resolved, ({ delayMs = 0 }) => ({ delayMs: Math.min(delayMs + resolved.fault.delayMs, delayMsMax) })),
  resultMessage: resolved => `slowed ${describeDisks(resolved)} by ${formatDuration(resolved.fault.delayMs)} ${formatUntil(resolved)}`,
  sentence: ({ targets: [target], delayMs }) => `You slow the disk of ${target} by ${delayMs} ms`
}
