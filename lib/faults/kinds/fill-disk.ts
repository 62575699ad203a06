// The `fill-disk` fault leaves a store member no free space. The member raises the NOSPACE alarm and gives up leadership.

import type { FaultKind } from '../kind.js'
import { untilOf } from '../words.js'
import { diskOf, diskRefusal, imposeOnDisks } from './disk-options.js'

export const fillDisk: FaultKind<'fill-disk'> = {
  name: 'fill-disk',
  summary: 'leave no space on the disk of a store member',
  takes: 'machine',
  options: {},
  draws: { role: 'store' },
  refusal: diskRefusal,
  impose: (conditions, aimed) => imposeOnDisks(conditions, aimed, () => ({ isFull: true })),
  done: aimed => `filled ${diskOf(aimed)} ${untilOf(aimed)}`,
  sentence: ({ targets: [target] }) => `You fill the disk of ${target}`
}
