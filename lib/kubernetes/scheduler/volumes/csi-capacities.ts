// CSI capacities: how much storage drivers have left for the volumes of a class, by node. Only drivers that say so in their CSIDriver are held to it.

import type { CSIDriver, CSIStorageCapacity, PersistentVolumeClaim, StorageClass } from '../../kinds/index.js'
import { compareQuantities, matchesLabels, quantity, selectorOf } from '../../object/index.js'

export class Capacities {
  readonly drivers = new Map<string, CSIDriver>()
  readonly known = new Map<string, CSIStorageCapacity>()

  /** Whether there is capacity for this claim's volume in a place that a node with these labels can access. */
  hasRoom(claim: PersistentVolumeClaim, itsClass: StorageClass, labels: Readonly<Record<string, string>>): boolean {
    return this.roomFor(claim, itsClass, labels) !== undefined
  }

  /** The first capacity that is large enough, or no capacity if the driver reports none. Undefined if there is no room. */
  roomFor(
    { spec }: PersistentVolumeClaim,
    { provisioner, metadata }: StorageClass,
    labels: Readonly<Record<string, string>>
  ): Pick<CSIStorageCapacity, 'capacity'> | undefined {
    const size = spec.resources?.requests?.storage
    if (size === undefined || this.drivers.get(provisioner)?.spec.storageCapacity !== true) return {}
    const wanted = quantity(size)
    for (const one of this.known.values()) {
      const { storageClassName, capacity, maximumVolumeSize = capacity, nodeTopology } = one
      if (storageClassName !== metadata.name || maximumVolumeSize === undefined || nodeTopology === undefined) continue
      if (compareQuantities(quantity(maximumVolumeSize), wanted) >= 0 && matchesLabels(selectorOf(nodeTopology), labels)) return one
    }
    return undefined
  }
}
