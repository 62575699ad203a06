// Collects the usage of pod volumes from the CSI drivers that report it.

import type { Flow } from '../../../runtime/actor/index.js'
import type { MetricFamily, MetricSample } from '../../../runtime/std/index.js'
import { formatTime } from '../../object/index.js'
import { claimNameOf } from '../../volumes/index.js'
import type { VolumeStats } from '../plugins/csi/messages.js'
import type { KubeletRouteDeps } from './route-interface.js'

type Amounts = Omit<VolumeStats['usage'][number], 'unit'>

export interface VolumeUsage {
  readonly uid: string // The pod's UID.
  readonly namespace: string
  readonly name: string // The volume's name in the pod spec.
  readonly claim: string | undefined
  readonly bytes: Amounts | undefined
  readonly inodes: Amounts | undefined
}

const units = { bytes: 1, inodes: 2 }

export function* collectVolumeUsage({ workers, csiDrivers }: KubeletRouteDeps): Flow<readonly VolumeUsage[]> {
  const uses: VolumeUsage[] = []
  for (const { pod, uid } of csiDrivers === undefined ? [] : [...workers.values()]) {
    if (csiDrivers?.hasVolumesOf(uid) !== true) continue
    for (const [name, { usage }] of yield* csiDrivers.stats(uid)) {
      const volume = pod.spec.volumes?.find(candidate => candidate.name === name)
      const usageIn = (unit: number): Amounts | undefined => usage.find(candidate => candidate.unit === unit)
      const claim = volume && claimNameOf(pod, volume)
      uses.push({
        uid,
        namespace: pod.metadata.namespace ?? '',
        name,
        claim,
        bytes: usageIn(units.bytes),
        inodes: usageIn(units.inodes)
      })
    }
  }
  return uses
}

/** Formats a volume's usage for /stats/summary. */
export const volumeSummaryOf = ({ name, namespace, claim, bytes, inodes }: VolumeUsage, atMs: number): object => ({
  time: formatTime(atMs),
  name,
  ...(bytes && { availableBytes: bytes.available, capacityBytes: bytes.total, usedBytes: bytes.used }),
  ...(inodes && { inodesFree: inodes.available, inodes: inodes.total, inodesUsed: inodes.used }),
  ...(claim !== undefined && { pvcRef: { name: claim, namespace } })
})

const metricDefinitions: readonly (readonly [
  name: string,
  help: string,
  of: 'bytes' | 'inodes',
  amount: keyof Amounts
])[] = [
  ['capacity_bytes', 'Capacity in bytes of the volume', 'bytes', 'total'],
  ['available_bytes', 'Number of available bytes in the volume', 'bytes', 'available'],
  ['used_bytes', 'Number of used bytes in the volume', 'bytes', 'used'],
  ['inodes', 'Maximum number of inodes in the volume', 'inodes', 'total'],
  ['inodes_free', 'Number of free inodes in the volume', 'inodes', 'available'],
  ['inodes_used', 'Number of used inodes in the volume', 'inodes', 'used']
]

/** Returns the volume metrics, with one sample per claim even if several pods use it. */
export function volumeFamilies(uses: readonly VolumeUsage[]): MetricFamily[] {
  const claimed = [
    ...new Map(
      uses.flatMap(use => (use.claim === undefined ? [] : [[`${use.namespace}/${use.claim}`, use] as const]))
    ).values()
  ]
  return metricDefinitions.flatMap(([name, help, unit, amount]): MetricFamily[] => {
    const samples = claimed.flatMap(({ namespace, claim = '', [unit]: amounts }): MetricSample[] =>
      amounts === undefined ? [] : [{ labels: { namespace, persistentvolumeclaim: claim }, value: amounts[amount] }]
    )
    return samples.length === 0 ? [] : [{ name: `kubelet_volume_stats_${name}`, type: 'gauge', help, samples }]
  })
}
