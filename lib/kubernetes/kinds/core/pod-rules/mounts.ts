// Validates the volume mounts and volume devices of a container.

import type { Faults } from '../../faults.js'
import type { Container, Volume, VolumeMount } from '../pod-spec.js'
import { checkDescending, checkNoBacksteps } from './paths.js'

/** The pod's volumes that passed validation, by name. */
export type KnownVolumes = ReadonlyMap<string, Volume>

export function checkMounts(faults: Faults, container: Container, volumes: KnownVolumes): void {
  const mounts = container.volumeMounts
  if (mounts !== undefined && mounts.length > 0) {
    faults.enter('volumeMounts')
    const paths = mounts.length > 1 ? new Set<string>() : undefined
    const devices = container.volumeDevices && usedBy(container.volumeDevices, device => device.devicePath)
    for (let index = 0; index < mounts.length; index++) {
      const mount = mounts[index] as VolumeMount
      faults.enter(index)
      checkMount(faults, mount, devices, volumes)
      if (paths?.has(mount.mountPath)) faults.invalid('mountPath', mount.mountPath, 'must be unique')
      paths?.add(mount.mountPath)
      faults.leave()
      checkOptions(faults, mount, container)
    }
    faults.leave()
  }
  checkDevices(faults, container, volumes)
}

interface Used {
  readonly names: ReadonlySet<string | undefined>
  readonly paths: ReadonlySet<string | undefined>
}

const usedBy = <T extends { readonly name?: string }>(items: readonly T[], pathOf: (item: T) => string | undefined): Used => ({
  names: new Set(items.map(({ name }) => name)),
  paths: new Set(items.map(pathOf))
})

function checkMount(faults: Faults, mount: VolumeMount, devices: Used | undefined, volumes: KnownVolumes): void {
  faults.needs('name', mount.name)
  const volume = volumes.get(mount.name)
  if (volume === undefined) faults.notFound('name', mount.name ?? '')
  faults.needs('mountPath', mount.mountPath)
  if (devices?.names.has(mount.name)) faults.invalid('name', mount.name, 'must not already exist in volumeDevices')
  if (devices?.paths.has(mount.mountPath)) faults.invalid('mountPath', mount.mountPath, 'must not already exist as a path in volumeDevices')
  if (mount.subPathExpr && mount.subPath) {
    faults.invalid('subPathExpr', mount.subPathExpr, 'subPathExpr and subPath are mutually exclusive')
  }
}

const propagations = ['Bidirectional', 'HostToContainer', 'None']
const recursions = ['Disabled', 'Enabled', 'IfPossible']

// Upstream reports these errors on the list, not on the element.
function checkOptions(faults: Faults, mount: VolumeMount, container: Container): void {
  const { subPath, subPathExpr, mountPropagation, recursiveReadOnly } = mount
  if (subPath) checkDescending(faults, 'subPath', subPath)
  if (subPathExpr) checkDescending(faults, 'subPathExpr', subPathExpr)
  faults.oneOfGiven('mountPropagation', mountPropagation, propagations)
  if (mountPropagation === 'Bidirectional' && container.securityContext?.privileged !== true) {
    faults.forbidden('mountPropagation', 'Bidirectional mount propagation is available only to privileged containers')
  }
  faults.oneOfGiven('recursiveReadOnly', recursiveReadOnly, recursions)
  if (recursiveReadOnly !== 'Enabled' && recursiveReadOnly !== 'IfPossible') return
  if (mount.readOnly !== true) faults.forbidden('recursiveReadOnly', 'may only be specified when readOnly is true')
  if (mountPropagation !== undefined && mountPropagation !== 'None') {
    faults.forbidden('recursiveReadOnly', 'may only be specified when mountPropagation is None or not specified')
  }
}

function checkDevices(faults: Faults, container: Container, volumes: KnownVolumes): void {
  if (container.volumeDevices === undefined) return
  const mounts = usedBy(container.volumeMounts ?? [], mount => mount.mountPath)
  const names = new Set<string>()
  const paths = new Set<string>()
  faults.each('volumeDevices', container.volumeDevices, (_faults, { name = '', devicePath = '' }) => {
    faults.needs('name', name)
    if (names.has(name)) faults.invalid('name', name, 'must be unique')
    const volume = volumes.get(name)
    if (volume === undefined) faults.notFound('name', name)
    else if (volume.persistentVolumeClaim === undefined && volume.ephemeral === undefined) {
      faults.invalid('name', name, 'can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode')
    }
    faults.needs('devicePath', devicePath)
    if (paths.has(devicePath)) faults.invalid('devicePath', devicePath, 'must be unique')
    const before = faults.errors.length
    checkNoBacksteps(faults, 'devicePath', devicePath)
    if (faults.errors.length > before) {
      faults.errors.length = before
      faults.invalid('devicePath', devicePath, "can not contain backsteps ('..')")
    }
    if (mounts.names.has(name)) faults.invalid('name', name, 'must not already exist in volumeMounts')
    if (mounts.paths.has(devicePath)) faults.invalid('devicePath', devicePath, 'must not already exist as a path in volumeMounts')
    if (name !== '') names.add(name)
    paths.add(devicePath)
  })
}
