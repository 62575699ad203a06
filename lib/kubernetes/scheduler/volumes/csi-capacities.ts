// Tracks the free storage that CSI drivers report for each StorageClass and topology. Capacity is checked only for
// drivers whose CSIDriver sets `storageCapacity`.

import type { CSIDriver, CSIStorageCapacity, PersistentVolumeClaim, StorageClass } from '../../kinds/index.js'
import { compareQuantities, matchesLabels, quantity, selectorOf } from '../../object/index.js'

export class CsiCapacities {
  readonly drivers = new Map<string, CSIDriver>()
  readonly known = new Map<string, CSIStorageCapacity>()

  /** Whether a node with these labels can access enough free storage for the claim's volume. */
  hasRoom(claim: PersistentVolumeClaim, storageClass: StorageClass, labels: Readonly<Record<string, string>>): boolean {
    return this.roomFor(claim, storageClass, labels) !== undefined
  }

  /**
   * Returns the first CSIStorageCapacity that is large enough, or undefined if there is none. Returns an empty object
   * if the driver does not report capacity or the claim requests no size.
   */
  roomFor(
    { spec }: PersistentVolumeClaim,
    { provisioner, metadata }: StorageClass,
    labels: Readonly<Record<string, string>>
  ): Pick<CSIStorageCapacity, 'capacity'> | undefined {
    const size = spec.resources?.requests?.storage
    if (size === undefined || this.drivers.get(provisioner)?.spec.storageCapacity !== true) return {}
    const requested = quantity(size)
    for (const entry of this.known.values()) {
      const { storageClassName, capacity, maximumVolumeSize = capacity, nodeTopology } = entry
      if (storageClassName !== metadata.name || maximumVolumeSize === undefined || nodeTopology === undefined) continue
      if (
        compareQuantities(quantity(maximumVolumeSize), requested) >= 0 &&
        matchesLabels(selectorOf(nodeTopology), labels)
      )
        return entry
    }
    return undefined
  }
}
