// The `slow-disk` fault delays each save of a store member. The member blocks meanwhile, so a slow leader may lose
// leadership. For a pod, it delays each sync of its faulty volumes.

import { formatDuration } from '../../runtime/std/index.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { formatUntil } from '../message-formatting.js'
import { addDiskConditions, delayMsMax, describeDisks, diskOrVolumeRejection, volumeMisses } from './disk-faults.js'

export const slowDisk: FaultKind<'slow-disk', { readonly delayMs: number }> = {
  name: 'slow-disk',
  summary: 'slow the disk of a store member or pod',
  targetType: 'pod or machine',
  options: {
    delayMs: {
      type: 'duration',
      flag: 'by',
      help: 'the delay added to each sync',
      min: 1,
      max: delayMsMax,
      default: 100
    }
  },
  random: { role: 'store', options: [20, 100, 600].map(delayMs => ({ delayMs })) },
  rejection: diskOrVolumeRejection,
  misses: volumeMisses,
  addConditions: (conditions, resolved) => addDiskConditions(conditions, resolved, { delayMs: resolved.fault.delayMs }),
  resultMessage: resolved =>
    `slowed ${describeDisks(resolved)} by ${formatDuration(resolved.fault.delayMs)} ${formatUntil(resolved)}`,
  sentence: ({ targets: [target], delayMs }) => `You slow the disk of ${target} by ${delayMs} ms`
}
