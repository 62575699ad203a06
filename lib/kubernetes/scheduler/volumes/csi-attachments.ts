// Tracks the CSI volumes that are attached to each node, and the node's volume limit for each driver.

import type { CSINode, VolumeAttachment } from '../../kinds/index.js'
import { classNameOf } from '../../volumes/index.js'
import type { NodeInfo } from '../framework/node-info.js'
import type { StorageCache } from './storage-cache.js'

export class CsiAttachments {
  readonly #storage: StorageCache
  readonly #limits = new Map<string, ReadonlyMap<string, number>>() // Keyed by node name, then by driver name.
  readonly #drivers = new Map<string, CSINode['spec']['drivers']>() // Keyed by node name.
  readonly #attached = new Map<string, VolumeAttachment>()

  constructor(storage: StorageCache) {
    this.#storage = storage
  }

  get hasLimits(): boolean {
    return this.#limits.size > 0
  }

  setNode({ metadata, spec }: CSINode): void {
    this.#drivers.set(metadata.name ?? '', spec.drivers)
    const counts = new Map<string, number>()
    for (const { name = '', allocatable } of spec.drivers ?? [])
      if (allocatable?.count !== undefined) counts.set(name, allocatable.count)
    if (counts.size > 0) this.#limits.set(metadata.name ?? '', counts)
    else this.#limits.delete(metadata.name ?? '')
  }

  deleteNode(name: string): void {
    this.#drivers.delete(name)
    this.#limits.delete(name)
  }

  hasDriver(node: string, driver: string): boolean {
    return this.#drivers.get(node)?.some(({ name }) => name === driver) === true
  }

  set(attachment: VolumeAttachment): void {
    this.#attached.set(attachment.metadata.name ?? '', attachment)
  }

  delete(name: string): void {
    this.#attached.delete(name)
  }

  /**
   * Maps each of these claims' volumes to its driver. A volume that is not provisioned yet is identified by its claim.
   */
  volumesOf(claims: Iterable<string>): Map<string, string> {
    const found = new Map<string, string>()
    const { claims: cachedClaims, volumes, classes } = this.#storage
    for (const key of claims) {
      const claim = cachedClaims.get(key)
      if (claim === undefined) continue
      const volume = volumes.get(claim.spec.volumeName ?? '')
      const driver = volume === undefined ? classes.get(classNameOf(claim))?.provisioner : volume.spec.csi?.driver
      if (driver !== undefined)
        found.set(`${driver}/${volume === undefined ? key : volume.spec.csi?.volumeHandle}`, driver)
    }
    return found
  }

  hasRoom({ name, pods }: NodeInfo, podVolumes: ReadonlyMap<string, string>): boolean {
    const limits = this.#limits.get(name)
    if (limits === undefined) return true
    const attached = this.volumesOf([...pods.values()].flatMap(pod => pod.claims))
    for (const { spec } of this.#attached.values()) {
      const volume = this.#storage.volumes.get(spec.source?.persistentVolumeName ?? '')
      if (spec.nodeName !== name || volume?.spec.csi === undefined || spec.attacher === undefined) continue
      attached.set(`${spec.attacher}/${volume.spec.csi.volumeHandle}`, spec.attacher)
    }
    const volumeDrivers = [...new Map([...attached, ...podVolumes]).values()]
    const driversOfNewVolumes = new Set(
      [...podVolumes].filter(([volume]) => !attached.has(volume)).map(([, driver]) => driver)
    )
    return [...driversOfNewVolumes].every(
      driver =>
        volumeDrivers.filter(other => other === driver).length <= (limits.get(driver) ?? Number.POSITIVE_INFINITY)
    )
  }
}
