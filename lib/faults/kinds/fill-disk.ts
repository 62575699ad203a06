// The `fill-disk` fault leaves a store member no free space. The member raises the NOSPACE alarm and gives up leadership.

import type { FaultKind } from '../fault-kind-definition.js'
import { formatUntil } from '../message-formatting.js'
import { addDiskConditions, describeDisks, diskRejection } from './disk-faults.js'

export const fillDisk: FaultKind<'fill-disk'> = {
  name: 'fill-disk',
  summary: 'leave no space on the disk of a store member',
  targetType: 'machine',
  options: {},
  random: { role: 'store' },
  rejection: diskRejection,
  addConditions: (conditions, resolved) => addDiskConditions(conditions, resolved, () => ({ isFull: true })),
  resultMessage: resolved => `filled ${describeDisks(resolved)} ${formatUntil(resolved)}`,
  sentence: ({ targets: [target] }) => `You fill the disk of ${target}`
}
