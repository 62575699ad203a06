// The `fail-disk` fault makes a store member's syncs fail with an I/O error. The member exits, and its supervisor
// restarts it. For a pod, the syncs of its faulty volumes fail.

import type { FaultKind } from '../fault-kind-definition.js'
import { type FaultMiss, placesOf } from '../fault-misses.js'
import { formatUntil } from '../message-formatting.js'
import { formatPercent } from '../options.js'
import { addDiskConditions, describeDisks, diskOrVolumeRejection, volumeMisses } from './disk-faults.js'

export const failDisk: FaultKind<'fail-disk', { readonly share: number }> = {
  name: 'fail-disk',
  summary: 'make the disk syncs of a store member or pod fail',
  targetType: 'pod or machine',
  options: { share: { type: 'share', flag: 'share', help: 'the fraction of syncs that fail', default: 1 } },
  random: { role: 'store', options: [{ share: 0.1 }, { share: 1 }] },
  rejection: diskOrVolumeRejection,
  misses(resolved, topology) {
    const places = resolved.hit.pods.length === 0 ? [] : placesOf(resolved.hit, topology)
    const text = 'unlike on ext4, retrying a failed sync saves all of its data, and sync and syncfs succeed'
    const ofSyncs: FaultMiss[] = places.length === 0 ? [] : [{ text, aspect: 'failed syncs', places }]
    return [...volumeMisses(resolved, topology), ...ofSyncs]
  },
  addConditions: (conditions, resolved) => addDiskConditions(conditions, resolved, { failShare: resolved.fault.share }),
  resultMessage: resolved =>
    `${formatPercent(resolved.fault.share)} of the syncs fail on ${describeDisks(resolved)} ${formatUntil(resolved)}`,
  sentence: ({ targets: [target] }) => `You make the disk of ${target} fail`
}
