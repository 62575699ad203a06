// The DefaultStorageClass plugin assigns the default class to a claim that specifies none.

import { type PersistentVolumeClaim, storageClassKind, storageClassNameOf } from '../../../kinds/index.js'
import { findDefaultName } from '../../storage/cache-lookup.js'
import type { AdmissionPlugin } from '../plugin.js'

const annotations = ['storageclass.kubernetes.io/is-default-class', 'storageclass.beta.kubernetes.io/is-default-class']

export const defaultStorageClass: AdmissionPlugin = {
  name: 'DefaultStorageClass',
  handles: [{ operations: ['CREATE'], group: '', resources: ['persistentvolumeclaims'] }],
  admit(reader, { object }) {
    const { metadata, spec } = object as PersistentVolumeClaim
    // An empty `storageClassName` explicitly requests no class.
    if (spec.storageClassName !== undefined || storageClassNameOf(metadata.annotations, undefined) !== '') return
    const name = findDefaultName(reader, storageClassKind, annotations)
    if (name !== undefined) spec.storageClassName = name
  }
}
