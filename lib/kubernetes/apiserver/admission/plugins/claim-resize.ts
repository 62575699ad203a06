// The PersistentVolumeClaimResize plugin only lets a claim grow if its storage class allows volume expansion.

import { classOf, type PersistentVolumeClaim, type StorageClass, storageClassKind } from '../../../kinds/index.js'
import { compareQuantities, errors, quantity } from '../../../object/index.js'
import { cachedEntry } from '../../storage/lookup.js'
import type { Plugin } from '../plugin.js'

export const claimResize: Plugin = {
  name: 'PersistentVolumeClaimResize',
  handles: [{ operations: ['UPDATE'], group: '', resources: ['persistentvolumeclaims'] }],
  validate(reader, { call, object, old }) {
    const [claim, before] = [object as PersistentVolumeClaim, old as PersistentVolumeClaim]
    const sizeOf = ({ spec }: PersistentVolumeClaim) => quantity(spec.resources?.requests?.storage ?? '0')
    if (compareQuantities(sizeOf(claim), sizeOf(before)) <= 0) return
    const refuse = (why: string): Error => errors.forbidden(call.resource.groupResource, call.target.name, why)
    if (before.status?.phase !== 'Bound') throw refuse('Only bound persistent volume claims can be expanded')
    const nameOf = ({ metadata, spec }: PersistentVolumeClaim): string => classOf(metadata.annotations, spec.storageClassName)
    const name = nameOf(claim)
    const storage = cachedEntry(reader, storageClassKind, name)?.object() as StorageClass | undefined
    if (name !== '' && name === nameOf(before) && storage?.allowVolumeExpansion === true) return
    throw refuse('only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize')
  }
}
