// The `fill-disk` fault leaves a store member no free space. The member raises the NOSPACE alarm and gives up
// leadership. For a pod, it fills its faulty volumes.

import type { FaultKind } from '../fault-kind-definition.js'
import { formatUntil } from '../message-formatting.js'
import { addDiskConditions, describeDisks, diskOrVolumeRejection, volumeMisses } from './disk-faults.js'

export const fillDisk: FaultKind<'fill-disk'> = {
  name: 'fill-disk',
  summary: 'leave no space on the disk of a store member or pod',
  targetType: 'pod or machine',
  options: {},
  random: { role: 'store' },
  rejection: diskOrVolumeRejection,
  misses: volumeMisses,
  addConditions: (conditions, resolved) => addDiskConditions(conditions, resolved, { isFull: true }),
  resultMessage: resolved => `filled ${describeDisks(resolved)} ${formatUntil(resolved)}`,
  sentence: ({ targets: [target] }) => `You fill the disk of ${target}`
}
