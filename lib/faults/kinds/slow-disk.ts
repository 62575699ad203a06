// The `slow-disk` fault delays each save of a store member. The member blocks meanwhile, so a slow leader may lose leadership.

import { formatDuration } from '../../runtime/std/index.js'
import type { FaultKind } from '../kind.js'
import { untilOf } from '../words.js'
import { diskOf, diskRefusal, imposeOnDisks } from './disk-options.js'

/** The delay is limited because healing the fault does not shorten a save that is already in progress. */
const delayMsMax = 10_000

export const slowDisk: FaultKind<'slow-disk', { readonly delayMs: number }> = {
  name: 'slow-disk',
  summary: 'slow the disk of a store member',
  takes: 'machine',
  options: { delayMs: { type: 'duration', flag: 'by', help: 'the delay added to each sync', min: 1, max: delayMsMax, default: 100 } },
  draws: { role: 'store', options: [20, 100, 600].map(delayMs => ({ delayMs })) },
  refusal: diskRefusal,
  impose: (conditions, aimed) =>
    imposeOnDisks(conditions, aimed, ({ delayMs = 0 }) => ({ delayMs: Math.min(delayMs + aimed.fault.delayMs, delayMsMax) })),
  done: aimed => `slowed ${diskOf(aimed)} by ${formatDuration(aimed.fault.delayMs)} ${untilOf(aimed)}`,
  sentence: ({ targets: [target], delayMs }) => `You slow the disk of ${target} by ${delayMs} ms`
}
