// The DefaultStorageClass plugin assigns the default class to a claim that specifies none.

import { classOf, type PersistentVolumeClaim, storageClassKind } from '../../../kinds/index.js'
import { defaultOf } from '../../storage/lookup.js'
import type { Plugin } from '../plugin.js'

const annotations = ['storageclass.kubernetes.io/is-default-class', 'storageclass.beta.kubernetes.io/is-default-class']

export const defaultStorageClass: Plugin = {
  name: 'DefaultStorageClass',
  handles: [{ operations: ['CREATE'], group: '', resources: ['persistentvolumeclaims'] }],
  admit(reader, { object }) {
    const { metadata, spec } = object as PersistentVolumeClaim
    // An empty `storageClassName` explicitly requests no class.
    if (spec.storageClassName !== undefined || classOf(metadata.annotations, undefined) !== '') return
    const name = defaultOf(reader, storageClassKind, annotations)
    if (name !== undefined) spec.storageClassName = name
  }
}
