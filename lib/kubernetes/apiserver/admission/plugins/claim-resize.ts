// The PersistentVolumeClaimResize plugin only lets a claim grow if its storage class allows volume expansion.

import {
  type PersistentVolumeClaim,
  type StorageClass,
  storageClassKind,
  storageClassNameOf
} from '../../../kinds/index.js'
import { compareQuantities, errors, quantity } from '../../../object/index.js'
import { cachedEntry } from '../../storage/cache-lookup.js'
import type { AdmissionPlugin } from '../plugin.js'

export const claimResize: AdmissionPlugin = {
  name: 'PersistentVolumeClaimResize',
  handles: [{ operations: ['UPDATE'], group: '', resources: ['persistentvolumeclaims'] }],
  validate(reader, { call, object, old }) {
    const [claim, oldClaim] = [object as PersistentVolumeClaim, old as PersistentVolumeClaim]
    const sizeOf = ({ spec }: PersistentVolumeClaim) => quantity(spec.resources?.requests?.storage ?? '0')
    if (compareQuantities(sizeOf(claim), sizeOf(oldClaim)) <= 0) return
    const forbid = (reason: string): Error => errors.forbidden(call.resource.groupResource, call.target.name, reason)
    if (oldClaim.status?.phase !== 'Bound') throw forbid('Only bound persistent volume claims can be expanded')
    const classNameOf = ({ metadata, spec }: PersistentVolumeClaim): string =>
      storageClassNameOf(metadata.annotations, spec.storageClassName)
    const name = classNameOf(claim)
    const storage = cachedEntry(reader, storageClassKind, name)?.object() as StorageClass | undefined
    if (name !== '' && name === classNameOf(oldClaim) && storage?.allowVolumeExpansion === true) return
    throw forbid(
      'only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize'
    )
  }
}
