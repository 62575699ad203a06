// DefaultStorageClass: a claim that names no class is of the one marked as the default.

import { classOf, type PersistentVolumeClaim, storageClassKind } from '../../../kinds/index.js'
import { defaultOf } from '../../storage/lookup.js'
import type { Plugin } from '../plugin.js'

const annotations = ['storageclass.kubernetes.io/is-default-class', 'storageclass.beta.kubernetes.io/is-default-class']

export const defaultStorageClass: Plugin = {
  name: 'DefaultStorageClass',
  handles: [{ operations: ['CREATE'], group: '', resources: ['persistentvolumeclaims'] }],
  admit(reader, { object }) {
    const { metadata, spec } = object as PersistentVolumeClaim
    // The empty name is a choice: no class.
    if (spec.storageClassName !== undefined || classOf(metadata.annotations, undefined) !== '') return
    const name = defaultOf(reader, storageClassKind, annotations)
    if (name !== undefined) spec.storageClassName = name
  }
}
