// Pure functions that derive the parameters of CSI calls from a pod's volume, like upstream's csi_mounter.go and
// csi_client.go.

import type { CSIDriver, PersistentVolume, Pod, SecretReference, Volume } from '../../../kinds/index.js'
import { hashedCsiName } from '../../../volumes/index.js'
import { nodeCapabilities } from './messages.js'

/** A volume of a pod that is provided by a CSI driver. */
export interface CsiPodVolume {
  readonly pod: Pod
  readonly volume: Volume
  /** The PersistentVolume that the claim is bound to. It is undefined for an inline ephemeral volume. */
  readonly persistent: PersistentVolume | undefined
}

export interface CsiVolumeSpec {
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

interface InlineVolumeSource {
  readonly driver?: string
  readonly fsType?: string
  readonly readOnly?: boolean
  readonly volumeAttributes?: Readonly<Record<string, string>>
  readonly nodePublishSecretRef?: { readonly name?: string }
}

export function csiVolumeSpecOf({ pod, volume, persistent }: CsiPodVolume): CsiVolumeSpec {
  if (persistent === undefined) {
    const inline = (volume.csi ?? {}) as InlineVolumeSource
    const { namespace = '', uid = '' } = pod.metadata
    return {
      driver: inline.driver ?? '',
      handle: hashedCsiName(uid, volume.name),
      name: volume.name,
      isPersistent: false,
      isReadOnly: inline.readOnly === true,
      isBlock: false,
      fsType: inline.fsType ?? '',
      accessModes: ['ReadWriteOnce'],
      mountOptions: [],
      attributes: inline.volumeAttributes ?? {},
      stageSecret: undefined,
      publishSecret: inline.nodePublishSecretRef && { namespace, name: inline.nodePublishSecretRef.name ?? '' }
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
export function validateLifecycleMode(
  { driver, isPersistent }: CsiVolumeSpec,
  csiDriver: CSIDriver | undefined
): string | undefined {
  const mode = isPersistent ? 'Persistent' : 'Ephemeral'
  const formatError = (detail: string): string => `volume mode "${mode}" not supported by driver ${driver} (${detail})`
  if (csiDriver === undefined) return isPersistent ? undefined : formatError('no CSIDriver object')
  const { volumeLifecycleModes: modes = [] } = csiDriver.spec
  return modes.includes(mode)
    ? undefined
    : formatError(`only supports [${modes.map(supportedMode => JSON.stringify(supportedMode)).join(' ')}]`)
}

const legacyAccessModes: Readonly<Record<string, number>> = {
  ReadWriteOnce: 1,
  ReadOnlyMany: 3,
  ReadWriteMany: 5,
  ReadWriteOncePod: 1
}
const multiWriterAccessModes = { ...legacyAccessModes, ReadWriteOnce: 7, ReadWriteOncePod: 6 }

export function capabilityOf(
  { accessModes, fsType, mountOptions, isBlock }: CsiVolumeSpec,
  supported: ReadonlySet<number>,
  group: number | undefined
): object {
  const modes: Readonly<Record<string, number>> = supported.has(nodeCapabilities.singleNodeMultiWriter)
    ? multiWriterAccessModes
    : legacyAccessModes
  const volumeMountGroup = supported.has(nodeCapabilities.mountGroup) && group !== undefined ? String(group) : ''
  return {
    ...(isBlock ? { block: {} } : { mount: { fsType, mountFlags: mountOptions, volumeMountGroup } }),
    accessMode: { mode: modes[accessModes[0] ?? 'ReadWriteOnce'] ?? 0 }
  }
}

/** Returns the pod information that is passed to a driver whose CSIDriver sets `podInfoOnMount`. */
export function podInfoAttributes({ metadata, spec }: Pod, { isPersistent }: CsiVolumeSpec): Record<string, string> {
  const { name = '', namespace = '', uid = '' } = metadata
  const podInfo = {
    'pod.name': name,
    'pod.namespace': namespace,
    'pod.uid': uid,
    'serviceAccount.name': spec.serviceAccountName ?? ''
  }
  const all = { ...podInfo, ephemeral: String(!isPersistent) }
  return Object.fromEntries(Object.entries(all).map(([key, value]) => [`csi.storage.k8s.io/${key}`, value]))
}

/** Returns whether the kubelet must apply the pod's `fsGroup` to the volume's files. */
export function shouldApplyFsGroup(
  spec: CsiVolumeSpec,
  csiDriver: CSIDriver | undefined,
  supported: ReadonlySet<number>
): boolean {
  const policy = csiDriver?.spec.fsGroupPolicy ?? 'ReadWriteOnceWithFSType'
  if (spec.isBlock || supported.has(nodeCapabilities.mountGroup) || policy === 'None' || spec.isReadOnly) return false
  if (policy === 'File') return true
  return spec.fsType !== '' && spec.accessModes.some(mode => mode === 'ReadWriteOnce' || mode === 'ReadWriteOncePod')
}
