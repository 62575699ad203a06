// Tracks the free storage that CSI drivers report for each StorageClass and topology. Capacity is checked only for
// drivers whose CSIDriver sets `storageCapacity`.

import type { CSIDriver, CSIStorageCapacity, PersistentVolumeClaim, StorageClass } from '../../kinds/index.js'
import { compareQuantities, matchesLabels, quantity, selectorOf } from '../../object/index.js'

export class Capacities {
  readonly drivers = new Map<string, CSIDriver>()
  readonly known = new Map<string, CSIStorageCapacity>()

  /** Whether a node with these labels can access enough free storage for the claim's volume. */
  hasRoom(claim: PersistentVolumeClaim, itsClass: StorageClass, labels: Readonly<Record<string, string>>): boolean {
    return this.roomFor(claim, itsClass, labels) !== undefined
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
    const wanted = quantity(size)
    for (const one of this.known.values()) {
      const { storageClassName, capacity, maximumVolumeSize = capacity, nodeTopology } = one
      if (storageClassName !== metadata.name || maximumVolumeSize === undefined || nodeTopology === undefined) continue
      if (compareQuantities(quantity(maximumVolumeSize), wanted) >= 0 && matchesLabels(selectorOf(nodeTopology), labels)) return one
    }
    return undefined
  }
}
