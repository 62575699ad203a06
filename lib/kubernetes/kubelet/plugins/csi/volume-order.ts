// Pure functions that derive the parameters of CSI calls from a pod's volume, like upstream's csi_mounter.go and csi_client.go.

import type { CSIDriver, PersistentVolume, Pod, SecretReference, Volume } from '../../../kinds/index.js'
import { hashName } from '../../../volumes/index.js'
import { abilities } from './messages.js'

/** A volume of a pod that is provided by a CSI driver. */
export interface WantedVolume {
  readonly pod: Pod
  readonly volume: Volume
  /** The PersistentVolume that the claim is bound to. It is undefined for an inline ephemeral volume. */
  readonly persistent: PersistentVolume | undefined
}

export interface VolumeOrder {
  readonly driver: string
  readonly handle: string
  readonly name: string // The name of the PersistentVolume or of the pod's volume.
  readonly isPersistent: boolean
  readonly isReadOnly: boolean
  readonly isBlock: boolean // Whether the volume is a block device instead of a directory.
  readonly fsType: string
  readonly accessModes: readonly string[]
  readonly mountOptions: readonly string[]
  readonly attributes: Readonly<Record<string, string>>
  readonly stageSecret: SecretReference | undefined
  readonly publishSecret: SecretReference | undefined
}

interface OwnVolume {
  readonly driver?: string
  readonly fsType?: string
  readonly readOnly?: boolean
  readonly volumeAttributes?: Readonly<Record<string, string>>
  readonly nodePublishSecretRef?: { readonly name?: string }
}

export function orderOf({ pod, volume, persistent }: WantedVolume): VolumeOrder {
  if (persistent === undefined) {
    const own = (volume.csi ?? {}) as OwnVolume
    const { namespace = '', uid = '' } = pod.metadata
    return {
      driver: own.driver ?? '',
      handle: hashName(uid, volume.name),
      name: volume.name,
      isPersistent: false,
      isReadOnly: own.readOnly === true,
      isBlock: false,
      fsType: own.fsType ?? '',
      accessModes: ['ReadWriteOnce'],
      mountOptions: [],
      attributes: own.volumeAttributes ?? {},
      stageSecret: undefined,
      publishSecret: own.nodePublishSecretRef && { namespace, name: own.nodePublishSecretRef.name ?? '' }
    }
  }
  const { csi = {}, accessModes = [], mountOptions = [] } = persistent.spec
  return {
    driver: csi.driver ?? '',
    handle: csi.volumeHandle ?? '',
    name: persistent.metadata.name ?? '',
    isPersistent: true,
    isReadOnly: volume.persistentVolumeClaim?.readOnly === true,
    isBlock: persistent.spec.volumeMode === 'Block',
    fsType: csi.fsType ?? '',
    accessModes,
    mountOptions,
    attributes: csi.volumeAttributes ?? {},
    stageSecret: csi.nodeStageSecretRef,
    publishSecret: csi.nodePublishSecretRef
  }
}

/** Returns an error message if the CSIDriver object does not allow the volume's lifecycle mode. */
export function modeFault({ driver, isPersistent }: VolumeOrder, its: CSIDriver | undefined): string | undefined {
  const mode = isPersistent ? 'Persistent' : 'Ephemeral'
  const refused = (why: string): string => `volume mode "${mode}" not supported by driver ${driver} (${why})`
  if (its === undefined) return isPersistent ? undefined : refused('no CSIDriver object')
  const { volumeLifecycleModes: modes = [] } = its.spec
  return modes.includes(mode) ? undefined : refused(`only supports [${modes.map(one => JSON.stringify(one)).join(' ')}]`)
}

const plainModes: Readonly<Record<string, number>> = { ReadWriteOnce: 1, ReadOnlyMany: 3, ReadWriteMany: 5, ReadWriteOncePod: 1 }
const exactModes = { ...plainModes, ReadWriteOnce: 7, ReadWriteOncePod: 6 }

export function capabilityOf(
  { accessModes, fsType, mountOptions, isBlock }: VolumeOrder,
  can: ReadonlySet<number>,
  group: number | undefined
): object {
  const modes: Readonly<Record<string, number>> = can.has(abilities.severalWriters) ? exactModes : plainModes
  const volumeMountGroup = can.has(abilities.mountGroup) && group !== undefined ? String(group) : ''
  return {
    ...(isBlock ? { block: {} } : { mount: { fsType, mountFlags: mountOptions, volumeMountGroup } }),
    accessMode: { mode: modes[accessModes[0] ?? 'ReadWriteOnce'] ?? 0 }
  }
}

/** Returns the pod information that is passed to a driver whose CSIDriver sets `podInfoOnMount`. */
export function podFacts({ metadata, spec }: Pod, { isPersistent }: VolumeOrder): Record<string, string> {
  const { name = '', namespace = '', uid = '' } = metadata
  const facts = { 'pod.name': name, 'pod.namespace': namespace, 'pod.uid': uid, 'serviceAccount.name': spec.serviceAccountName ?? '' }
  const all = { ...facts, ephemeral: String(!isPersistent) }
  return Object.fromEntries(Object.entries(all).map(([key, value]) => [`csi.storage.k8s.io/${key}`, value]))
}

/** Returns whether the kubelet, and not the driver, must apply the pod's `fsGroup` to the volume's files. */
export function isGivenToGroup(order: VolumeOrder, its: CSIDriver | undefined, can: ReadonlySet<number>): boolean {
  const policy = its?.spec.fsGroupPolicy ?? 'ReadWriteOnceWithFSType'
  if (order.isBlock || can.has(abilities.mountGroup) || policy === 'None' || order.isReadOnly) return false
  if (policy === 'File') return true
  return order.fsType !== '' && order.accessModes.some(mode => mode === 'ReadWriteOnce' || mode === 'ReadWriteOncePod')
}
