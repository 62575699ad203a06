// Validates the volume mounts and volume devices of a container.

import type { FieldValidator } from '../../field-validator.js'
import type { Container, Volume, VolumeMount } from '../pod-spec-interfaces.js'
import { checkDescendingPath, checkNoBacksteps } from './volume-paths.js'

/** The pod's volumes that passed validation, by name. */
export type ValidVolumes = ReadonlyMap<string, Volume>

export function checkMounts(validator: FieldValidator, container: Container, volumes: ValidVolumes): void {
  const mounts = container.volumeMounts
  if (mounts !== undefined && mounts.length > 0) {
    validator.enter('volumeMounts')
    const paths = mounts.length > 1 ? new Set<string>() : undefined
    const devices = container.volumeDevices && namesAndPathsOf(container.volumeDevices, device => device.devicePath)
    for (let index = 0; index < mounts.length; index++) {
      const mount = mounts[index] as VolumeMount
      validator.enter(index)
      checkMount(validator, mount, devices, volumes)
      if (paths?.has(mount.mountPath)) validator.invalid('mountPath', mount.mountPath, 'must be unique')
      paths?.add(mount.mountPath)
      validator.leave()
      checkOptions(validator, mount, container)
    }
    validator.leave()
  }
  checkDevices(validator, container, volumes)
}

interface NamesAndPaths {
  readonly names: ReadonlySet<string | undefined>
  readonly paths: ReadonlySet<string | undefined>
}

const namesAndPathsOf = <T extends { readonly name?: string }>(
  items: readonly T[],
  pathOf: (item: T) => string | undefined
): NamesAndPaths => ({
  names: new Set(items.map(({ name }) => name)),
  paths: new Set(items.map(pathOf))
})

function checkMount(
  validator: FieldValidator,
  mount: VolumeMount,
  devices: NamesAndPaths | undefined,
  volumes: ValidVolumes
): void {
  validator.requireNonEmpty('name', mount.name)
  const volume = volumes.get(mount.name)
  if (volume === undefined) validator.notFound('name', mount.name ?? '')
  validator.requireNonEmpty('mountPath', mount.mountPath)
  if (devices?.names.has(mount.name)) validator.invalid('name', mount.name, 'must not already exist in volumeDevices')
  if (devices?.paths.has(mount.mountPath))
    validator.invalid('mountPath', mount.mountPath, 'must not already exist as a path in volumeDevices')
  if (mount.subPathExpr && mount.subPath) {
    validator.invalid('subPathExpr', mount.subPathExpr, 'subPathExpr and subPath are mutually exclusive')
  }
}

const propagations = ['Bidirectional', 'HostToContainer', 'None']
const recursiveReadOnlyModes = ['Disabled', 'Enabled', 'IfPossible']

// Upstream reports these errors on the list, not on the element.
function checkOptions(validator: FieldValidator, mount: VolumeMount, container: Container): void {
  const { subPath, subPathExpr, mountPropagation, recursiveReadOnly } = mount
  if (subPath) checkDescendingPath(validator, 'subPath', subPath)
  if (subPathExpr) checkDescendingPath(validator, 'subPathExpr', subPathExpr)
  validator.oneOfIfSet('mountPropagation', mountPropagation, propagations)
  if (mountPropagation === 'Bidirectional' && container.securityContext?.privileged !== true) {
    validator.forbidden(
      'mountPropagation',
      'Bidirectional mount propagation is available only to privileged containers'
    )
  }
  validator.oneOfIfSet('recursiveReadOnly', recursiveReadOnly, recursiveReadOnlyModes)
  if (recursiveReadOnly !== 'Enabled' && recursiveReadOnly !== 'IfPossible') return
  if (mount.readOnly !== true) validator.forbidden('recursiveReadOnly', 'may only be specified when readOnly is true')
  if (mountPropagation !== undefined && mountPropagation !== 'None') {
    validator.forbidden('recursiveReadOnly', 'may only be specified when mountPropagation is None or not specified')
  }
}

function checkDevices(validator: FieldValidator, container: Container, volumes: ValidVolumes): void {
  if (container.volumeDevices === undefined) return
  const mounts = namesAndPathsOf(container.volumeMounts ?? [], mount => mount.mountPath)
  const names = new Set<string>()
  const paths = new Set<string>()
  validator.each('volumeDevices', container.volumeDevices, (_validator, { name = '', devicePath = '' }) => {
    validator.requireNonEmpty('name', name)
    if (names.has(name)) validator.invalid('name', name, 'must be unique')
    const volume = volumes.get(name)
    if (volume === undefined) validator.notFound('name', name)
    else if (volume.persistentVolumeClaim === undefined && volume.ephemeral === undefined) {
      validator.invalid(
        'name',
        name,
        'can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode'
      )
    }
    validator.requireNonEmpty('devicePath', devicePath)
    if (paths.has(devicePath)) validator.invalid('devicePath', devicePath, 'must be unique')
    const errorCount = validator.errors.length
    checkNoBacksteps(validator, 'devicePath', devicePath)
    if (validator.errors.length > errorCount) {
      validator.errors.length = errorCount
      validator.invalid('devicePath', devicePath, "can not contain backsteps ('..')")
    }
    if (mounts.names.has(name)) validator.invalid('name', name, 'must not already exist in volumeMounts')
    if (mounts.paths.has(devicePath))
      validator.invalid('devicePath', devicePath, 'must not already exist as a path in volumeMounts')
    if (name !== '') names.add(name)
    paths.add(devicePath)
  })
}
