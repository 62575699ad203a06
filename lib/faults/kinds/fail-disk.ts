// The `fail-disk` fault makes a store member's syncs fail with an I/O error. The member exits, and its supervisor restarts it.

import { eitherShare } from '../conditions.js'
import type { FaultKind } from '../kind.js'
import { percent } from '../options.js'
import { untilOf } from '../words.js'
import { diskOf, diskRefusal, imposeOnDisks } from './disk-options.js'

export const failDisk: FaultKind<'fail-disk', { readonly share: number }> = {
  name: 'fail-disk',
  summary: 'make the disk syncs of a store member fail',
  takes: 'machine',
  options: { share: { type: 'share', flag: 'share', help: 'the fraction of syncs that fail', default: 1 } },
  draws: { role: 'store', options: [{ share: 0.1 }, { share: 1 }] },
  refusal: diskRefusal,
  impose: (conditions, aimed) =>
    imposeOnDisks(conditions, aimed, ({ failShare }) => ({ failShare: eitherShare(failShare, aimed.fault.share) })),
  done: aimed => `${percent(aimed.fault.share)} of the syncs fail on ${diskOf(aimed)} ${untilOf(aimed)}`,
  sentence: ({ targets: [target] }) => `You make the disk of ${target} fail`
}
